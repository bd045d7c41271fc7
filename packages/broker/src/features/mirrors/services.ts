// The services of the core and of other features that mirrors use.

import type { Needs } from "../../broker-services.js";
import type { RegistryShares } from "../registry/shared.js";
import type { SchedulingShares } from "../scheduling/shared.js";

export type MirrorBroker = Needs<
  | "clusterId"
  | "config"
  | "controller"
  | "keptPositions"
  | "cuts"
  | "freshMetadata"
  | "groups"
  | "leaderCheck"
  | "limits"
  | "nodeId"
  | "nodes"
  | "partitions"
  | "runtime"
  | "shards"
> &
  RegistryShares &
  SchedulingShares;
