// The services of the core and of other features that mirrors use.

import type { Needs } from "../../broker-services.js";
import type { SharedServices } from "../feature.js";

export type MirrorBroker = Needs<
  | "clusterId"
  | "config"
  | "controller"
  | "cuts"
  | "freshMetadata"
  | "groups"
  | "nodeId"
  | "nodes"
  | "partitions"
  | "runtime"
  | "shards"
> &
  Pick<SharedServices, "registry" | "schedulers">;
