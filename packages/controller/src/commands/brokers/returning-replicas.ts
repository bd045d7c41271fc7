// The replicas of a broker that registers: those that it leads again, and those that its disk has
// lost or brought back.

import type { NodeId } from "@millrace/protocol";
import { parseLogConfig } from "@millrace/storage";
import { clusterTopicDefaults } from "../../image/cluster-settings.js";
import {
  type BrokerImage,
  type LogEnd,
  type MetadataImage,
  type PartitionImage,
  type ReportedLog,
  topicConfig,
} from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { isStrandedOn, outdatedStrandings, strandedRecord } from "../../partitions/former-disks.js";
import {
  changedPartition,
  completeReplicas,
  isEqual,
  type PartitionProposal,
  partitionChanges,
  type ReplicationRules,
  replicationRules,
  without,
} from "../../partitions/partition-state.js";
import { hasReported } from "../../partitions/reported-logs.js";
import type { CommandWarning, TopicPolicy } from "../command.js";
import { compareComplete, currentReports, keptReports, longerReplicas } from "./compare-logs.js";

/** The number of partitions that a warning names. */
const NAMED_PARTITIONS_MAX = 20;

export interface PartitionsOfTopic {
  readonly topicId: string;
  readonly partitions: readonly number[];
}

/** @internal */
export interface LogEndsOfTopic {
  readonly topicId: string;
  readonly partitions: readonly (LogEnd & { readonly partition: number })[];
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
  /** @internal Partitions whose logs are quarantined. Default none. */
  readonly damagedLogs?: readonly PartitionsOfTopic[];
  /** @internal The ends of its undamaged logs. Default none: they are compared with no others. */
  readonly logEnds?: readonly LogEndsOfTopic[];
}

interface Return {
  /** The new incarnation. */
  readonly broker: BrokerImage;
  readonly disk: DiskState;
  readonly policy: TopicPolicy;
}

interface ReturnChanges {
  readonly records: readonly MetadataRecord[];
  readonly warnings: readonly CommandWarning[];
}

/** Returns the changes of the partitions that have a replica on the broker. */
export function returnChanges(image: MetadataImage, given: Return): ReturnChanges {
  const { broker } = given;
  const { directoryId, nodeId } = broker;
  const known = image.brokers.get(nodeId);
  const formerDisk = known?.directoryId === directoryId ? undefined : known;
  const rules = replicationRules(image, broker);
  const standingOf = standingsOf(image, given);
  const logOf = logsOn(given);
  const records = outdatedStrandings(image, nodeId);
  const atRisk: string[] = [];
  for (const [topic, before] of replicasOn(image, nodeId)) {
    const standing = standingOf(before);
    const own = standing.isGone ? undefined : logOf(before);
    const proposed = proposalFor(image, before, { broker, rules, standing, own });
    const after = proposed === undefined ? before : changedPartition(rules, before, proposed);
    const isStranded = after.leader === -1 && completeReplicas(before).includes(nodeId);
    if (formerDisk !== undefined && isStranded) {
      records.push(strandedRecord(formerDisk, after));
    }
    records.push(...partitionChanges(before, after));
    if (standing.isLast && standing.isInDoubt && !standing.isGone && before.replicas.length > 1) {
      atRisk.push(`${topic}-${before.partition}`);
    }
  }
  const warnings = atRisk.length === 0 ? [] : [riskWarning(image, given, atRisk)];
  return { records, warnings };
}

/** Yields each partition that has a replica on the node, with the name of its topic. */
function* replicasOn(image: MetadataImage, nodeId: NodeId): Iterable<[string, PartitionImage]> {
  for (const { name, partitions } of image.topicsById.values()) {
    for (const partition of partitions) {
      if (partition.replicas.includes(nodeId)) {
        yield [name, partition];
      }
    }
  }
}

/** Names the replicated partitions that go on with a log that may be incomplete. */
function riskWarning(image: MetadataImage, given: Return, names: string[]): CommandWarning {
  const partitions = names.slice(0, NAMED_PARTITIONS_MAX);
  const cause = wasSetBack(image, given)
    ? `because the disk of broker ${given.broker.nodeId} is out of date`
    : "with flush=os, if all their machines crashed or lost power";
  return {
    fields: { nodeId: given.broker.nodeId, partitionCount: names.length, partitions },
    message: `the last in-sync replica has returned. The longest known log leads, and may lack acknowledged records ${cause}`,
  };
}

/** The effect of the restart on a replica. */
interface Standing {
  /** Its log is missing, or its disk is another one. */
  readonly isGone: boolean;
  /** Its log is quarantined, and may end before the committed records do. */
  readonly isDamaged: boolean;
  /** It does not count as complete from now on, whatever the other logs hold. */
  readonly isLost: boolean;
  /** It is the only complete replica, and was on a disk that has now returned. */
  readonly isRegained: boolean;
  /** It has counted as complete so far, and no other replica has. */
  readonly isLast: boolean;
  /** It may lack records that it was counted for. */
  readonly isInDoubt: boolean;
}

