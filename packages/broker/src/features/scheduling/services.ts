// The services that the operations of delayed records use.

import type { BrokerServices } from "../../broker-services.js";
import type { Schedulers } from "./schedulers.js";

export type SchedulingBroker = BrokerServices & {
  /** The delayed records that this node delivers. */
  readonly schedulers: Schedulers;
};
