/** Kafka's broker keys that set the default of a topic key. */
export const topicDefaultKeys = {
  "message.max.bytes": "max.message.bytes",
  "log.cleaner.delete.retention.ms": "delete.retention.ms",
  "log.cleaner.max.compaction.lag.ms": "max.compaction.lag.ms",
  "log.cleaner.min.cleanable.ratio": "min.cleanable.dirty.ratio",
  "log.cleaner.min.compaction.lag.ms": "min.compaction.lag.ms",
  "log.cleanup.policy": "cleanup.policy",
  "log.flush": "flush",
  "log.flush.interval.messages": "flush.messages",
  "log.flush.interval.ms": "flush.ms",
  "log.index.interval.bytes": "index.interval.bytes",
  "log.index.size.max.bytes": "segment.index.bytes",
  "log.message.timestamp.after.max.ms": "message.timestamp.after.max.ms",
  "log.message.timestamp.before.max.ms": "message.timestamp.before.max.ms",
  "log.message.timestamp.type": "message.timestamp.type",
  "log.retention.bytes": "retention.bytes",
  "log.retention.ms": "retention.ms",
  "log.roll.ms": "segment.ms",
  "log.segment.bytes": "segment.bytes",
  "log.segment.delete.delay.ms": "file.delete.delay.ms",
  "min.insync.replicas": "min.insync.replicas",
} as const;

export const topicDefaultMeaning = (topicKey: string): string =>
  `Sets ${topicKey} for all topics that do not set it themselves.`;