function standingsOf(image: MetadataImage, given: Return): (partition: PartitionImage) => Standing {
  const { broker, disk } = given;
  const { directoryId, nodeId } = broker;
  const isNewDisk = image.brokers.get(nodeId)?.directoryId !== directoryId;
  // A node that is alone goes on with what it has.
  const isAlone = image.brokers.size === (image.brokers.has(nodeId) ? 1 : 0);
  const isMissing = listedIn(disk.missingLogs);
  const hasDamage = listedIn(disk.damagedLogs);
  const mayLackRecords = doubtOf(image, given);
  return (partition) => {
    const isInDoubt = mayLackRecords(partition);
    const complete = completeReplicas(partition);
    const hasOthers = complete.some((node) => node !== nodeId);
    const isRegained =
      !isMissing(partition) && complete.length === 0 && isStrandedOn(image, broker, partition);
    const isGone = !isRegained && (isNewDisk || isMissing(partition));
    const isLast = isRegained || (!hasOthers && complete.length > 0);
    const isDamaged = hasDamage(partition);
    const isLost = !isAlone && (isGone || (hasOthers && (isInDoubt || isDamaged)));
    return { isGone, isDamaged, isLost, isRegained, isLast, isInDoubt };
  };
}

interface ReturningReplica {
  readonly broker: BrokerImage;
  readonly rules: ReplicationRules;
  readonly standing: Standing;
  /** Undefined if the broker has not reported the log. */
  readonly own: ReportedLog | undefined;
}

function proposalFor(
  image: MetadataImage,
  partition: PartitionImage,
  { broker, own, rules, standing }: ReturningReplica,
): PartitionProposal | undefined {
  const { nodeId } = broker;
  const { isr, leader, replicasWithLog } = partition;
  const reports = currentReports(image, partition, nodeId);
  const comparison = own && { rules, partition, own, reports };
  // The winner of a comparison keeps its report until it leads, and is compared again until then.
  const isComparable = own !== undefined || standing.isDamaged;
  const mayBeShorter = hasReported(partition, nodeId) || (standing.isInDoubt && isComparable);
  const longer = standing.isLast && mayBeShorter ? longerReplicas(own, reports) : [];
  const isLeaving = standing.isLost || longer.length > 0;
  const reportedLogs = comparison ? keptReports(comparison, isLeaving) : reports;
  if (isLeaving) {
    // The winners are listed now, so that one that returns without its log reports it as missing.
    const listed = [...without(replicasWithLog, [nodeId, ...longer]), ...longer];
    return { lost: [nodeId], regained: longer, replicasWithLog: listed, reportedLogs };
  }
  if (standing.isRegained) {
    return { regained: [nodeId], reportedLogs };
  }
  if (broker.isFenced) {
    return { isr: without(isr, [nodeId]), reportedLogs };
  }
  const isNewLeadership = leader === nodeId;
  if (comparison && leader !== -1 && completeReplicas(partition).includes(nodeId)) {
    return { ...compareComplete(comparison), isNewLeadership };
  }
  const isChanged = isNewLeadership || !isEqual(reportedLogs, partition.reportedLogs ?? []);
  return isChanged || leader === -1 ? { reportedLogs, isNewLeadership } : undefined;
}

/** Returns the broker's report of a replicated partition's log. */
function logsOn({ broker, disk }: Return): (partition: PartitionImage) => ReportedLog | undefined {
  const { brokerEpoch, nodeId } = broker;
  const topics = new Map(
    disk.logEnds?.map(({ topicId, partitions }) => [
      topicId,
      new Map(partitions.map(({ partition, ...end }) => [partition, end])),
    ]),
  );
  return ({ partition, replicas, topicId }) => {
    const end = replicas.length > 1 ? topics.get(topicId)?.get(partition) : undefined;
    return end && { nodeId, brokerEpoch, ...end };
  };
}

type PartitionTest = (partition: PartitionImage) => boolean;

function listedIn(topics: readonly PartitionsOfTopic[] = []): PartitionTest {
  const listed = new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)]));
  return ({ partition, topicId }) => listed.get(topicId)?.has(partition) === true;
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
  const byTopic = new Map<string, boolean>();
  return (partition) => {
    const { topicId } = partition;
    const isInDoubt =
      byTopic.get(topicId) ??
      (isOld || (disk.isAfterUncleanStop === true && isFlushedByOs(partition)));
    byTopic.set(topicId, isInDoubt);
    return isInDoubt;
  };

  function isFlushedByOs({ topicId }: PartitionImage): boolean {
    const name = image.topicsById.get(topicId)?.name ?? "";
    const own = Object.fromEntries(topicConfig(image, name));
    const defaults = { ...policy.topicDefaults, ...clusterTopicDefaults(image, name) };
    return parseLogConfig({ ...defaults, ...own }).flush === "os";
  }
}
