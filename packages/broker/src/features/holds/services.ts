// The services that holds use.

import type { FeatureContext } from "../feature.js";

export type HoldsBroker = Pick<
  FeatureContext,
  "config" | "controller" | "groups" | "logs" | "nodeId" | "nodes" | "partitions" | "runtime"
>;
