// The services that holds use.

import type { FeatureContext } from "../feature.js";

export type HoldsBroker = Pick<
  FeatureContext,
  | "config"
  | "controller"
  | "extensions"
  | "groups"
  | "logs"
  | "nodeId"
  | "nodes"
  | "partitions"
  | "runtime"
>;
