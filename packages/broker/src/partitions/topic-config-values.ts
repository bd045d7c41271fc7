// A topic's configuration as operators see it: every key with its value, and where that comes from.

import { clusterTopicDefaults, topicConfig } from "@millrace/controller";
import { historySettings, type TopicConfigKeyName, topicConfigKeys } from "@millrace/storage";
import type { Needs } from "../broker-services.js";

export interface ConfigValue {
  readonly key: TopicConfigKeyName;
  readonly value: string;
  /** The topic itself, a cluster setting, this broker's defaults, or Millrace's. */
  readonly source: "topic" | "cluster" | "broker" | "default";
  readonly documentation: string;
}

export function topicConfigValues(
  broker: Needs<"controller" | "config">,
  topic: string,
  own: ReadonlyMap<string, string> = topicConfig(broker.controller.image, topic),
): ConfigValue[] {
  const cluster = clusterTopicDefaults(broker.controller.image, topic);
  const defaults = broker.config.topicDefaults;
  const history = historySettings({ ...defaults, ...cluster }, Object.fromEntries(own));
  return Object.entries(topicConfigKeys).map(([name, definition]) => {
    const key = name as TopicConfigKeyName;
    const { documentation } = definition;
    const levels = [
      [own.has(key) ? "topic" : "default", history[key]],
      ["topic", own.get(key)],
      ["cluster", cluster[key]],
      ["broker", defaults[key]],
    ] as const;
    const [source = "default", value = definition.default] =
      levels.find(([, given]) => given !== undefined) ?? [];
    return { key, value, source, documentation };
  });
}
