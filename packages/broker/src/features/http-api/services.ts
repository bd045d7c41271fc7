// The services of the core that the HTTP API uses.

import type { Needs } from "../../broker-services.js";

export type HttpApiBroker = Needs<
  | "audit"
  | "callers"
  | "clusterId"
  | "controller"
  | "extensions"
  | "figures"
  | "fitness"
  | "freshMetadata"
  | "groups"
  | "logins"
  | "maxFrameBytes"
  | "nodeId"
  | "nodes"
  | "partitions"
  | "quotas"
  | "registration"
  | "responses"
  | "runtime"
  | "shards"
>;
