// The services that the operations of queues use.

import type { BrokerServices } from "../../broker-services.js";
import type { Queues } from "./queues.js";

export type QueueBroker = BrokerServices & {
  /** The share groups in the partitions that this node leads. */
  readonly queues: Queues;
};
