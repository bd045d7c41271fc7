// Names what the restore of a queue leaves out: its settings, and the topics that no role proves to be its own.

import type { MetadataImage } from "@millrace/controller";
import { groupConfig, queueObjects, queueSettings } from "@millrace/controller";
import { pasteable, queueTopicNames } from "@millrace/protocol";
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
    ? Object.values(queueTopicNames(name)).filter((topic) => topic !== name)
    : [];
  const warnings = sideTopics
    .filter((topic) => backup.image.topicsByName.has(topic) && !image.topicsByName.has(topic))
    .map(
      (topic) =>
        `The topic ${topic} is not restored. If the queue ${name} uses it, restore it before you start senders or workers: ${restoreCommand(topic)}`,
    );
  if (changed.length > 0) {
    const commands = changed.flatMap(
      ([key, value]) =>
        Object.values(queueSettings)
          .find((it) => it.key === key)
          ?.command(name, value) ?? [],
    );
    const remedy = commands.length === 0 ? "." : `: ${commands.join("; ")}`;
    warnings.push(
      `These settings of the queue ${name} have changed since the backup, and are not restored: ${changed.map(([key]) => key).join(", ")}. Set them again before you start workers${remedy}`,
    );
  }
  return warnings;
}
