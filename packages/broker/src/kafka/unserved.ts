// Explains in the broker's log why a request got no response. Kafka's protocol has no error for an
// unknown API or version: the broker closes the connection, and the client reports only that.

import { type ApiName, apis, type RequestHeader } from "@millrace/kafka-protocol";

/** APIs that clients and tools send, and that this broker does not serve. */
const unservedApis: readonly {
  readonly names: Readonly<Record<number, string>>;
  readonly remedy: string;
}[] = [
  { names: { 27: "writeTxnMarkers" }, remedy: "use millrace transactions abort" },
  {
    names: {
      38: "createDelegationToken",
      39: "renewDelegationToken",
      40: "expireDelegationToken",
      41: "describeDelegationToken",
    },
    remedy: "use millrace tokens",
  },
  {
    names: {
      57: "updateFeatures",
      64: "unregisterBroker",
      80: "addRaftVoter",
      81: "removeRaftVoter",
    },
    remedy: "use millrace cluster",
  },
  {
    names: { 71: "getTelemetrySubscriptions", 72: "pushTelemetry" },
    remedy: "set enable.metrics.push=false in the client",
  },
  {
    names: { 88: "streamsGroupHeartbeat", 89: "streamsGroupDescribe" },
    remedy: "set group.protocol=classic in Kafka Streams",
  },
];

const NEGOTIATE =
  "let the client negotiate versions: remove its fixed Kafka version (api_version, Version, broker.version.fallback)";

/** Returns the API, its version and the remedy. `name`: the API, if other versions are served. */
export function unservedReason(header: RequestHeader, name: ApiName | undefined): string {
  const { apiKey, apiVersion } = header;
  if (name !== undefined) {
    const { max, min } = apis[name].versions;
    const remedy = apiVersion < min ? `upgrade the client, or ${NEGOTIATE}` : NEGOTIATE;
    return `the client sent ${name} in version ${apiVersion}; this broker serves ${min} to ${max}: ${remedy}`;
  }
  const known = unservedApis.find(({ names }) => apiKey in names);
  const api = known?.names[apiKey] ?? "a request";
  return `the client sent ${api} (API key ${apiKey}), which this broker does not serve: ${known?.remedy ?? NEGOTIATE}`;
}

/** The client id follows the API key, the version and the correlation id in every request. */
const CLIENT_ID_AT = 8;

/** Returns the client id's bytes, or none if the message has no such field. */
export function clientIdBytes(message: Uint8Array): Uint8Array {
  const length = ((message[CLIENT_ID_AT] ?? 0) << 8) | (message[CLIENT_ID_AT + 1] ?? 0);
  const start = CLIENT_ID_AT + 2;
  return message.subarray(start, start + length <= message.length ? start + length : start);
}
