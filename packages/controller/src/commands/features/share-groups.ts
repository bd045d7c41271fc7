// The configurations of share groups.

import type { NodeId } from "@millrace/protocol";
import { GROUP_ID_LENGTH_MAX, PAUSED_KEYS_MAX } from "@millrace/protocol";
import {
  configuredGroups,
  groupConfig,
  groupConfigKeys,
  groupConfigs,
  limitedTopicOf,
  partitionNeedOf,
  queueSettingOf,
} from "../../image/group-config.js";
import type { MetadataImage } from "../../image/metadata-image.js";
import {
  changePausedKeys,
  PAUSED_TEXT_MAX,
  type PausedKeysChange,
} from "../../image/paused-keys.js";
import { queueSettings } from "../../image/queue-settings.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  refusal,
} from "../command.js";

/** Every node keeps all configurations in memory. */
const RESOURCES_MAX = 200_000;
/** So many fit into any memory, so that an operator can still pause a queue. */
const RESOURCES_ALWAYS = 5_000;

export interface AlterGroupConfigRequest {
  readonly groupId: string;
  /** A null value deletes the entry. */
  readonly changes: readonly { readonly key: string; readonly value: string | null }[];
  /** The controller changes the list, so that concurrent calls lose no key. */
  readonly pausedKeys?: PausedKeysChange | undefined;
  readonly validateOnly: boolean;
}

/** Applies all changes, or none. */
export function alterGroupConfig(
  image: MetadataImage,
  { changes: given, groupId, pausedKeys, validateOnly }: AlterGroupConfigRequest,
  { doubts }: Pick<CommandContext, "doubts"> = {},
): CommandOutcome<Record<string, never>> {
  if (groupId === "" || groupId.length > GROUP_ID_LENGTH_MAX) {
    return refusal("INVALID_REQUEST", `a group id has 1 to ${GROUP_ID_LENGTH_MAX} characters`);
  }
  const before = groupConfig(image, groupId);
  const paused = pausedKeysEntry(before, pausedKeys);
  if (paused === undefined) {
    const message = `queue ${groupId} can pause up to ${PAUSED_KEYS_MAX} keys that are not empty, with ${PAUSED_TEXT_MAX} characters together; resume some first`;
    return refusal("INVALID_CONFIG", message);
  }
  const changes = [...given, ...paused];
  const isNew = before === undefined && changes.some(({ value }) => value !== null);
  const shortage = isNew ? roomProblem(image, doubts) : undefined;
  if (shortage !== undefined) {
    return refusal("POLICY_VIOLATION", shortage);
  }
  for (const { key, value } of given) {
    const invalid = value === null ? undefined : entryProblem(key, value);
    if (invalid !== undefined) {
      return refusal("INVALID_CONFIG", invalid);
    }
  }
  const records = changes
    .filter(({ key, value }) => value !== (before?.get(key) ?? null))
    .map(({ key, value }) => groupConfigs.of(groupId).record(key, value));
  const problem = limitProblem(image, groupId, changes);
  return problem === undefined
    ? { ok: true, records: validateOnly ? [] : records, response: {} }
    : refusal("INVALID_CONFIG", problem);
}

function entryProblem(key: string, value: string): string | undefined {
  const known = groupConfigKeys.get(key);
  if (known === undefined) {
    return `unknown group configuration ${key}; there are ${[...groupConfigKeys.keys()].join(", ")}`;
  }
  return known.accepts(value) ? undefined : `${key}: expected ${known.expected}, not "${value}"`;
}

/** Returns the changed entry of the paused keys, if there is one; undefined for a refused change. */
function pausedKeysEntry(
  config: ReadonlyMap<string, string> | undefined,
  change: PausedKeysChange | undefined,
): { key: string; value: string }[] | undefined {
  const { key, off } = queueSettings.pausedKeys;
  const before = config?.get(key) ?? off;
  const value = change === undefined ? before : changePausedKeys(before, change);
  if (value === undefined) {
    return undefined;
  }
  return value === before ? [] : [{ key, value }];
}

/** Returns why no further group can get settings. */
function roomProblem(image: MetadataImage, doubts: CommandContext["doubts"]): string | undefined {
  if (image.configs.size >= RESOURCES_MAX) {
    return "too many groups have configurations; delete some entries";
  }
  const isFull = (nodeId: NodeId): boolean => doubts?.roomOf?.(nodeId)?.isMemoryFull === true;
  const full = [...image.brokers.keys()].find(isFull);
  return full === undefined || image.configs.size < RESOURCES_ALWAYS
    ? undefined
    : `the memory of broker ${full} is nearly full, so no further group gets settings: give it more memory, or delete unused queues`;
}

/** Only the leader of a single partition sees all running jobs. A limit can always be removed. */
function limitProblem(
  image: MetadataImage,
  groupId: string,
  changes: AlterGroupConfigRequest["changes"],
): string | undefined {
  const needs = changes.flatMap(({ key, value }) => {
    const { off, onePartition } = queueSettingOf(key) ?? {};
    return onePartition && value !== null && value !== off ? onePartition : [];
  });
  const first = needs.find((it) => it === queueSettings.prioritized.onePartition) ?? needs[0];
  if (first === undefined) {
    return undefined;
  }
  const after = new Map(groupConfig(image, groupId));
  for (const { key, value } of changes) {
    if (value === null) {
      after.delete(key);
    } else {
      after.set(key, value);
    }
  }
  const topic = limitedTopicOf(groupId, after);
  const count = topic === undefined ? 0 : (image.topicsByName.get(topic)?.partitions.length ?? 0);
  return count > 1
    ? `${first.need} a queue of one partition, but topic ${topic} has ${count}; ${first.remedy}`
    : undefined;
}

/**
 * Returns a function that says why a queue's limit forbids more partitions for a topic. A mirror may
 * add them anyway, because it copies the end of the limit only afterwards.
 */
export function limitedTopics(
  image: MetadataImage,
  { isMirror }: { readonly isMirror?: boolean | undefined },
): (topic: string) => ItemResult | undefined {
  const groups = new Map(
    Array.from(configuredGroups(image), (id) => [limitedTopicOf(id, groupConfig(image, id)), id]),
  );
  return (topic) => {
    const groupId = groups.get(topic);
    if (groupId === undefined || isMirror === true) {
      return undefined;
    }
    const reason = partitionNeedOf(groupConfig(image, groupId))?.obstacle(groupId);
    return failure(
      "POLICY_VIOLATION",
      `topic ${topic} must keep one partition, because queue ${groupId} ${reason}`,
    );
  };
}
