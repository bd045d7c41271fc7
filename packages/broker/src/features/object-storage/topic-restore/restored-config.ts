import {
  type MetadataImage,
  REPLICATION_KEYS,
  storedSettings,
  topicConfig,
  topicDefaultsOf,
} from "@millrace/controller";
import { historySettings, type TopicConfigKeyName, topicConfigKeys } from "@millrace/storage";
import { type Backup, topicDefaultsIn } from "../backups/backups.js";

/**
 * Returns a restored topic's own settings. The topic keeps its former value of each default that a
 * cluster setting has changed since the backup: a shortened retention would delete its records again.
 */
export function restoredConfig(
  backup: Backup,
  topic: string,
  image: MetadataImage,
): Record<string, string> {
  const before = topicDefaultsOf(storedSettings(backup.image));
  const now = topicDefaultsOf(storedSettings(image));
  const former = topicDefaultsIn(backup, topic);
  const own = Object.fromEntries(topicConfig(backup.image, topic));
  const history = historySettings(former, own);
  const kept = (Object.keys({ ...before, ...now }) as TopicConfigKeyName[])
    .filter(
      (key) => before[key] !== now[key] && !REPLICATION_KEYS.includes(key) && !(key in history),
    )
    .map((key) => [key, former[key] ?? topicConfigKeys[key].default] as const);
  return { ...Object.fromEntries(kept), ...own };
}
