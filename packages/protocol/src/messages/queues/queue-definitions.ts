// The creation and the deletion of a defined queue, which is a group and its topics (ADR 49).

import { array, boolean, integer, map, nullable, oneOf, text, withOptional } from "../../schema.js";
import { int32, textMap, topicId, topicName } from "../fields.js";
import {
  ifAny,
  LOCK_MS_MAX,
  LOCK_MS_MIN,
  queueRateLimit,
  RUNNING_LIMIT_MAX,
} from "./queue-control.js";

const TOPICS_MAX = 8;

/** An absent setting stays as it is, and null removes one. */
const definedSettings = /* @__PURE__ */ withOptional<
  | "rateLimit"
  | "maxRunning"
  | "maxRunningPerKey"
  | "limitPerKey"
  | "lockMs"
  | "prioritized"
  | "keepUnfinished"
>()(
  map({
    rateLimit: ifAny(nullable(queueRateLimit)),
    maxRunning: ifAny(nullable(integer(1, RUNNING_LIMIT_MAX))),
    maxRunningPerKey: ifAny(nullable(integer(1, RUNNING_LIMIT_MAX))),
    limitPerKey: ifAny(nullable(queueRateLimit)),
    lockMs: ifAny(nullable(integer(LOCK_MS_MIN, LOCK_MS_MAX))),
    prioritized: ifAny(boolean),
    keepUnfinished: ifAny(boolean),
  }),
);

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
  settings: definedSettings,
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
