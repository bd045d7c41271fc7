// The creation and the deletion of a defined queue, which is a group and its topics (ADR 49).

import { array, map, nullable, oneOf, text } from "../../schema.js";
import { int32, textMap, topicId, topicName } from "../fields.js";
import { queueSettingsChange } from "./queue-settings.js";

const TOPICS_MAX = 8;

export const ensureQueueRequest = map({
  /** The name of the queue, its topic and its group. */
  queue: topicName,
  /** A `sender` changes no limit. A `worker` that may not change one keeps the one in force, and must be able to write to all topics but the queue's own. */
  role: oneOf("sender", "worker", "owner"),
  /** The queue's own topic, and those that it keeps beside it. */
  topics: array(
    map({
      name: topicName,
      partitions: int32,
      /** The settings of a new topic. */
      config: textMap,
      /** The keys of `config` that an existing topic must have too. */
      needs: array(text()),
      /** The option of the definition that has chosen `retention.ms`. It raises that of an existing topic. */
      retentionOption: nullable(text(32)),
    }),
    TOPICS_MAX,
  ),
  settings: queueSettingsChange,
});

export const ensureQueueResponse = map({
  /** The id of the queue's own topic. */
  topicId,
  /** The parts of the definition that are not in force, with their remedies. */
  warnings: array(text()),
  /** Set if an existing topic lacks a setting of its `needs`, so that the queue must not use it. */
  conflict: nullable(text()),
});

export const deleteQueueRequest = map({
  queue: topicName,
  /** The queue's own topic, and those of its other topics that go with it. Missing ones are skipped. */
  topics: array(topicName, TOPICS_MAX),
});

export const deleteQueueResponse = map({});
