// The services that the operations of queues use.

import type { Needs } from "../../broker-services.js";
import type { Queues } from "./queues.js";

export type QueueBroker = Needs<
  | "advertisedUrl"
  | "config"
  | "controller"
  | "groups"
  | "nodeId"
  | "nodes"
  | "parkedFetches"
  | "partitions"
  | "quotas"
  | "runtime"
> & {
  /** The share groups in the partitions that this node leads. */
  readonly queues: Queues;
};
