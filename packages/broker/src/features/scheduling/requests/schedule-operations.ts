// Upserting, listing and deleting schedules.

import { MillraceError, RecordBatchBuilder } from "@millrace/protocol";
import {
  EXPIRY_HEADER,
  LISTED_SCHEDULED_MAX,
  RECORD_ID_HEADER,
  SCHEDULE_ID_HEADER,
  SCHEDULE_TIME_HEADER,
} from "@millrace/protocol/internal";
import type { NativeOperation } from "../../../handlers/base/handler.js";
import type { Access } from "../../../security/access.js";
import { enableLabels } from "../log/enable-labels.js";
import { firstRunOf } from "../recurring/recurrence.js";
import { type Definition, runHeaders } from "../recurring/schedules.js";
import { inTime, type SchedulingBroker } from "../services.js";
import { asWriter, demandKey } from "../waiting/change-checks.js";
import { checkName, targetTopic } from "./envelope-check.js";

/** One batch holds a schedule's record twice: in the run and in the successor. */
const RECORD_BYTES_MAX = 256 * 1024;
/** A value of these headers cannot hold for every run. */
const perRunHeaders = [RECORD_ID_HEADER, EXPIRY_HEADER, SCHEDULE_ID_HEADER, SCHEDULE_TIME_HEADER];

async function checkDefinition(
  broker: SchedulingBroker,
  definition: Definition,
  access: Access,
): Promise<void> {
  const { headers, id, key, recurrence, topicId, value } = definition;
  checkName(id, "a schedule's id");
  const firstMs = firstRunOf(recurrence, broker.runtime.clock.nowMs());
  const reserved = headers.find((header) => perRunHeaders.includes(header.key));
  if (reserved !== undefined) {
    const message = `the header ${reserved.key} describes a single record, so a schedule cannot have it`;
    throw new MillraceError("INVALID_SCHEDULE", message);
  }
  const run = { key, value, headers: [...headers, ...runHeaders(id, firstMs)] };
  const bytes = RecordBatchBuilder.estimateBytes({ ...run, timestamp: firstMs });
  if (bytes > RECORD_BYTES_MAX) {
    const message = `the schedule's record takes ${bytes} bytes, and the limit is ${RECORD_BYTES_MAX}`;
    throw new MillraceError("MESSAGE_TOO_LARGE", message);
  }
  const { admission } = await targetTopic(broker, topicId, access);
  demandKey(access, topicId, key);
  admission.admit(run, 0);
  await admission.confirm(broker.extensions.subjects);
}

export const upsertSchedule: NativeOperation<"upsertSchedule", SchedulingBroker> = {
  authorize: { topic: "write", whole: ({ topicId }) => [{ topicId }] },
  audit: ({ id }) => [`schedule:${id}`],
  quota: "time",
  async handle(broker, definition, { access }) {
    await checkDefinition(broker, definition, access);
    await enableLabels(broker);
    const { schedules } = (await broker.schedulers.ofName(definition.id)).labelled;
    const stored = schedules.upsert(definition, asWriter(access), broker.limits.schedules);
    return { body: { nextAt: await inTime(broker, stored) } };
  },
};

export const listSchedules: NativeOperation<"listSchedules", SchedulingBroker> = {
  // The response has only the topics that the caller may read.
  authorize: {},
  audit: "none",
  quota: "time",
  async handle(broker, { after, partition }, { access }) {
    const { labelled } = await broker.schedulers.of(partition);
    const all = await inTime(broker, labelled.schedules.list());
    const shown = all.flatMap(({ topicId, ...schedule }) => {
      const topic = broker.controller.image.topicsById.get(topicId)?.name;
      const isWanted = schedule.id > after && access.topicProblem(topicId, "read") === undefined;
      return isWanted && topic !== undefined ? [{ ...schedule, topic }] : [];
    });
    shown.sort((a, b) => (a.id < b.id ? -1 : 1));
    // A mirror's copy may share its id with a local schedule, so a page ends between two ids.
    const nextId = shown[LISTED_SCHEDULED_MAX]?.id;
    const schedules = shown.filter(({ id }) => nextId === undefined || id < nextId);
    return { body: { schedules, hasMore: nextId !== undefined } };
  },
};

export const deleteSchedule: NativeOperation<"deleteSchedule", SchedulingBroker> = {
  // The schedule names the topic that the caller must be allowed to write.
  authorize: {},
  audit: ({ id }) => [`schedule:${id}`],
  quota: "time",
  async handle(broker, { id }, { access }) {
    const { schedules } = (await broker.schedulers.ofName(id)).labelled;
    return { body: { isDeleted: await inTime(broker, schedules.delete(id, asWriter(access))) } };
  },
};
