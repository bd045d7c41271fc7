// Deletes the topics of a queue together with its settings.

import type { TopicId } from "@millrace/protocol";
import { groupConfig, groupConfigs } from "../../image/group-config.js";
import type { MetadataImage } from "../../image/metadata-image.js";
import { type CommandOutcome, refusal } from "../command.js";
import { deleteTopics } from "../topics/delete-topics.js";

export function deleteQueue(
  image: MetadataImage,
  { groupId, topics }: { readonly groupId: string; readonly topics: readonly string[] },
): CommandOutcome<{ readonly topicIds: readonly TopicId[] }> {
  if (image.topicsByName.has(groupId) && !topics.includes(groupId)) {
    return refusal(
      "POLICY_VIOLATION",
      `the topic ${groupId} would stay, and a later worker would run all its jobs again`,
    );
  }
  const topicIds = [...new Set(topics)].flatMap(
    (name) => image.topicsByName.get(name)?.topicId ?? [],
  );
  const deleted = deleteTopics(image, { names: [], topicIds });
  const failed = deleted.ok ? deleted.response.find(({ error }) => error !== "NONE") : undefined;
  if (!deleted.ok || failed !== undefined) {
    return refusal(
      "POLICY_VIOLATION",
      `the topics of ${groupId} cannot be deleted: ${failed?.message}`,
    );
  }
  const keys = [...(groupConfig(image, groupId)?.keys() ?? [])];
  const resets = keys.map((key) => groupConfigs.of(groupId).record(key, null));
  return { ok: true, records: [...deleted.records, ...resets], response: { topicIds } };
}
