// The catalogue of the settings that change while the cluster runs, and their values in the
// metadata. A value for one broker overrides the cluster's, which overrides the broker's start-up
// configuration.

import type { NodeId } from "@millrace/protocol";
import { type TopicConfigKey, topicConfigKeys } from "@millrace/storage";
import { type MetadataImage, SETTINGS_RESOURCE, storedSettings } from "./metadata-image.js";
import type { MetadataRecord } from "./metadata-record.js";
import { plainText, storedTable } from "./stored-table.js";
import { topicDefaultKeys, topicDefaultMeaning } from "./topic-default-keys.js";

export type ClusterSettingKey = TopicConfigKey & {
  /** A single broker may have a value of its own. */
  readonly isPerBroker?: true;
};

type TopicDefaults = Readonly<Record<string, string>>;

const MIB = 1024 * 1024;

const topicDefaultSettings = Object.fromEntries(
  Object.entries(topicDefaultKeys).map(([name, key]): [string, ClusterSettingKey] => [
    name,
    { ...topicConfigKeys[key], documentation: topicDefaultMeaning(key) },
  ]),
) as Record<keyof typeof topicDefaultKeys, ClusterSettingKey>;

const moveRate = (documentation: string): ClusterSettingKey => ({
  type: "integer",
  default: String(50 * MIB),
  min: 1,
  max: Number.MAX_SAFE_INTEGER,
  unit: "bytes/s",
  example: String(200 * MIB),
  isPerBroker: true,
  documentation,
});

const catalogue = {
  ...topicDefaultSettings,
  "num.partitions": {
    type: "integer",
    default: "1",
    min: 1,
    max: 10_000,
    example: "3",
    documentation: "Partitions of a topic that is created without saying how many.",
  },
  "default.replication.factor": {
    type: "integer",
    default: "-1",
    min: 1,
    max: 1000,
    example: "2",
    documentation: "Replicas of a topic that is created without saying how many.",
  },
  "log.level": {
    type: "choice",
    choices: ["trace", "debug", "info", "warn", "error", "fatal", "silent"],
    default: "info",
    example: "debug",
    isPerBroker: true,
    documentation: "The lowest level that the broker logs. It overrides --log-level.",
  },
  "replica.move.bytes.per.second": moveRate(
    "The most bytes per second that a broker sends for moving replicas, and the most that it receives. In-sync replicas have no limit.",
  ),
  "leader.replication.throttled.rate": moveRate(
    "Overrides replica.move.bytes.per.second for the bytes that a broker sends.",
  ),
  "follower.replication.throttled.rate": moveRate(
    "Overrides replica.move.bytes.per.second for the bytes that a broker receives.",
  ),
  "balancer.enable": {
    type: "choice",
    choices: ["auto", "true", "false"],
    default: "auto",
    example: "true",
    documentation:
      "Whether the cluster balances and repairs itself. auto: yes, unless a release without the balancer founded it.",
  },
  "balancer.settle.ms": {
    type: "integer",
    default: "60000",
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    unit: "ms",
    example: "300000",
    documentation: "How long every broker must have run before the balancer evens them out.",
  },
  "balancer.repair.after.ms": {
    type: "integer",
    default: "900000",
    min: 1000,
    max: Number.MAX_SAFE_INTEGER,
    unit: "ms",
    example: "3600000",
    documentation: "How long a broker must be down before other brokers rebuild its replicas.",
  },
  "balancer.moves.per.broker": {
    type: "integer",
    default: "2",
    min: 1,
    max: 1000,
    example: "8",
    documentation:
      "The moves that one broker sends or receives at a time. Repairs and full disks get twice as many.",
  },
  "balancer.disk.max.percent": {
    type: "integer",
    default: "85",
    min: 20,
    max: 100,
    example: "90",
    documentation:
      "A disk above this use sheds replicas. A disk receives replicas up to 10 points below it.",
  },
  "balancer.disk.gap.bytes": {
    type: "integer",
    default: String(10 * 1024 * MIB),
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    unit: "bytes",
    example: String(1024 * MIB),
    documentation:
      "Two brokers exchange replicas if the sizes of their logs differ by more than this, and by a fifth of the mean.",
  },
} satisfies Record<string, ClusterSettingKey>;

export type ClusterSettingName = keyof typeof catalogue;

export const clusterSettingKeys: Readonly<Record<ClusterSettingName, ClusterSettingKey>> =
  catalogue;

export const isClusterSetting = (name: string): name is ClusterSettingName =>
  Object.hasOwn(catalogue, name);

/** Returns the value that was set for the broker or for the cluster. */
export const givenSetting = (
  image: MetadataImage,
  name: ClusterSettingName,
  nodeId?: NodeId,
): string | undefined => storedSettings(image, nodeId).get(name) ?? storedSettings(image).get(name);

/** Returns the value in force of a setting that no start-up configuration has. */
export const clusterSetting = (
  image: MetadataImage,
  name: ClusterSettingName,
  nodeId?: NodeId,
): string => givenSetting(image, name, nodeId) ?? catalogue[name].default;

/** Returns the topic defaults among the settings, by topic key. */
export function topicDefaultsOf(settings: Iterable<readonly [string, string]>): TopicDefaults {
  const defaults: Record<string, string> = {};
  for (const [name, value] of settings) {
    if (Object.hasOwn(topicDefaultKeys, name)) {
      defaults[topicDefaultKeys[name as keyof typeof topicDefaultKeys]] = value;
    }
  }
  return defaults;
}

/** Returns the cluster's defaults for a topic. Internal topics take none: brokers rely on them. */
export const clusterTopicDefaults = (image: MetadataImage, topic: string): TopicDefaults =>
  image.topicsByName.get(topic)?.isInternal === true ? {} : topicDefaultsOf(storedSettings(image));

export const clusterSettings = storedTable({
  resource: SETTINGS_RESOURCE,
  rows: plainText,
  needs: "clusterSettings",
  subject: "a cluster setting",
  isRestored: true,
  needsMore: (key) => ({ needs: "clusterSettings", subject: `the cluster setting ${key}` }),
});

/** A `value` of null removes the setting. */
export const settingRecord = (
  key: string,
  value: string | null,
  nodeId?: NodeId,
): MetadataRecord =>
  nodeId === undefined
    ? clusterSettings.record(key, value)
    : {
        kind: "config",
        body: { resourceType: "broker", resourceName: String(nodeId), key, value },
      };

export const isSettingRecord = (record: MetadataRecord): boolean =>
  clusterSettings.owns(record) ||
  (record.kind === "config" && record.body.resourceType === "broker");

export const isTopicDefaultRecord = (record: MetadataRecord): boolean =>
  record.kind === "config" &&
  isSettingRecord(record) &&
  Object.hasOwn(topicDefaultKeys, record.body.key);
