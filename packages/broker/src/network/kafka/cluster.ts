// The cluster as a whole: its brokers, and what their logs take on disk.

import { METADATA_TOPIC } from "@millrace/controller";
import { NO_UUID } from "@millrace/kafka-protocol";
import { errorCode } from "@millrace/protocol";
import type { BrokerServices } from "../../broker-services.js";
import { votersOf } from "../../handlers/describe-cluster.js";
import { urlOf } from "../../handlers/metadata.js";
import { hostAndPort } from "./addresses.js";
import { authorizedOperations } from "./authorized-operations.js";
import { KafkaRefusal } from "./errors.js";
import type { KafkaCall, KafkaHandler } from "./handler.js";
import { UNKNOWN_TOPIC } from "./topics.js";

const BROKERS = 1;
const CONTROLLERS = 2;
const MISMATCHED_ENDPOINT_TYPE = 114;
const UNSUPPORTED_ENDPOINT_TYPE = 115;
/** Every broker has one directory. Clients are not told its path. */
export const LOG_DIRECTORY = "data";

/** Returns every registered broker that has an address for this client, fenced ones too. */
function registeredBrokers(broker: BrokerServices, call: KafkaCall) {
  return [...broker.controller.image.brokers.values()].flatMap((entry) => {
    const { nodeId: brokerId, rack } = entry;
    const url = urlOf(broker, entry, call);
    const isFenced = entry.isFenced && brokerId !== broker.nodeId;
    return url === null ? [] : [{ brokerId, ...hostAndPort(url), rack, isFenced }];
  });
}

export const describeCluster: KafkaHandler<"describeCluster"> = {
  serve(broker, { endpointType, includeClusterAuthorizedOperations, includeFencedBrokers }, call) {
    if (endpointType !== BROKERS) {
      const code =
        endpointType === CONTROLLERS ? MISMATCHED_ENDPOINT_TYPE : UNSUPPORTED_ENDPOINT_TYPE;
      throw new KafkaRefusal(code, "brokers can be asked for, controllers cannot");
    }
    return {
      errorCode: errorCode("NONE"),
      clusterId: broker.clusterId,
      controllerId: broker.controller.controllerId,
      brokers: registeredBrokers(broker, call).filter(
        (one) => includeFencedBrokers || !one.isFenced,
      ),
      clusterAuthorizedOperations: authorizedOperations(
        call.access,
        { type: "cluster", name: "" },
        includeClusterAuthorizedOperations,
      ),
    };
  },
  refuse: (_, problem) => ({ ...problem, clusterId: "", brokers: [] }),
};

export const describeLogDirs: KafkaHandler<"describeLogDirs"> = {
  serve(broker, { topics }) {
    const wanted =
      topics && new Map(topics.map(({ topic, partitions }) => [topic, new Set(partitions)]));
    const found = new Map<string, { partitionIndex: number; partitionSize: number }[]>();
    for (const { log, partition, topic } of broker.partitions) {
      if (wanted === null || wanted.get(topic)?.has(partition)) {
        const sizes = found.get(topic) ?? [];
        sizes.push({ partitionIndex: partition, partitionSize: log.sizeBytes });
        found.set(topic, sizes);
      }
    }
    const { diskCapacityBytes, diskFreeBytes } = broker.figures.platform;
    return {
      results: [
        {
          errorCode: 0,
          logDir: LOG_DIRECTORY,
          totalBytes: diskCapacityBytes,
          usableBytes: diskFreeBytes,
          topics: [...found].map(([name, partitions]) => ({
            name,
            partitions: partitions.map((size) => ({ ...size, offsetLag: 0, isFutureKey: false })),
          })),
        },
      ],
    };
  },
  refuse: (_, problem) => ({
    errorCode: problem.errorCode,
    results: [{ errorCode: problem.errorCode, logDir: LOG_DIRECTORY, topics: [] }],
  }),
};

export const describeQuorum: KafkaHandler<"describeQuorum"> = {
  serve(broker, { topics }, call) {
    const { controllerId, image, nodeId, quorum, storedOffset } = broker.controller;
    const { clock } = broker.runtime;
    const progress = new Map(quorum.progress.map((one) => [one.nodeId, one]));
    const voters = votersOf(quorum);
    const nodes = [...image.brokers.values()].map(({ heardMetadataOffset, nodeId: replicaId }) => {
      const own = { matchedOffset: storedOffset, lastHeardMs: clock.monotonicMs() };
      const heard = replicaId === nodeId ? own : progress.get(replicaId);
      const ageMs = clock.monotonicMs() - (heard?.lastHeardMs ?? Number.NEGATIVE_INFINITY);
      // Only the active controller hears from the others.
      const heardAtMs = Number.isFinite(ageMs) ? Math.round(clock.nowMs() - ageMs) : -1;
      const logEndOffset = heard?.matchedOffset ?? heardMetadataOffset;
      return {
        replicaId,
        replicaDirectoryId: NO_UUID,
        logEndOffset,
        lastFetchTimestamp: heardAtMs,
        lastCaughtUpTimestamp: logEndOffset >= storedOffset ? heardAtMs : -1,
      };
    });
    const known = {
      errorCode: 0,
      leaderId: controllerId,
      leaderEpoch: quorum.term,
      highWatermark: storedOffset,
      currentVoters: nodes.filter(({ replicaId }) => voters.includes(replicaId)),
      observers: nodes.filter(({ replicaId }) => !voters.includes(replicaId)),
    };
    const nothing = { leaderId: -1, leaderEpoch: -1, highWatermark: -1 };
    const unknown = { errorCode: UNKNOWN_TOPIC, ...nothing, currentVoters: [], observers: [] };
    return {
      errorCode: 0,
      nodes: registeredBrokers(broker, call)
        .filter(({ brokerId }) => voters.includes(brokerId))
        .map(({ brokerId, host, port }) => ({
          nodeId: brokerId,
          listeners: [{ name: "CONTROLLER", host, port }],
        })),
      topics: topics.map(({ partitions, topicName }) => ({
        topicName,
        partitions: partitions.map(({ partitionIndex }) => ({
          partitionIndex,
          ...(topicName === METADATA_TOPIC && partitionIndex === 0 ? known : unknown),
        })),
      })),
    };
  },
  refuse: (_, problem) => ({ errorCode: problem.errorCode, topics: [] }),
};
