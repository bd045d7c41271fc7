// Schedules. Each request goes to the leader of a partition of `__millrace_scheduled`.

import {
  array,
  boolean,
  bytes,
  integer,
  map,
  nullable,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { envelopeName, recurrence } from "../../stored/envelope-label.js";
import { count, safeInteger, topicId, topicName } from "../fields.js";
import { ifAny } from "./queue-control.js";
import { LISTED_SCHEDULED_MAX } from "./scheduling.js";

const content = nullable(bytes(0x7fffffff));

export const upsertScheduleRequest = /* @__PURE__ */ withOptional<"isUnique" | "runsAtOnce">()(
  map({
    id: envelopeName,
    topicId,
    recurrence,
    /** The record that each run appends. */
    key: content,
    value: content,
    headers: array(tuple({ key: text(), value: content })),
    /** A run is skipped while an earlier one is unfinished in the queue with the topic's name. */
    isUnique: ifAny(boolean),
    /** A schedule with a new id also runs now. */
    runsAtOnce: ifAny(boolean),
  }),
);

export const upsertScheduleResponse = map({
  /** The time of the next run. */
  nextAt: safeInteger,
});

export const listSchedulesRequest = /* @__PURE__ */ withOptional<
  "limit" | "onlyAbbreviated" | "onlyUnique" | "topicId"
>()(
  map({
    /** A partition of `__millrace_scheduled` that this node leads. */
    partition: count,
    /** The last id of the previous page; empty for the first. */
    after: envelopeName,
    /** Only this topic's schedules. */
    topicId: ifAny(topicId),
    limit: ifAny(integer(1, LISTED_SCHEDULED_MAX)),
    onlyUnique: ifAny(boolean),
    /** Only the schedules whose time zone is an abbreviation, such as EST. */
    onlyAbbreviated: ifAny(boolean),
  }),
);

const listedSchedule = /* @__PURE__ */ withOptional<"isUnique">()(
  map({
    id: envelopeName,
    topic: topicName,
    recurrence,
    nextAt: safeInteger,
    isUnique: ifAny(boolean),
  }),
);

export const listSchedulesResponse = map({
  /** The schedules of the topics that the caller may read, ordered by id. */
  schedules: array(listedSchedule),
  hasMore: boolean,
});

export const deleteScheduleRequest = map({ id: envelopeName });

export const deleteScheduleResponse = map({
  /** False: no schedule has this id. */
  isDeleted: boolean,
});
