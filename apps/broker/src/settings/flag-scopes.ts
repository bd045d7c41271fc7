// The scope of every flag. Brokers report their flags with the scope `cluster`, and health names a
// difference. Each broker still goes by its own, so that logins can be turned on broker by broker.

import type { KeyScope } from "@millrace/controller";
import type { ServerSettings } from "./server-options.js";

export const flagScopes: Readonly<Record<keyof ServerSettings, KeyScope>> = {
  clampReplication: "cluster",
  noKafka: "cluster",
  noHttpApi: "cluster",
  requireLogin: "cluster",
  requireTlsClient: "cluster",
  tlsClientCa: "cluster",
  tlsClientCrl: "cluster",
  tlsClientUser: "cluster",
  oidcIssuer: "cluster",
  oidcAudience: "cluster",
  oidcAudienceClaim: "cluster",
  oidcClaim: "cluster",
  allowedOrigins: "cluster",
  host: "node",
  port: "node",
  dataDirectory: "node",
  nodeId: "node",
  preferredNodeId: "node",
  clusterId: "node",
  rack: "node",
  nodes: "node",
  hostId: "node",
  advertise: "node",
  listeners: "node",
  join: "node",
  nodeUrl: "node",
  clusterSecretFile: "node",
  clusterSecret: "node",
  tlsCert: "node",
  tlsKey: "node",
  allowPlain: "node",
  oidcKeys: "node",
  newAdminPassword: "node",
  allowInsecureListen: "node",
  withoutDashboard: "node",
  topics: "node",
  logLevel: "node",
  logFormat: "node",
  // It counts through the flags that it implies.
  secure: "node",
  // Each key has a scope of its own.
  config: "node",
};
