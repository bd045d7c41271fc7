// A feature is a part of the broker with its own routes, timers, metrics and shutdown. `Broker`
// lists the features and runs these hooks; it knows nothing else about them.

import type { LogManager } from "@millrace/storage";
import type { BrokerServices } from "../broker-services.js";
import type { Route } from "../http/route.js";
import type { BrokerStatus } from "../monitoring/health.js";
import type { MetricsText } from "../monitoring/metrics-text.js";
import type { HousekeepingTask } from "./housekeeping.js";

export interface FeatureContext extends BrokerServices {
  readonly logs: LogManager;
  status(): BrokerStatus;
}

export interface Feature {
  readonly routes?: readonly Route[];
  readonly timers?: readonly HousekeepingTask[];
  /**
   * Adds the feature's series to `GET /metrics`. Each known series is present from the start, with
   * the value 0, so that no graph begins with a jump.
   */
  metrics?(text: MetricsText, detail: { readonly withPartitions: boolean }): void | Promise<void>;
  /** Ends the feature's long polls, before the broker waits for the requests in flight. */
  drain?(): void;
  /** Runs after the connections have closed, in the order of the broker's list. */
  close?(waitFor: WaitFor): Promise<void>;
}

/** Waits for work until the shutdown's timeout, and logs `problem` if the work is late. */
export type WaitFor = (work: Promise<void>, problem: string) => Promise<void>;
