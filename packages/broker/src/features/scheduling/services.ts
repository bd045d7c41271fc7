// The services that the operations of delayed records use.

import type { Needs } from "../../broker-services.js";
import type { Schedulers } from "./schedulers.js";

export type SchedulingBroker = Needs<
  "controller" | "extensions" | "freshMetadata" | "partitions" | "runtime"
> & {
  /** The delayed records that this node delivers. */
  readonly schedulers: Schedulers;
};
