// The services that the operations of delayed records use.

import type { Needs } from "../../broker-services.js";
import { within } from "../../util/within.js";
import type { Schedulers } from "./scheduler/schedulers.js";

export type SchedulingBroker = Needs<
  "capacity" | "controller" | "extensions" | "freshMetadata" | "limits" | "partitions" | "runtime"
> & {
  /** The delayed records that this node delivers. */
  readonly schedulers: Schedulers;
};

const TIMEOUT_MS = 20_000;

/** Bounds a request's wait for the delay log's replicas. @throws MillraceError `REQUEST_TIMED_OUT` */
export const inTime = <T>({ runtime }: SchedulingBroker, work: Promise<T>): Promise<T> =>
  within(runtime.clock, TIMEOUT_MS, work);
