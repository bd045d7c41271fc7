// Changing configurations, incrementally (KIP-339): each operation touches one key, the others
// stay. A resource changes completely or not at all.

import { applyRecord } from "../../image/apply.js";
import type { TopicImage } from "../../image/metadata-image.js";
import { copyImage, type MetadataImage, topicConfig } from "../../image/metadata-image.js";
import type { ConfigResourceType, MetadataRecord } from "../../image/metadata-record.js";
import { mirroredTopics } from "../../mirrors/mirror-entries.js";
import { capabilityProblem, needsOf } from "../../partitions/capabilities.js";
import { allowsUnclean } from "../../partitions/partition-state.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  success,
} from "../command.js";
import { endTiering } from "../features/tiering.js";
import { BATCH_LIMIT_KEY, batchLimitProblem } from "../topics/batch-limit.js";
import {
  flagDefinedRetention,
  forgetDefinedRetention,
  RETENTION_KEY,
} from "../topics/defined-retention.js";
import { keyIndexChanges, withKeptHistories } from "../topics/key-index.js";
import { flagChangedTopic } from "../topics/retention-segments.js";
import { alterSettings } from "./alter-settings.js";
import {
  type ConfigOperation,
  changedConfig,
  changeProblem,
  configChanges,
  eligibilityChanges,
  withMinInsync,
} from "./config-changes.js";
import { policyFor } from "./effective-policy.js";
import { MIN_INSYNC_KEY } from "./replication-defaults.js";

export type { ConfigOperation };

export interface AlterConfigsRequest {
  readonly resources: readonly {
    readonly type: ConfigResourceType;
    readonly name: string;
    readonly operations: readonly ConfigOperation[];
    /** The `retention.ms` that this sets is that of a queue's definition. */
    readonly isRetentionDefined?: boolean | undefined;
  }[];
  readonly validateOnly: boolean;
}

export interface AlteredResource extends ItemResult {
  readonly type: ConfigResourceType;
  readonly name: string;
}

/**
 * The settings of an internal topic that an operator may change. Brokers rely on the rest, such as
 * that offsets are never deleted.
 */
const internalTopicKeys: ReadonlySet<string> = new Set([
  MIN_INSYNC_KEY,
  "retention.bytes",
  "retention.ms",
  "segment.bytes",
  "segment.ms",
]);

type AlterRequestResource = AlterConfigsRequest["resources"][number];

export function alterConfigs(
  image: MetadataImage,
  request: AlterConfigsRequest,
  context: CommandContext,
): CommandOutcome<readonly AlteredResource[]> {
  const records: MetadataRecord[] = [];
  const seen = new Set<string>();
  // Topics and their defaults are checked against each other, so each must see the other's change.
  const types = new Set(request.resources.map(({ type }) => type));
  const draft =
    types.has("cluster") && types.has("topic") ? copyImage(image, () => new Map()) : undefined;
  const response = request.resources.map((resource): AlteredResource => {
    const { type, name } = resource;
    const changes =
      repetition(resource, seen) ??
      (type === "topic"
        ? alterTopic(draft ?? image, resource, context)
        : alterSettings(draft ?? image, resource, context.policy));
    if ("error" in changes) {
      return { ...changes, type, name };
    }
    for (const record of changes) {
      records.push(record);
      if (draft !== undefined) {
        applyRecord(draft, record);
      }
    }
    return { ...success, type, name };
  });
  return { ok: true, records: request.validateOnly ? [] : records, response };
}

/** Adds the resource to `seen`. */
function repetition(
  { type, name, operations }: AlterRequestResource,
  seen: Set<string>,
): ItemResult | undefined {
  if (seen.size === seen.add(`${type}:${name}`).size) {
    return failure("INVALID_REQUEST", "the request names this resource more than once");
  }
  const keys = new Set<string>();
  const repeated = operations.find(({ key }) => keys.size === keys.add(key).size);
  return repeated && failure("INVALID_REQUEST", `${repeated.key} is changed more than once`);
}

function alterTopic(
  image: MetadataImage,
  { isRetentionDefined, name, operations }: AlterRequestResource,
  { nowMs, policy: nodePolicy }: CommandContext,
): MetadataRecord[] | ItemResult {
  const topic = image.topicsByName.get(name);
  if (topic === undefined) {
    return failure("UNKNOWN_TOPIC_OR_PARTITION", `no topic ${name}`);
  }
  const fixed = topic.isInternal
    ? operations.find(({ key }) => !internalTopicKeys.has(key))
    : undefined;
  if (fixed !== undefined) {
    return failure("POLICY_VIOLATION", `${name} is an internal topic: its ${fixed.key} stays`);
  }
  const policy = policyFor(image, nodePolicy, topic);
  const before = topicConfig(image, name);
  const changed = changedConfig(before, operations, policy.topicDefaults);
  if (!(changed instanceof Map)) {
    return changed;
  }
  const after = withKeptHistories(
    before,
    before.has(MIN_INSYNC_KEY) ? withMinInsync(changed, topic.partitions, policy) : changed,
    policy.topicDefaults,
  );
  const setsRetention = operations.some(({ key }) => key === RETENTION_KEY);
  const flags =
    isRetentionDefined && after.has(RETENTION_KEY)
      ? [flagDefinedRetention(topic.topicId, Number(after.get(RETENTION_KEY)))]
      : forgetDefinedRetention(image, topic.topicId);
  const affectsElections =
    before.get(MIN_INSYNC_KEY) !== after.get(MIN_INSYNC_KEY) || allowsUnclean(after);
  const limit = after.get(BATCH_LIMIT_KEY);
  const isCopy = mirroredTopics(image).get(topic.topicId)?.phase === "copying";
  return (
    changeProblem(before, after, policy) ??
    (isCopy || limit === before.get(BATCH_LIMIT_KEY) ? undefined : batchLimitProblem(limit)) ??
    holderProblem(image, topic, after) ?? [
      ...keyIndexChanges(image, topic, { after, nowMs }),
      ...configChanges(name, before, after),
      ...flagChangedTopic(image, topic, after),
      ...(setsRetention ? flags : []),
      ...endTiering(image, name, after),
      ...(affectsElections ? eligibilityChanges(image, name, after, policy) : []),
    ]
  );
}

/** Refuses tiering while a broker with one of the topic's replicas lacks the store. */
function holderProblem(
  image: MetadataImage,
  { name, partitions }: TopicImage,
  after: ReadonlyMap<string, string>,
): ItemResult | undefined {
  const holders = new Set(partitions.flatMap(({ replicas }) => replicas));
  const brokers = [...holders].flatMap((nodeId) => image.brokers.get(nodeId) ?? []);
  const wasTiered = needsOf(topicConfig(image, name)).isTiered;
  const problem = wasTiered ? undefined : capabilityProblem(image, brokers, needsOf(after));
  return problem === undefined ? undefined : failure("INVALID_CONFIG", problem);
}
