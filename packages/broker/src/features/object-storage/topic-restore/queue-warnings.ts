// A deleted queue is more than its topic. These warnings name the parts that a restore leaves out.

import type { MetadataImage } from "@millrace/controller";
import {
  groupConfig,
  MAX_RUNNING_KEY,
  MAX_RUNNING_PER_KEY_KEY,
  PAUSED_KEY,
  PRIORITIZED_KEY,
  queueObjects,
  RATE_LIMIT_KEY,
} from "@millrace/controller/internal";
import { pasteable, resultsTopicOf } from "@millrace/protocol/internal";
import type { Found } from "./backup-choice.js";

export function queueWarnings(
  { backup, source: { name } }: Found,
  image: MetadataImage,
  atMs: number | null,
): string[] {
  const present = groupConfig(image, name);
  const changed = [...(groupConfig(backup.image, name) ?? [])].filter(
    ([key, value]) => present?.get(key) !== value,
  );
  const restoreCommand = (topic: string): string =>
    atMs === null
      ? pasteable`millrace topics restore ${topic}`
      : pasteable`millrace topics restore ${topic} --at ${new Date(atMs).toISOString()}`;
  const sideTopics = queueObjects.has(backup.image, name)
    ? [resultsTopicOf(name), `${name}-dead`]
    : [];
  const warnings = sideTopics
    .filter((topic) => backup.image.topicsByName.has(topic) && !image.topicsByName.has(topic))
    .map(
      (topic) =>
        `The queue ${name} also had the topic ${topic}. Restore it before you start senders or workers: ${restoreCommand(topic)}`,
    );
  if (changed.length > 0) {
    const commands = changed.flatMap(([key, value]) => settingCommand(name, key, value) ?? []);
    const remedy = commands.length === 0 ? "." : `: ${commands.join("; ")}`;
    warnings.push(
      `These settings of the queue ${name} have changed since the backup, and are not restored: ${changed.map(([key]) => key).join(", ")}. Set them again before you start workers${remedy}`,
    );
  }
  return warnings;
}

/** The commands have `--new`, because the queue may never have had a worker. */
function settingCommand(queue: string, key: string, value: string): string | undefined {
  const count = Number(value) > 0 ? value : "none";
  switch (key) {
    case PAUSED_KEY:
      return pasteable`millrace queues ${value === "true" ? "pause" : "resume"} ${queue} --new`;
    case PRIORITIZED_KEY:
      return value === "true"
        ? pasteable`millrace queues prioritize ${queue} --new`
        : pasteable`millrace queues prioritize ${queue} --off --new`;
    case RATE_LIMIT_KEY:
      return pasteable`millrace queues limit ${queue} ${value === "none" ? value : `${value}ms`} --new`;
    case MAX_RUNNING_KEY:
      return pasteable`millrace queues limit ${queue} --max-running ${count} --new`;
    case MAX_RUNNING_PER_KEY_KEY:
      return pasteable`millrace queues limit ${queue} --max-running-per-key ${count} --new`;
    default:
      return undefined;
  }
}
