// A deleted queue is more than its topic. These warnings name the parts that a restore leaves out.

import type { MetadataImage } from "@millrace/controller";
import { groupConfig, queueObjects } from "@millrace/controller/internal";
import { pasteable, resultsTopicOf } from "@millrace/protocol/internal";
import type { Found } from "./backup-choice.js";

export function queueWarnings({ backup, source: { name } }: Found, image: MetadataImage): string[] {
  const present = groupConfig(image, name);
  const changed = [...(groupConfig(backup.image, name) ?? [])]
    .filter(([key, value]) => present?.get(key) !== value)
    .map(([key]) => key);
  const sideTopics = queueObjects.has(backup.image, name)
    ? [resultsTopicOf(name), `${name}-dead`]
    : [];
  const warnings = sideTopics
    .filter((topic) => backup.image.topicsByName.has(topic) && !image.topicsByName.has(topic))
    .map(
      (topic) =>
        `The queue ${name} also had the topic ${topic}. Restore it before you start senders or workers: ${pasteable`millrace topics restore ${topic}`}`,
    );
  if (changed.length > 0) {
    warnings.push(
      `These settings of the queue ${name} have changed since the backup, and are not restored: ${changed.join(", ")}. Check its pause and limits before you start workers.`,
    );
  }
  return warnings;
}
