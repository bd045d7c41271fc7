// Configuration keys as Kafka's tools expect them: with Kafka's types, sources and synonyms.

import {
  type ClusterSettingName,
  CONSUMER_OFFSETS_TOPIC,
  clusterSettingKeys,
  clusterTopicDefaults,
  givenSetting,
  groupConfig,
  groupConfigKeys,
  isKafkaGroupKey,
  topicConfig,
} from "@millrace/controller";
import { topicConfigKeys } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import { type BrokerConfigKey, brokerConfigKeys, configText } from "../../config/broker-config.js";
import { settingNames, settingValues } from "../../config/setting-values.js";
import { topicDefaultKeys } from "../../config/topic-default-keys.js";
import { topicConfigValues } from "../../partitions/topic-config-values.js";
import { clusterResource, groupResource, topicResource } from "../../requests/authorization.js";
import type { Resource } from "../../security/access.js";
import { LOG_DIRECTORY } from "../cluster/log-directories.js";
import { brokerAddresses } from "../translation/addresses.js";
import type { KafkaCall } from "../translation/handler.js";
import { ROOT_LOGGER, toKafkaLevel } from "./loggers.js";

type Services = Needs<"advertisedUrl" | "config" | "controller" | "logins" | "nodeId" | "runtime">;

/** Kafka's `ConfigResource.Type`. */
export const resourceTypes = {
  topic: 2,
  broker: 4,
  brokerLogger: 8,
  clientMetrics: 16,
  group: 32,
} as const;

/** Returns the resource whose ACLs cover a configuration. */
export const configResource = (entry: {
  readonly resourceType: number;
  readonly resourceName: string;
}): Resource =>
  entry.resourceType === resourceTypes.topic
    ? topicResource(entry.resourceName)
    : entry.resourceType === resourceTypes.group
      ? groupResource(entry.resourceName)
      : clusterResource;

/** Kafka's `ConfigSource`. Its clients fail on a number that they do not know. */
const sources = {
  topic: 1,
  node: 2,
  cluster: 3,
  broker: 4,
  default: 5,
  logger: 6,
  group: 8,
} as const;
/** Kafka's `ConfigType`. */
const types = { boolean: 1, string: 2, int: 3, short: 4, long: 5, double: 6, list: 7 } as const;
const INT32_MAX = 2 ** 31 - 1;

interface Synonym {
  readonly name: string;
  readonly value: string;
  readonly source: number;
}

export interface ConfigEntry {
  readonly name: string;
  readonly value: string;
  readonly readOnly: boolean;
  readonly configSource: number;
  readonly isSensitive: boolean;
  readonly configType: number;
  /** The places that set the value, from the one that counts to the default. */
  readonly synonyms: readonly Synonym[];
  readonly documentation: string;
}

const LARGEST = String(Number.MAX_SAFE_INTEGER);

/**
 * "Never" is the largest number there is, which is another one for Kafka. Tools compare the texts.
 */
const synonym = (name: string, value: string, source: number): Synonym => ({
  name,
  value: value === LARGEST ? "9223372036854775807" : value,
  source,
});

/** The first synonym gives the entry its value and source. */
function entryOf(
  fields: Pick<ConfigEntry, "configType" | "documentation" | "name" | "readOnly">,
  synonyms: readonly Synonym[],
): ConfigEntry {
  const { source = sources.default, value = "" } = synonyms[0] ?? {};
  return { ...fields, value, configSource: source, isSensitive: false, synonyms };
}

function keyType(name: string, key: { readonly type: string; readonly max?: number }): number {
  if (name.endsWith("cleanup.policy") || name.endsWith(".throttled.replicas")) {
    return types.list;
  }
  if (key.type === "integer") {
    return (key.max ?? Number.POSITIVE_INFINITY) <= INT32_MAX ? types.int : types.long;
  }
  return { boolean: types.boolean, number: types.double }[key.type] ?? types.string;
}

const brokerKeyOf: ReadonlyMap<string, string> = new Map(
  Object.entries(topicDefaultKeys).map(([brokerKey, topicKey]) => [topicKey, brokerKey]),
);

