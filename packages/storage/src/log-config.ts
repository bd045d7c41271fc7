// A log's configuration, and the one parser that makes it from a topic's entries. Does not know
// where the entries come from.

import { MillraceError } from "@millrace/protocol";
import {
  isTopicConfigKey,
  type ListKey,
  type TopicConfigKeyName,
  topicConfigKeys,
  UNLIMITED,
} from "./topic-config-keys.js";
import { listItems, type ParsedValue, parseValue } from "./topic-config-value.js";

/** `compact,delete` is also written the other way round. */
export type CleanupPolicy = "delete" | "compact" | "compact,delete";

/**
 * The configuration of a log; one per topic. Times in milliseconds, sizes in bytes, -1: no limit.
 */
export interface LogConfig {
  readonly segmentBytes: number;
  readonly segmentMs: number;
  /** A size below `segmentBytes` that ends a segment, and refuses no batch. Default: none. */
  readonly rollBytes?: number;
  /** A span of timestamps below `segmentMs` that ends a segment. Default: none. */
  readonly rollMs?: number;
  readonly segmentIndexBytes: number;
  readonly indexIntervalBytes: number;
  readonly retentionMs: number;
  readonly retentionBytes: number;
  /** The retention of uploaded segments on disk. Default: the topic is not tiered. */
  readonly localRetention?: Pick<LogConfig, "retentionMs" | "retentionBytes">;
  readonly maxMessageBytes: number;
  /** The bound of a compressed batch's records. Default: none of its own. */
  readonly maxDecompressedBytes?: number;
  /** Keys must carry the id of a registered schema. Default false. */
  readonly checksKeySchema?: boolean;
  /** Values must carry the id of a registered schema. Default false. */
  readonly checksValueSchema?: boolean;
  /** How long a record id is remembered. Default: the topic has had no record id. */
  readonly deduplicationWindowMs?: number;
  /** Records are indexed by their keys. Default false. */
  readonly hasKeyIndex?: boolean;
  readonly cleanupPolicy: CleanupPolicy;
  readonly deleteRetentionMs: number;
  readonly minCompactionLagMs: number;
  readonly maxCompactionLagMs: number;
  readonly minCleanableDirtyRatio: number;
  readonly messageTimestampType: "CreateTime" | "LogAppendTime";
  readonly messageTimestampBeforeMaxMs: number;
  readonly messageTimestampAfterMaxMs: number;
  readonly minInsyncReplicas: number;
  readonly uncleanLeaderElectionEnable: boolean;
  readonly compressionType: "producer";
  readonly fileDeleteDelayMs: number;
  /** `sync`: an append counts as flushed when `fdatasync` covered it. `os`: when it was written. */
  readonly flush: "sync" | "os";
  /** With `flush=os`: sync in the background at most this long after a write. */
  readonly flushMs: number;
  /**
   * With `flush=os`: sync in the background when this many records are unsynced. At least 2 then: 1
   * is `sync`.
   */
  readonly flushMessages: number;
  /**
   * Its appends do not wait for other logs' turns to write and sync. Default false; no key of a
   * topic sets it.
   */
  readonly isUrgent?: boolean;
}

/** One entry of the time index. */
const INDEX_BYTES_MIN = 12;
/** As `local.retention.*`: the value of `retention.*`. */
export const AS_RETENTION = -2;

/** The table offers the usual policies as choices; Kafka takes any list of the two words. */
const cleanupPolicies: ListKey = {
  ...topicConfigKeys["cleanup.policy"],
  type: "list",
  pattern: /^(compact|delete)$/,
  expected: "one of delete, compact, compact,delete, delete,compact",
};

function parseEntry(name: TopicConfigKeyName, text: string): ParsedValue {
  return parseValue(name === "cleanup.policy" ? cleanupPolicies : topicConfigKeys[name], text);
}

/**
 * Why `value` is not acceptable for `name`, or undefined. Checks one entry by itself; relations
 * between entries are `parseLogConfig`'s.
 */
export function topicConfigProblem(name: string, value: string): string | undefined {
  if (!isTopicConfigKey(name)) {
    return `unknown topic configuration key "${name}"`;
  }
  const parsed = parseEntry(name, value);
  return "value" in parsed ? undefined : `${name} must be ${parsed.expected}, not "${value}"`;
}

/** Returns the spelling in which a value is stored and shown. An invalid value stays as it is. */
export function canonicalTopicConfigValue(name: string, value: string): string {
  const parsed = isTopicConfigKey(name) ? parseEntry(name, value) : { value };
  return "value" in parsed ? parsed.value : value;
}

