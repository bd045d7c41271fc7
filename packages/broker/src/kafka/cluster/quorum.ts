// The metadata quorum for `kafka-metadata-quorum`. Only the active controller knows how far the
// voters are, so the other brokers ask it, as Kafka's do.

import { METADATA_TOPIC } from "@millrace/controller";
import { NO_UUID } from "@millrace/kafka-protocol";
import type { ResponseOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { describeQuorum as describeNatively } from "../../handlers/cluster/quorum.js";
import { onCluster } from "../../requests/authorization.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";
import { UNKNOWN_TOPIC } from "../translation/topics.js";
import { registeredBrokers } from "./cluster.js";

type Services = Needs<
  "advertisedUrl" | "clusterId" | "controller" | "nodeId" | "nodes" | "runtime"
>;

/** Returns the controller's view; this broker's own if the controller cannot be reached. */
async function quorumOf(broker: Services, call: KafkaCall): Promise<ResponseOf<"describeQuorum">> {
  const { body: own } = await describeNatively.handle(broker, {}, call);
  if (own.controllerId < 0) {
    return own;
  }
  return await broker.nodes
    .request(own.controllerId, "describeQuorum", {}, { channel: "control" })
    .then(
      ({ body }) => body,
      () => own,
    );
}

const unknown = {
  errorCode: UNKNOWN_TOPIC,
  leaderId: -1,
  leaderEpoch: -1,
  highWatermark: -1,
  currentVoters: [],
  observers: [],
};

export const describeQuorum: KafkaOperation<"describeQuorum", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle(broker, { topics }, call) {
    const { controllerId, endOffset, term, voters } = await quorumOf(broker, call);
    const { image, storedOffset } = broker.controller;
    const nowMs = broker.runtime.clock.nowMs();
    const stateOf = (replicaId: number) => {
      const { flushedOffset = -1, silentMs = -1 } =
        replicaId === controllerId && endOffset >= 0
          ? { flushedOffset: endOffset, silentMs: 0 }
          : (voters.find(({ nodeId }) => nodeId === replicaId) ?? {});
      const heardAtMs = silentMs < 0 ? -1 : nowMs - silentMs;
      const reportedOffset = image.brokers.get(replicaId)?.heardMetadataOffset ?? -1;
      return {
        replicaId,
        replicaDirectoryId: NO_UUID,
        logEndOffset: flushedOffset < 0 ? reportedOffset : flushedOffset,
        lastFetchTimestamp: heardAtMs,
        lastCaughtUpTimestamp: flushedOffset >= storedOffset ? heardAtMs : -1,
      };
    };
    const voterIds = voters.map(({ nodeId }) => nodeId);
    const known = {
      errorCode: 0,
      leaderId: controllerId,
      leaderEpoch: term,
      highWatermark: storedOffset,
      currentVoters: voterIds.map(stateOf),
      observers: [...image.brokers.keys()].filter((id) => !voterIds.includes(id)).map(stateOf),
    };
    return {
      errorCode: 0,
      nodes: registeredBrokers(broker, call)
        .filter(({ brokerId }) => voterIds.includes(brokerId))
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