/** Returns the broker's setting of a key, if it has one, and the default. */
function brokerSynonyms(name: string, given: string | undefined, standard: string): Synonym[] {
  const own = given === undefined ? [] : [synonym(name, given, sources.broker)];
  return [...own, synonym(name, standard, sources.default)];
}

/** `planned`: the own entries of a topic that does not exist yet. */
export const topicConfigEntries = (
  broker: Services,
  topic: string,
  planned?: ReadonlyMap<string, string>,
): ConfigEntry[] => {
  const cluster = clusterTopicDefaults(broker.controller.image, topic);
  const entries = new Map([...topicConfig(broker.controller.image, topic), ...(planned ?? [])]);
  return topicConfigValues(broker, topic, entries).map(({ documentation, key, source, value }) => {
    const own = source === "topic" ? value : undefined;
    const isLifted = source === "default" && value !== topicConfigKeys[key].default;
    const brokerKey = brokerKeyOf.get(key) ?? key;
    const configType = keyType(key, topicConfigKeys[key]);
    return entryOf({ name: key, readOnly: false, configType, documentation }, [
      ...(own === undefined ? [] : [synonym(key, own, sources.topic)]),
      ...(isLifted ? [synonym(key, value, sources.default)] : []),
      ...(cluster[key] === undefined ? [] : [synonym(brokerKey, cluster[key], sources.cluster)]),
      ...brokerSynonyms(brokerKey, broker.config.topicDefaults[key], topicConfigKeys[key].default),
    ]);
  });
};

function settingEntry(broker: Services, name: ClusterSettingName, nodeId?: number): ConfigEntry {
  const key = clusterSettingKeys[name];
  return entryOf(
    {
      name,
      readOnly: nodeId !== undefined && key.isPerBroker !== true,
      configType: keyType(name, key),
      documentation: key.documentation,
    },
    settingValues(broker, name, nodeId).map(({ source, value }) =>
      synonym(name, value, sources[source]),
    ),
  );
}

/** Returns the settings that were set for all brokers. */
export const clusterConfigEntries = (broker: Services): ConfigEntry[] =>
  settingNames
    .map((name) => settingEntry(broker, name))
    .filter(({ configSource }) => configSource === sources.cluster);

export function loggerEntries(broker: Services): ConfigEntry[] {
  const entry = settingEntry(broker, "log.level", broker.nodeId);
  const value = toKafkaLevel(entry.value);
  return [{ ...entry, name: ROOT_LOGGER, value, configSource: sources.logger, synonyms: [] }];
}

function brokerKeyType({ max, words }: BrokerConfigKey): number {
  if (words !== undefined) {
    return words.includes("true") ? types.boolean : types.string;
  }
  return max <= INT32_MAX ? types.int : types.long;
}

/** Returns an entry that cannot be set under this name, and follows from how the broker runs. */
const derived = (
  name: string,
  configType: number,
  value: string | number,
  source: number = sources.default,
): ConfigEntry =>
  entryOf({ name, readOnly: true, configType, documentation: "Derived by the broker." }, [
    synonym(name, String(value), source),
  ]);

const HOUR_MS = 3_600_000;
const REPLICAS_USUAL = 3;

/** Returns the keys of Kafka that programs read to size their topics or to identify a broker. */
function derivedEntries(broker: Services, call: KafkaCall): ConfigEntry[] {
  const { config, controller, nodeId } = broker;
  const brokerCount = controller.image.brokers.size;
  const automatic = brokerCount >= REPLICAS_USUAL ? REPLICAS_USUAL : 1;
  const internal =
    controller.image.topicsByName.get(CONSUMER_OFFSETS_TOPIC)?.partitions[0]?.replicas.length ??
    automatic;
  const retentionMs = Number(settingValues(broker, "log.retention.ms")[0].value);
  const retentionHours = Math.min(INT32_MAX, Math.ceil(retentionMs / HOUR_MS));
  const { host = "", port } =
    brokerAddresses(broker, call).find((one) => one.nodeId === nodeId) ?? {};
  const transport = call.caller.security === undefined ? "PLAINTEXT" : "SSL";
  const protocol = broker.logins.isRequired ? `SASL_${transport}` : transport;
  const listener = `${protocol}://${host.includes(":") ? `[${host}]` : host}:${port}`;
  return [
    derived("broker.id", types.int, nodeId),
    derived("node.id", types.int, nodeId, sources.broker),
    derived("log.dirs", types.list, LOG_DIRECTORY, sources.broker),
    derived("listeners", types.list, listener, sources.broker),
    derived("advertised.listeners", types.list, listener, sources.broker),
    derived("log.retention.hours", types.int, retentionMs < 0 ? -1 : retentionHours),
    derived("delete.topic.enable", types.boolean, "true"),
    derived("offsets.topic.replication.factor", types.short, internal),
    derived("transaction.state.log.replication.factor", types.short, internal),
    ...(config["default.replication.factor"] === -1 &&
    givenSetting(controller.image, "default.replication.factor") === undefined
      ? [derived("default.replication.factor", types.int, automatic)]
      : []),
  ];
}