/** Whether old records of a key go: producers must give every record one. */
export function isCompacted(config: Pick<LogConfig, "cleanupPolicy">): boolean {
  return config.cleanupPolicy !== "delete";
}

/** The time by which the timestamp of a batch with record ids may lie before its append. */
export const deduplicationSlackMs = (windowMs: number): number => Math.min(1_000, windowMs / 100);

/** How long a record stays uncompacted. A record's id is known only as long as the record is. */
export function compactionLagMs(config: LogConfig): number {
  const { deduplicationWindowMs: windowMs = 0, minCompactionLagMs } = config;
  return Math.max(minCompactionLagMs, windowMs + deduplicationSlackMs(windowMs));
}

function cleanupPolicy(value: string): CleanupPolicy {
  if (value.includes(",")) {
    return "compact,delete";
  }
  return value === "compact" ? "compact" : "delete";
}

/**
 * A full configuration: the given entries over the defaults.
 * @throws MillraceError `INVALID_CONFIG`: unknown key, wrong type, out of range, or not supported.
 */
export function parseLogConfig(entries: Readonly<Record<string, string>> = {}): LogConfig {
  for (const [name, value] of Object.entries(entries)) {
    const problem = topicConfigProblem(name, value);
    if (problem !== undefined) {
      throw new MillraceError("INVALID_CONFIG", problem, { details: { key: name } });
    }
  }
  const text = (name: TopicConfigKeyName): string =>
    canonicalTopicConfigValue(name, entries[name] ?? topicConfigKeys[name].default);
  const number = (name: TopicConfigKeyName): number => Math.min(Number(text(name)), UNLIMITED);
  if (number("min.compaction.lag.ms") > number("max.compaction.lag.ms")) {
    const problem = "min.compaction.lag.ms must not be larger than max.compaction.lag.ms";
    throw new MillraceError("INVALID_CONFIG", problem, {
      details: { key: "min.compaction.lag.ms" },
    });
  }
  const keepsAll = listItems(text("cleanup.policy")).length === 0;
  const retentionMs = keepsAll ? -1 : number("retention.ms");
  const retentionBytes = keepsAll ? -1 : Math.max(-1, number("retention.bytes"));
  const local = (name: TopicConfigKeyName, total: number): number =>
    number(name) === AS_RETENTION ? total : number(name);
  const localRetention = {
    retentionMs: local("local.retention.ms", retentionMs),
    retentionBytes: local("local.retention.bytes", retentionBytes),
  };
  return Object.freeze({
    segmentBytes: number("segment.bytes"),
    segmentMs: number("segment.ms"),
    segmentIndexBytes: Math.max(INDEX_BYTES_MIN, number("segment.index.bytes")),
    indexIntervalBytes: number("index.interval.bytes"),
    retentionMs,
    retentionBytes,
    ...(text("remote.storage.enable") === "true" && { localRetention }),
    maxMessageBytes: number("max.message.bytes"),
    maxDecompressedBytes: number("max.decompressed.message.bytes"),
    ...(text("confluent.key.schema.validation") === "true" && { checksKeySchema: true }),
    ...(text("confluent.value.schema.validation") === "true" && { checksValueSchema: true }),
    ...(text("key.index") === "true" && { hasKeyIndex: true }),
    ...("deduplication.window.ms" in entries && {
      deduplicationWindowMs: number("deduplication.window.ms"),
    }),
    cleanupPolicy: cleanupPolicy(text("cleanup.policy")),
    deleteRetentionMs: number("delete.retention.ms"),
    minCompactionLagMs: number("min.compaction.lag.ms"),
    maxCompactionLagMs: number("max.compaction.lag.ms"),
    minCleanableDirtyRatio: number("min.cleanable.dirty.ratio"),
    messageTimestampType:
      text("message.timestamp.type") === "LogAppendTime" ? "LogAppendTime" : "CreateTime",
    messageTimestampBeforeMaxMs: number("message.timestamp.before.max.ms"),
    messageTimestampAfterMaxMs: number("message.timestamp.after.max.ms"),
    minInsyncReplicas: number("min.insync.replicas"),
    uncleanLeaderElectionEnable: text("unclean.leader.election.enable") === "true",
    compressionType: "producer",
    fileDeleteDelayMs: number("file.delete.delay.ms"),
    // A Kafka user who asks for a sync after each record expects it before the acknowledgement.
    flush: text("flush") === "os" && number("flush.messages") > 1 ? "os" : "sync",
    flushMs: number("flush.ms"),
    flushMessages: number("flush.messages"),
  });
}
