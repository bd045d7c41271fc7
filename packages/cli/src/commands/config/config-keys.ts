// Every configuration key of brokers and topics, from the tables that the broker itself goes by.

import {
  type BrokerConfigKey,
  brokerConfigKeys,
  configText,
  isBrokerConfigKey,
  remoteStorageUrlKey,
  topicDefaultKeys,
  topicDefaultMeaning,
} from "@millrace/broker";
import { nearestOf } from "@millrace/client-core";
import { clusterSettingKeys } from "@millrace/controller";
import { type ConfigKeyMeaning, type TopicConfigKey, topicConfigKeys } from "@millrace/storage";
import { configText as readable } from "../../terminal/config-text.js";

export type ConfigScope = "broker" | "cluster" | "topic";

export interface DescribedKey extends ConfigKeyMeaning {
  readonly scope: ConfigScope;
  readonly key: string;
  readonly default: string;
  /** The words that it takes; undefined: it takes a number. */
  readonly choices: readonly string[] | undefined;
}

function choicesOf(definition: TopicConfigKey): readonly string[] | undefined {
  if (definition.type === "boolean") {
    return ["true", "false"];
  }
  return definition.type === "choice" ? definition.choices : undefined;
}

function describeTopicKey([key, definition]: readonly [string, TopicConfigKey]): DescribedKey {
  const { default: standard, documentation, example, unit, unlimited } = definition;
  const choices = choicesOf(definition);
  return {
    scope: "topic",
    key,
    default: standard,
    unit,
    example,
    choices,
    documentation,
    unlimited,
  };
}

function describeBrokerKey([key, definition]: readonly [string, BrokerConfigKey]): DescribedKey {
  const { default: standard, documentation, example, unit, unlimited } = definition;
  const common = { unit, example, choices: definition.words, documentation, unlimited };
  return { scope: "broker", key, default: configText(definition, standard), ...common };
}

export const topicKeys: readonly DescribedKey[] =
  Object.entries<TopicConfigKey>(topicConfigKeys).map(describeTopicKey);

/** A broker's own keys, and those that set the default of a topic key for all its topics. */
export const brokerKeys: readonly DescribedKey[] = [
  ...Object.entries<BrokerConfigKey>(brokerConfigKeys).map(describeBrokerKey),
  {
    scope: "broker",
    ...remoteStorageUrlKey,
    unit: undefined,
    choices: undefined,
    unlimited: undefined,
  },
  ...Object.entries(topicDefaultKeys).flatMap(([key, topicKey]) =>
    topicKeys
      .filter((candidate) => candidate.key === topicKey)
      .map((candidate): DescribedKey => {
        const documentation = topicDefaultMeaning(topicKey);
        return { ...candidate, scope: "broker", key, documentation };
      }),
  ),
];

/** The settings that change while the cluster runs. */
export const clusterKeys: readonly DescribedKey[] = Object.entries(clusterSettingKeys).map(
  (entry) => ({
    ...(brokerKeys.find(({ key }) => key === entry[0]) ?? describeTopicKey(entry)),
    scope: "cluster",
  }),
);

/** The cluster settings that a broker does not take at its start. */
export const clusterOnlyKeys: readonly DescribedKey[] = clusterKeys.filter(
  ({ key }) => !isBrokerConfigKey(key),
);

/** Returns a value with its unit. A newer broker has keys that are not known here. */
export const settingText = (name: string, value: string): string =>
  readable(value, [...brokerKeys, ...clusterKeys].find(({ key }) => key === name) ?? {});

/** The hint for a user who wrote a key that no topic has. Undefined when no key is near. */
export function topicKeyHint(name: string): string | undefined {
  if (Object.hasOwn(topicDefaultKeys, name)) {
    const topicKey = topicDefaultKeys[name as keyof typeof topicDefaultKeys];
    return `${name} is a broker's key, for all its topics. For one topic it is ${topicKey}.`;
  }
  if (isBrokerConfigKey(name)) {
    return `${name} is a broker's key: millrace start --set ${name}=VALUE`;
  }
  const meant = nearestOf(name, Object.keys(topicConfigKeys));
  return meant === undefined ? undefined : `Did you mean ${meant}?`;
}
