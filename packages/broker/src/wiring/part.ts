// A part of the broker has its own routes, timers, metrics and shutdown. The core's parts and the
// features all have this form, and `Broker` runs their hooks.

import type { LogManager } from "@millrace/storage";
import type { BrokerServices } from "../broker-services.js";
import type { Route } from "../http/route.js";
import type { BrokerStatus } from "../monitoring/health.js";
import type { MetricsText } from "../monitoring/metrics-text.js";
import type { HousekeepingTask, WaitFor } from "./housekeeping.js";

export interface PartContext extends BrokerServices {
  readonly logs: LogManager;
  status(): BrokerStatus;
}

export interface Part {
  readonly routes?: readonly Route[];
  readonly timers?: readonly HousekeepingTask[];
  /**
   * Adds the part's series to `GET /metrics`. Each known series is present from the start, with
   * the value 0, so that no graph begins with a jump.
   */
  metrics?(text: MetricsText, detail: { readonly withPartitions: boolean }): void | Promise<void>;
  /** Ends the part's open streams, so that their clients connect again, perhaps to another broker. */
  disconnectClients?(): void;
  /** Ends the part's long polls, before the broker waits for the requests in flight. */
  drain?(): void;
  /** Runs after the connections have closed, the features before the core. It waits only through `waitFor`. */
  close?(waitFor: WaitFor): Promise<void>;
}
