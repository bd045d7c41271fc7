// The broker keys with the scope `cluster`: a difference between brokers would change what is stored,
// deleted, accepted or promised. All brokers follow the effective value, so read them at each use.

import { type BrokerConfigKey, number, yesOrNo } from "./broker-key.js";

export const clusterKeys = {
  "num.partitions": number(
    { default: 1, min: 1, max: 10_000, example: 3 },
    "Partitions of a topic that is created without saying how many.",
  ),
  "default.replication.factor": {
    ...number(
      { default: -1, min: -1, max: 1000, example: 2 },
      "Replicas of a topic that is created without saying how many. With three, min.insync.replicas is 2 unless the topic or the broker says otherwise.",
    ),
    unlimited: "3 once the cluster has three brokers, or when --join names three; 1 before",
  },
  "auto.leader.rebalance.enable": yesOrNo(
    "When a broker is back in sync, it gets back the partitions that it leads by preference.",
    true,
  ),
  "auto.create.topics.enable": yesOrNo(
    "Whether a client that speaks Kafka's protocol creates a topic by asking for it. Millrace's own clients never do.",
  ),
  "max.partitions.per.topic": number(
    { default: 10_000, min: 1, max: 1_000_000, example: 100 },
    "The most partitions that one topic may have.",
  ),
  "max.partitions": number(
    { default: 100_000, min: 1, max: 1_000_000, example: 10_000 },
    "The most partitions that all topics together may have.",
  ),
  "group.consumer.session.timeout.ms": number(
    { default: 30_000, min: 1000, unit: "ms", example: 45_000 },
    "A member of a consumer group that is silent for this long loses its partitions, unless it asks for another time.",
  ),
  "group.consumer.min.session.timeout.ms": number(
    { default: 1000, min: 100, unit: "ms", example: 5000 },
    "The shortest session timeout that a member may ask for.",
  ),
  "group.consumer.max.session.timeout.ms": number(
    { default: 1_800_000, min: 1000, unit: "ms", example: 60_000 },
    "The longest session timeout that a member may ask for.",
  ),
  "group.consumer.heartbeat.interval.ms": number(
    { default: 5000, min: 100, unit: "ms", example: 1000 },
    "The heartbeat interval for members of Kafka's consumer protocol (KIP-848). The SDK's members are notified of changes immediately.",
  ),
  "group.initial.rebalance.delay.ms": number(
    { default: 3000, min: 0, unit: "ms", example: 500 },
    "How long an empty group of Kafka's classic protocol waits for more members before it assigns its partitions.",
  ),
  "group.disconnect.grace.ms": number(
    { default: 2000, min: 0, unit: "ms", example: 5000 },
    "A member whose connection broke keeps its partitions, and a worker of a queue its jobs, for this long, so that a short break moves nothing.",
  ),
  "group.consumer.max.size": number(
    { default: 10_000, min: 1, example: 200 },
    "The most members of one consumer group.",
  ),
  "group.share.record.lock.duration.ms": number(
    { default: 30_000, min: 1000, max: 3_600_000, unit: "ms", example: 60_000 },
    "How long a queue's worker holds a record without renewing its lock. The SDK renews locks by itself.",
  ),
  "group.share.delivery.count.limit": number(
    { default: 5, min: 2, max: 1000, example: 10 },
    "After this many deliveries a queue drops a record that a Kafka client releases. The SDK's workers write a dead letter instead.",
  ),
  "group.share.partition.max.record.locks": number(
    { default: 2000, min: 100, max: 3500, example: 3000 },
    "The most records of one partition that the workers of a queue hold at once.",
  ),
  "offset.metadata.max.bytes": number(
    { default: 4096, min: 0, unit: "bytes", example: 256 },
    "The longest text that a consumer may store with a committed offset.",
  ),
  "offsets.retention.minutes": number(
    { default: 10_080, min: 1, example: 43_200 },
    "Minutes after which the offsets of a group without members expire. If you set this key, even to its default, they are deleted after that time. Otherwise they stay until the broker also runs short of memory for groups.",
  ),
  "transaction.max.timeout.ms": number(
    { default: 900_000, min: 1, unit: "ms", example: 60_000 },
    "The longest time for which a client may ask to keep a transaction open. Readers wait behind it.",
  ),
  "transactional.id.expiration.ms": number(
    {
      default: 604_800_000,
      min: 1000,
      unit: "ms",
      example: 86_400_000,
    },
    "A transactional id of a Kafka client is forgotten when it was not used for this long.",
  ),
  "remote.storage.backup.interval.ms": number(
    { default: 300_000, min: 1000, unit: "ms", example: 60_000 },
    "The time between two backups to remote.storage.url. A restore loses the records since the last one.",
  ),
  "remote.storage.backup.retention.ms": {
    ...number(
      { default: 86_400_000, min: 1000, unit: "ms", example: 604_800_000 },
      "How long a backup can be restored. The newest two and the last complete one always stay.",
    ),
    max: Number.MAX_SAFE_INTEGER,
  },
} as const satisfies Readonly<Record<string, BrokerConfigKey>>;
