// The replicas of a broker that registers: those that it leads again, and those that its disk has
// lost or brought back.

import type { NodeId } from "@millrace/protocol";
import { parseLogConfig } from "@millrace/storage";
import { clusterTopicDefaults } from "../../image/cluster-settings.js";
import {
  type BrokerImage,
  type MetadataImage,
  type PartitionImage,
  topicConfig,
} from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { isStrandedOn, outdatedStrandings, strandedRecord } from "../../partitions/former-disks.js";
import {
  changedPartition,
  type PartitionProposal,
  partitionChanges,
  replicationRules,
  without,
} from "../../partitions/partition-state.js";
import type { TopicPolicy } from "../command.js";

export interface PartitionsOfTopic {
  readonly topicId: string;
  readonly partitions: readonly number[];
}

/** The state of a starting broker's data directory. */
export interface DiskState {
  /**
   * The epoch that the node had when it last ran, as its own disk knows it. If the controller knows
   * a newer incarnation, the disk is stale. Default: it was not.
   */
  readonly previousBrokerEpoch?: number;
  /**
   * The end of the disk's metadata log at the start. An offset below the last reported one also
   * means a stale disk.
   */
  readonly metadataOffset?: number;
  /** The node stopped without a word. Its unflushed records may be lost. Default false. */
  readonly isAfterUncleanStop?: boolean;
  /** Partitions whose logs should be there, and are not. Default none. */
  readonly missingLogs?: readonly PartitionsOfTopic[];
}

interface Return {
  /** The new incarnation. */
  readonly broker: BrokerImage;
  readonly disk: DiskState;
  readonly policy: TopicPolicy;
}

/** Returns the changes of the partitions that have a replica on the broker. */
export function* returnRecords(image: MetadataImage, given: Return): Iterable<MetadataRecord> {
  const { broker } = given;
  const { directoryId, nodeId } = broker;
  const known = image.brokers.get(nodeId);
  const formerDisk = known?.directoryId === directoryId ? undefined : known;
  const rules = replicationRules(image, broker);
  const wishOf = wishesOf(image, given);
  yield* outdatedStrandings(image, nodeId);
  for (const { partitions } of image.topicsById.values()) {
    for (const before of partitions) {
      const proposed = before.replicas.includes(nodeId) ? wishOf(before) : undefined;
      const after = proposed === undefined ? before : changedPartition(rules, before, proposed);
      if (formerDisk !== undefined && after.leader === -1 && complete(before).includes(nodeId)) {
        yield strandedRecord(formerDisk, after);
      }
      yield* partitionChanges(before, after);
    }
  }
}

function wishesOf(
  image: MetadataImage,
  given: Return,
): (partition: PartitionImage) => PartitionProposal | undefined {
  const { broker, disk } = given;
  const { nodeId } = broker;
  const missing = new Map(
    disk.missingLogs?.map(({ topicId, partitions }) => [topicId, new Set(partitions)]),
  );
  const isAlone = image.brokers.size === (image.brokers.has(nodeId) ? 1 : 0);
  const mayLackRecords = lossOf(image, given);
  return (partition) => {
    const { isr, leader, replicasWithLog } = partition;
    const isMissing = missing.get(partition.topicId)?.has(partition.partition) === true;
    // As after any other start, the last complete replica must do.
    if (!isMissing && complete(partition).length === 0 && isStrandedOn(image, broker, partition)) {
      return { regained: [nodeId] };
    }
    // A node that is alone goes on with what it has.
    if (!isAlone && (isMissing || mayLackRecords(partition))) {
      return { lost: [nodeId], replicasWithLog: without(replicasWithLog, [nodeId]) };
    }
    if (broker.isFenced) {
      return { isr: without(isr, [nodeId]) };
    }
    return leader === nodeId ? { isNewLeadership: true } : leader === -1 ? {} : undefined;
  };
}

/** Returns whether the node's log may lack records that it was counted for. */
function lossOf(
  image: MetadataImage,
  { broker: { directoryId, nodeId }, disk, policy }: Return,
): (partition: PartitionImage) => boolean {
  const known = image.brokers.get(nodeId);
  if (known?.directoryId !== directoryId) {
    return () => true;
  }
  const { previousBrokerEpoch = known.brokerEpoch, isAfterUncleanStop = false } = disk;
  const wasSetBack =
    previousBrokerEpoch < known.heardBrokerEpoch ||
    (disk.metadataOffset ?? known.heardMetadataOffset) < known.heardMetadataOffset;
  // The last replica must do, whatever it lacks: after a power cut everywhere, say.
  return (partition) =>
    (wasSetBack || (isAfterUncleanStop && isFlushedByOs(partition))) &&
    complete(partition).some((node) => node !== nodeId);

  function isFlushedByOs({ topicId }: PartitionImage): boolean {
    const name = image.topicsById.get(topicId)?.name ?? "";
    const own = Object.fromEntries(topicConfig(image, name));
    const defaults = { ...policy.topicDefaults, ...clusterTopicDefaults(image, name) };
    return parseLogConfig({ ...defaults, ...own }).flush === "os";
  }
}

/** Returns the replicas that have every committed record. */
const complete = ({ eligibleLeaderReplicas, isr }: PartitionImage): readonly NodeId[] => [
  ...isr,
  ...eligibleLeaderReplicas,
];
