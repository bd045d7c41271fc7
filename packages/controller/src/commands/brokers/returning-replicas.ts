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
import type { CommandWarning, TopicPolicy } from "../command.js";

/** The number of partitions that a warning names. */
const NAMED_PARTITIONS_MAX = 20;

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

/** Warns of the replicated partitions that go on with this broker's log, though it may be incomplete. */
export function returnWarnings(image: MetadataImage, given: Return): readonly CommandWarning[] {
  const { nodeId } = given.broker;
  const isLost = lossOf(image, given);
  const isInDoubt = doubtOf(image, given);
  const isAtRisk = (partition: PartitionImage): boolean =>
    partition.replicas.length > 1 &&
    isLastComplete(partition, nodeId) &&
    isInDoubt(partition) &&
    !isLost(partition);
  const names = [...image.topicsById.values()].flatMap(({ name, partitions }) =>
    partitions.filter(isAtRisk).map(({ partition }) => `${name}-${partition}`),
  );
  const partitions = names.slice(0, NAMED_PARTITIONS_MAX);
  const fields = { nodeId, partitionCount: names.length, partitions };
  const cause = wasSetBack(image, given)
    ? "because its disk is out of date"
    : "with flush=os, if its machine crashed or lost power";
  const message = `the last in-sync replica leads, and may lack acknowledged records ${cause}`;
  return names.length === 0 ? [] : [{ fields, message }];
}

function wishesOf(
  image: MetadataImage,
  given: Return,
): (partition: PartitionImage) => PartitionProposal | undefined {
  const { broker, disk } = given;
  const { nodeId } = broker;
  const isMissing = missingOn(disk);
  const isAlone = image.brokers.size === (image.brokers.has(nodeId) ? 1 : 0);
  const isLost = lossOf(image, given);
  return (partition) => {
    const { isr, leader, replicasWithLog } = partition;
    // As after any other start, the last complete replica must do.
    if (
      !isMissing(partition) &&
      complete(partition).length === 0 &&
      isStrandedOn(image, broker, partition)
    ) {
      return { regained: [nodeId] };
    }
    // A node that is alone goes on with what it has.
    if (!isAlone && isLost(partition)) {
      return { lost: [nodeId], replicasWithLog: without(replicasWithLog, [nodeId]) };
    }
    if (broker.isFenced) {
      return { isr: without(isr, [nodeId]) };
    }
    return leader === nodeId ? { isNewLeadership: true } : leader === -1 ? {} : undefined;
  };
}

type PartitionTest = (partition: PartitionImage) => boolean;

function missingOn({ missingLogs }: DiskState): PartitionTest {
  const missing = new Map(
    missingLogs?.map(({ topicId, partitions }) => [topicId, new Set(partitions)]),
  );
  return ({ partition, topicId }) => missing.get(topicId)?.has(partition) === true;
}

/** Returns whether the node's replica stops counting as complete. */
function lossOf(image: MetadataImage, given: Return): PartitionTest {
  const { directoryId, nodeId } = given.broker;
  if (image.brokers.get(nodeId)?.directoryId !== directoryId) {
    return () => true;
  }
  const isMissing = missingOn(given.disk);
  const isInDoubt = doubtOf(image, given);
  // The last replica must do, whatever it lacks: after a power cut everywhere, say.
  return (partition) =>
    isMissing(partition) ||
    (isInDoubt(partition) && complete(partition).some((node) => node !== nodeId));
}

/** Whether the disk is older than the broker's last heartbeat. */
function wasSetBack(image: MetadataImage, { broker, disk }: Return): boolean {
  const known = image.brokers.get(broker.nodeId);
  if (known === undefined) {
    return false;
  }
  return (
    (disk.previousBrokerEpoch ?? known.brokerEpoch) < known.heardBrokerEpoch ||
    (disk.metadataOffset ?? known.heardMetadataOffset) < known.heardMetadataOffset
  );
}

/** Returns whether the node's log may lack records that it was counted for. */
function doubtOf(image: MetadataImage, given: Return): PartitionTest {
  const { disk, policy } = given;
  const isOld = wasSetBack(image, given);
  return (partition) => isOld || (disk.isAfterUncleanStop === true && isFlushedByOs(partition));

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

function isLastComplete(partition: PartitionImage, nodeId: NodeId): boolean {
  const nodes = complete(partition);
  return nodes.length === 1 && nodes[0] === nodeId;
}
