// The services of the core and of other features that backups, restores and tiering use.

import type { Needs } from "../../broker-services.js";
import type { RegistryShares } from "../registry/shared.js";
import type { SchedulingShares } from "../scheduling/shared.js";

export type StorageBroker = Needs<
  | "clusterId"
  | "config"
  | "controller"
  | "cuts"
  | "extensions"
  | "freshMetadata"
  | "groups"
  | "nodeId"
  | "nodes"
  | "partitions"
  | "runtime"
> &
  RegistryShares &
  SchedulingShares;