export function brokerConfigEntries(broker: Services, call: KafkaCall): ConfigEntry[] {
  const given = broker.config.entries;
  const entries = [
    ...Object.entries<BrokerConfigKey>(brokerConfigKeys).map(([name, key]) =>
      entryOf(
        { name, readOnly: true, configType: brokerKeyType(key), documentation: key.documentation },
        brokerSynonyms(name, given[name], configText(key, key.default)),
      ),
    ),
    ...settingNames.map((name) => settingEntry(broker, name, broker.nodeId)),
    ...derivedEntries(broker, call),
  ];
  // A later entry replaces the one of the same name.
  return [...new Map(entries.map((entry) => [entry.name, entry])).values()];
}

const givenValue = (
  { config, controller }: Services,
  name: ClusterSettingName,
): string | undefined => givenSetting(controller.image, name) ?? config.entries[name];

/** Every group has these settings of the broker. */
const fixedGroupEntries = (broker: Services): ConfigEntry[] =>
  (["consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"] as const).map((name) => {
    const brokerKey = `group.${name}` as const;
    const { default: standard, documentation } = brokerConfigKeys[brokerKey];
    return entryOf(
      { name, readOnly: true, configType: types.int, documentation },
      brokerSynonyms(brokerKey, givenValue(broker, brokerKey), String(standard)),
    );
  });

/** The broker keys that hold the defaults of share groups. */
const shareDefaultKeys = {
  "share.delivery.count.limit": "group.share.delivery.count.limit",
  "share.heartbeat.interval.ms": "group.consumer.heartbeat.interval.ms",
  "share.partition.max.record.locks": "group.share.partition.max.record.locks",
  "share.record.lock.duration.ms": "group.share.record.lock.duration.ms",
  "share.session.timeout.ms": "group.consumer.session.timeout.ms",
} as const;

export function groupConfigEntries(broker: Services, groupId: string): ConfigEntry[] {
  const own = groupConfig(broker.controller.image, groupId);
  const inherited = (name: string): Synonym[] => {
    if (!isKafkaGroupKey(name)) {
      return [];
    }
    if (name === "share.auto.offset.reset" || name === "share.isolation.level") {
      const standard = name === "share.isolation.level" ? "read_uncommitted" : "latest";
      return [synonym(name, standard, sources.default)];
    }
    const key = shareDefaultKeys[name];
    return brokerSynonyms(key, givenValue(broker, key), String(brokerConfigKeys[key].default));
  };
  // The keys that Kafka lacks inherit nothing, and appear once they are set.
  const keys = [...groupConfigKeys].filter(([name]) => own?.has(name) || isKafkaGroupKey(name));
  const shareEntries = keys.map(([name, { documentation, isNumber }]) => {
    const value = own?.get(name);
    return entryOf(
      { name, readOnly: false, configType: isNumber ? types.int : types.string, documentation },
      [...(value === undefined ? [] : [synonym(name, value, sources.group)]), ...inherited(name)],
    );
  });
  return [...fixedGroupEntries(broker), ...shareEntries];
}

/** Identifies a resource within a request. */
export const configKey = (resource: {
  readonly resourceType: number;
  readonly resourceName: string;
}): string => `${resource.resourceType} ${resource.resourceName}`;
