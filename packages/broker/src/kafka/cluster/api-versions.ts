// The APIs that this broker advertises: exactly those in the table of handlers.

import { apis, type ResponseInput } from "@millrace/kafka-protocol";
import { errorCode } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import type { KafkaOperation } from "../translation/handler.js";

type Services = Needs<"clusterId" | "nodeId">;

type ServedApi = ResponseInput<"apiVersions">["apiKeys"][number];

/** KIP-511. */
const softwareName = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
/** Kafka's code for it; Millrace's own clients cannot meet it. */
const REBOOTSTRAP_REQUIRED = 129;

/**
 * Versions 0 to 2 of Produce are listed and not served: librdkafka infers from them whether it may
 * compress (KAFKA-18659), and no client that uses them writes records in a format that is still
 * taken.
 */
const listedFrom: { readonly [name: string]: number } = { produce: 0 };

/** The first version whose clients can read a supported feature that starts at level 0. */
const LEVEL_ZERO_FROM = 4;

const featureLevels = [
  // Level 1: the consumer group protocol (KIP-848).
  { name: "group.version", level: 1, api: "consumerGroupHeartbeat" },
  // Level 1: share groups (KIP-932).
  { name: "share.version", level: 1, api: "shareGroupHeartbeat" },
  // Level 2: each transaction has its own epoch, and partitions join it implicitly (KIP-890).
  { name: "transaction.version", level: 2, api: "endTxn" },
];

/** Returns the feature fields. Java clients 3.3 to 3.7 throw on a level 0 (KAFKA-17011). */
function features(version: number, served: readonly string[]) {
  const levels = featureLevels.filter(({ api }) => served.includes(api));
  const supported = version >= LEVEL_ZERO_FROM ? levels : [];
  return {
    supportedFeatures: supported.map(({ level, name }) => ({
      name,
      minVersion: 0,
      maxVersion: level,
    })),
    finalizedFeaturesEpoch: 0,
    finalizedFeatures: levels.map(({ level, name }) => ({
      name,
      maxVersionLevel: level,
      minVersionLevel: level,
    })),
  };
}

export function apiVersions(
  names: () => readonly string[],
): KafkaOperation<"apiVersions", Services> {
  const served = (): ServedApi[] =>
    names().map((name) => {
      const { key, versions } = apis[name as keyof typeof apis];
      const minVersion = listedFrom[name] ?? versions.min;
      return { apiKey: key, minVersion, maxVersion: versions.max };
    });
  return {
    authorize: { callers: "anyone" },
    audit: "none",
    quota: "exempt",
    handle(broker, request, call) {
      const { clientSoftwareName: name, clientSoftwareVersion: version } = request;
      const isElsewhere =
        (request.clusterId !== null && request.clusterId !== broker.clusterId) ||
        (request.nodeId !== -1 && request.nodeId !== broker.nodeId);
      if (isElsewhere) {
        return { errorCode: REBOOTSTRAP_REQUIRED, apiKeys: [] };
      }
      if (call.version >= 3 && !(softwareName.test(name) && softwareName.test(version))) {
        return { errorCode: errorCode("INVALID_REQUEST"), apiKeys: [] };
      }
      const { clientId } = call.caller;
      call.caller.introduce({ clientId, software: `${name} ${version}`.trim() });
      return { errorCode: 0, apiKeys: served(), ...features(call.version, names()) };
    },
    refuse: (_, problem) => ({ errorCode: problem.errorCode, apiKeys: [] }),
  };
}
