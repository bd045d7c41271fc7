// A registering broker's report on its disk, and the condition of each log that follows from it.

import { parseLogConfig } from "@millrace/storage";
import { clusterTopicDefaults } from "../../image/cluster-settings.js";
import {
  type BrokerImage,
  type LogEnd,
  type MetadataImage,
  type PartitionImage,
  topicConfig,
} from "../../image/metadata-image.js";
import { type Heard, heardFromFormerDisk } from "../../partitions/former-disks.js";
import type { TopicPolicy } from "../command.js";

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
  /** @internal Partitions whose logs are quarantined or doubtful. Default none. */
  readonly damagedLogs?: readonly PartitionsOfTopic[];
  /** @internal The ends of its logs, except the quarantined ones. Default none: they are compared with no others. */
  readonly logEnds?: readonly LogEndsOfTopic[];
}

export interface Return {
  /** The new incarnation. */
  readonly broker: BrokerImage;
  readonly disk: DiskState;
  readonly policy: TopicPolicy;
}

/**
 * - `missing`: the disk lacks the log.
 * - `quarantined`: it has damage, and no known end.
 * - `doubtful`: it works, but a start has found evidence that it lost its end.
 * - `outdated`: the disk is an old copy.
 * - `unsynced`: it has `flush=os`, and its broker did not stop in order.
 * - `whole`: nothing speaks against it.
 */
export type LogCondition =
  "missing" | "quarantined" | "doubtful" | "outdated" | "unsynced" | "whole";

export interface ReturnedLog {
  readonly condition: LogCondition;
  /** Undefined if the broker has not reported it. */
  readonly end: LogEnd | undefined;
  /** Whether the disk as a whole may have lost records, whatever the log's own condition is. */
  readonly isDiskInDoubt: boolean;
}

/** Returns the function that describes a partition's log on the broker's disk. */
export function returnedLogs(
  image: MetadataImage,
  given: Return,
): (partition: PartitionImage) => ReturnedLog {
  const { broker, disk } = given;
  const isMissing = listedIn(disk.missingLogs);
  const isDamaged = listedIn(disk.damagedLogs);
  const endOf = endsIn(disk.logEnds);
  const known = image.brokers.get(broker.nodeId);
  const isOutdated = (partition: PartitionImage): boolean =>
    wasSetBack(disk, heardFromFormerDisk(image, broker, partition) ?? known);
  const isUnsynced = disk.isAfterUncleanStop === true ? flushedByOs(image, given) : () => false;
  const conditionOf = (partition: PartitionImage): LogCondition => {
    if (isMissing(partition)) {
      return "missing";
    }
    if (isDamaged(partition)) {
      return endOf(partition) === undefined ? "quarantined" : "doubtful";
    }
    if (isOutdated(partition)) {
      return "outdated";
    }
    return isUnsynced(partition) ? "unsynced" : "whole";
  };
  return (partition) => ({
    condition: conditionOf(partition),
    end: endOf(partition),
    isDiskInDoubt: isOutdated(partition) || isUnsynced(partition),
  });
}

type PartitionTest = (partition: PartitionImage) => boolean;

function listedIn(topics: readonly PartitionsOfTopic[] = []): PartitionTest {
  const listed = new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)]));
  return ({ partition, topicId }) => listed.get(topicId)?.has(partition) === true;
}

function endsIn(
  topics: readonly LogEndsOfTopic[] = [],
): (partition: PartitionImage) => LogEnd | undefined {
  const ends = new Map(
    topics.map(({ topicId, partitions }) => [
      topicId,
      new Map(partitions.map(({ partition, ...end }) => [partition, end])),
    ]),
  );
  return ({ partition, topicId }) => ends.get(topicId)?.get(partition);
}

/** Whether the disk is older than that heartbeat. */
function wasSetBack(disk: DiskState, heard: Heard | undefined): boolean {
  return (
    heard !== undefined &&
    ((disk.previousBrokerEpoch ?? Infinity) < heard.heardBrokerEpoch ||
      (disk.metadataOffset ?? Infinity) < heard.heardMetadataOffset)
  );
}

function flushedByOs(image: MetadataImage, { policy }: Return): PartitionTest {
  const byTopic = new Map<string, boolean>();
  const look = (topicId: string): boolean => {
    const name = image.topicsById.get(topicId)?.name ?? "";
    const own = Object.fromEntries(topicConfig(image, name));
    const defaults = { ...policy.topicDefaults, ...clusterTopicDefaults(image, name) };
    return parseLogConfig({ ...defaults, ...own }).flush === "os";
  };
  return ({ topicId }) => byTopic.getOrInsertComputed(topicId, () => look(topicId));
}
