// The services that the operations of queues use.

import type { Needs } from "../../broker-services.js";
import type { Queues } from "./delivery/queues.js";
import type { RateLimits } from "./settings/rate-limits.js";
import type { FigureReads } from "./storage/figure-reads.js";

export type QueueBroker = Needs<
  | "advertisedUrl"
  | "callers"
  | "audit"
  | "extensions"
  | "config"
  | "controller"
  | "keptPositions"
  | "freshMetadata"
  | "fitness"
  | "groups"
  | "nodeId"
  | "nodes"
  | "parkedFetches"
  | "partitions"
  | "quotas"
  | "registration"
  | "runtime"
> & {
  /** The share groups in the partitions that this node leads. */
  readonly queues: Queues;
  /** The rate limits of the share groups that this node coordinates. */
  readonly rateLimits: RateLimits;
  /** The reads behind `describeQueue`. Counts have their own, since a count may be left out. */
  readonly figureReads: { readonly counts: FigureReads; readonly timestamps: FigureReads };
};
