// The records of a topic with `key.index` are the state of its keys, so it inherits no limit of age.

import { AS_RETENTION, canonicalTopicConfigValue } from "./log-config.js";
import { topicConfigKeys } from "./topic-config-keys.js";
import { listItems } from "./topic-config-value.js";

type Entries = Readonly<Record<string, string>>;

/**
 * Returns the values by which a topic keeps its histories. They go over its defaults and its own
 * entries. It has none if it chooses to expire, by its own `retention.ms` or by `compact,delete`.
 */
export function historySettings(defaults: Entries, own: Entries): Entries {
  if (!("key.index" in own) || "retention.ms" in own) {
    return {};
  }
  const setting = (key: keyof typeof topicConfigKeys): string =>
    canonicalTopicConfigValue(key, own[key] ?? defaults[key] ?? topicConfigKeys[key].default);
  const policies = listItems(setting("cleanup.policy"));
  if (
    setting("key.index") !== "true" ||
    (policies.includes("compact") && policies.includes("delete"))
  ) {
    return {};
  }
  // Otherwise a tiered topic would never leave the disk.
  const evicts =
    policies.includes("delete") &&
    setting("remote.storage.enable") === "true" &&
    Number(setting("local.retention.ms")) === AS_RETENTION;
  return { "retention.ms": "-1", ...(evicts && { "local.retention.ms": setting("retention.ms") }) };
}

/** Returns the entries that are in force for a topic. */
export const entriesInForce = (defaults: Entries, own: Entries): Record<string, string> => ({
  ...defaults,
  ...own,
  ...historySettings(defaults, own),
});
