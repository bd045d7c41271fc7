// Schedules. Each request goes to the leader of a partition of `__millrace_scheduled`.

import { array, boolean, bytes, map, nullable, text, tuple } from "../../schema.js";
import { envelopeName, recurrence } from "../../stored/envelope-label.js";
import { count, safeInteger, topicId, topicName } from "../fields.js";

const content = nullable(bytes(0x7fffffff));

export const upsertScheduleRequest = map({
  id: envelopeName,
  topicId,
  recurrence,
  /** The record that each run appends. */
  key: content,
  value: content,
  headers: array(tuple({ key: text(), value: content })),
});

export const upsertScheduleResponse = map({
  /** The time of the next run. */
  nextAt: safeInteger,
});

export const listSchedulesRequest = map({
  /** A partition of `__millrace_scheduled` that this node leads. */
  partition: count,
  /** The last id of the previous page; empty for the first. */
  after: envelopeName,
});

export const listSchedulesResponse = map({
  /** The schedules of the topics that the caller may read, ordered by id. */
  schedules: array(map({ id: envelopeName, topic: topicName, recurrence, nextAt: safeInteger })),
  hasMore: boolean,
});

export const deleteScheduleRequest = map({ id: envelopeName });

export const deleteScheduleResponse = map({
  /** False: no schedule has this id. */
  isDeleted: boolean,
});
