// Forgetting a broker that will not come back.

import type { NodeId } from "@millrace/protocol";
import { settingRecord } from "../../image/cluster-settings.js";
import { type MetadataImage, storedSettings } from "../../image/metadata-image.js";
import { reportedValues } from "../../image/start-up-values.js";
import { tightDisks } from "../../partitions/disk-room.js";
import { removedBrokers, strandedReplicas } from "../../partitions/former-disks.js";
import { type CommandOutcome, refusal, unknownBroker } from "../command.js";

export interface UnregisterBrokerRequest {
  readonly nodeId: NodeId;
}

export function unregisterBroker(
  image: MetadataImage,
  { nodeId }: UnregisterBrokerRequest,
): CommandOutcome<null> {
  const broker = image.brokers.get(nodeId);
  if (broker === undefined) {
    return unknownBroker(nodeId);
  }
  const partitions = [...image.topicsById.values()].flatMap((topic) =>
    topic.partitions.filter(({ replicas }) => replicas.includes(nodeId)),
  );
  if (partitions.length > 0) {
    return refusal(
      "POLICY_VIOLATION",
      `broker ${nodeId} still has replicas of ${partitions.length} partitions: drain it first (brokers drain ${nodeId}), and wait until they have moved`,
    );
  }
  if (!broker.isFenced) {
    return refusal("POLICY_VIOLATION", `broker ${nodeId} is running: stop it first`);
  }
  const { brokerEpoch, directoryId } = broker;
  return {
    ok: true,
    records: [
      { kind: "unregisterBroker", body: { nodeId, brokerEpoch } },
      removedBrokers.record(directoryId, { nodeId }),
      reportedValues.record(String(nodeId), null),
      tightDisks.record(String(nodeId), null),
      ...strandedReplicas.of(String(nodeId)).removals(image),
      ...Array.from(storedSettings(image, nodeId), ([key]) => settingRecord(key, null, nodeId)),
    ],
    response: null,
  };
}
