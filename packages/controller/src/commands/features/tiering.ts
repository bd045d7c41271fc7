// Tiered storage in the metadata: the rules for a topic's keys, and the start of a tiered log.

import type { LeaderEpoch, Offset, TopicId } from "@millrace/protocol";
import {
  canonicalTopicConfigValue,
  entriesInForce,
  isCompacted,
  parseLogConfig,
} from "@millrace/storage";
import {
  copyOf,
  copyRecord,
  emptyTier,
  isTiered,
  type PartitionCopy,
} from "../../backups/backup-entries.js";
import { type MetadataImage, topicConfig } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { TIERING_KEY } from "../../partitions/capabilities.js";
import {
  type CommandOutcome,
  failure,
  type ItemResult,
  refusal,
  type TopicPolicy,
} from "../command.js";

export { TIERING_KEY };

const DELETION_KEY = "remote.log.delete.on.disable";

type Entries = ReadonlyMap<string, string>;

const isSet = (entries: Entries, key: string): boolean =>
  canonicalTopicConfigValue(key, entries.get(key) ?? "") === "true";

/** Applies Kafka's rules to a change of a topic's own entries, each of which is valid by itself. */
export function tieringProblem(
  before: Entries,
  after: Entries,
  policy: TopicPolicy,
): ItemResult | undefined {
  const problem = brokenRule(before, after, policy);
  return problem === undefined ? undefined : failure("INVALID_CONFIG", problem);
}

function brokenRule(before: Entries, after: Entries, policy: TopicPolicy): string | undefined {
  const wasTiered = isSet(before, TIERING_KEY);
  const config = parseLogConfig(entriesInForce(policy.topicDefaults, Object.fromEntries(after)));
  const { localRetention } = config;
  if (localRetention === undefined) {
    return wasTiered && !isSet(after, DELETION_KEY)
      ? `${TIERING_KEY}=false deletes the records that are only in the object store: confirm it with ${DELETION_KEY}=true`
      : undefined;
  }
  if (!wasTiered && policy.hasRemoteStorage !== true) {
    return `${TIERING_KEY} needs an object store: start all brokers with --set remote.storage.url=URL`;
  }
  if (isCompacted(config)) {
    return `${TIERING_KEY} needs cleanup.policy=delete: a compacted topic cannot be tiered`;
  }
  for (const [unit, field] of [
    ["ms", "retentionMs"],
    ["bytes", "retentionBytes"],
  ] as const) {
    const [local, total] = [localRetention[field], config[field]];
    if (total >= 0 && (local < 0 || local > total)) {
      return `local.retention.${unit} must be -2 or between 0 and retention.${unit}, which is ${total}`;
    }
  }
  return undefined;
}

/** Turns a topic's tiers into plain backups if tiering ends. Uploads in progress are fenced. */
export function endTiering(image: MetadataImage, topic: string, after: Entries): MetadataRecord[] {
  const partitions = isSet(after, TIERING_KEY) ? [] : image.topicsByName.get(topic)?.partitions;
  return (partitions ?? []).flatMap(({ partition, topicId }) => {
    const copy = copyOf(image, { topicId, partition });
    return isTiered(copy)
      ? [copyRecord(topicId, partition, { ...copy, commit: copy.commit + 1, tier: undefined })]
      : [];
  });
}

export interface MoveLogStartRequest {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly leaderEpoch: LeaderEpoch;
  readonly startOffset: Offset;
}

/**
 * Raises a tiered partition's log start, without the object store. The first call begins the tier.
 * A start beyond the tier's records empties the tier, and fences the upload in progress.
 */
export function moveLogStart(
  image: MetadataImage,
  request: MoveLogStartRequest,
): CommandOutcome<null> {
  const { leaderEpoch, partition, startOffset, topicId } = request;
  const topic = image.topicsById.get(topicId);
  if (topic?.partitions[partition]?.leaderEpoch !== leaderEpoch) {
    return refusal("NOT_LEADER_OR_FOLLOWER", "the partition's leader has changed");
  }
  const copy = copyOf(image, request);
  const isDone = isTiered(copy) && startOffset <= copy.startOffset;
  if (isDone || !isSet(topicConfig(image, topic.name), TIERING_KEY)) {
    return { ok: true, records: [], response: null };
  }
  const record = copyRecord(topicId, partition, startingAt(copy, startOffset));
  return { ok: true, records: [record], response: null };
}

function startingAt(copy: PartitionCopy | undefined, startOffset: Offset): PartitionCopy {
  if (isTiered(copy) && startOffset < copy.tier.endOffset) {
    return { ...copy, startOffset };
  }
  const restart = { commit: (copy?.commit ?? 0) + 1, startOffset, tier: emptyTier(startOffset) };
  if (copy !== undefined && startOffset < copy.endOffset) {
    // Backups need these chunks until an upload replaces them.
    return { ...copy, ...restart };
  }
  const empty = { lastEpoch: -1, sizeBytes: 0, objectCount: 0, manifest: null, isOwn: true };
  return { generation: copy?.generation ?? "", endOffset: startOffset, ...empty, ...restart };
}
