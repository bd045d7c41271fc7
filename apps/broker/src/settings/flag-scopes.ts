// The scope of every flag. Brokers report their flags with the scope `cluster`, and health names a
// difference. Each broker still goes by its own, so that logins can be turned on broker by broker.

import type { KeyScope } from "@millrace/controller/internal";
import { type ServerSettings, serverOptions } from "./server-options.js";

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

/** The paths of these files may differ, so only their presence is compared. */
const FILES: readonly (keyof ServerSettings)[] = ["tlsClientCa", "tlsClientCrl"];

type Flags = Readonly<Partial<Record<keyof ServerSettings, unknown>>>;

/** Returns the given flags with the scope `cluster`, such as `{ "--require-login": "true" }`. */
export function clusterFlags(settings: Flags): Record<string, string> {
  const flags: Record<string, string> = {};
  for (const option of serverOptions.filter(({ name }) => flagScopes[name] === "cluster")) {
    const given = [settings[option.name]]
      .flat()
      .filter((value) => value !== undefined && value !== false);
    const text = given.map(String).sort().join(",");
    if (text !== "" && text !== option.default) {
      flags[option.flag.replace(/ .*/, "")] = FILES.includes(option.name) ? "a file" : text;
    }
  }
  return flags;
}
