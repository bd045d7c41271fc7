// Some data outside the metadata would be misread by an older release. A mark precedes the first
// such record, and raises `metadata.version`. It is a table with one row.

import type { MetadataImage } from "./metadata-image.js";
import { plainText, type Requirement, type StoredTable, storedTable } from "./stored-table.js";

export type FeatureMark = StoredTable<string>;

export const MARK_KEY = "enabled";

const mark = (resource: string, requirement: Requirement): FeatureMark =>
  storedTable({ ...requirement, resource, rows: plainText, isRestored: true });

export const queuesRequirement: Requirement = {
  needs: "queues",
  subject: "a queue (share group), a delayed record or a stream application",
};

export const queuesMark = mark("queues", queuesRequirement);

/** An older release would deliver the finished jobs between the parked ones again. */
export const parkedJobsMark = mark("parked-jobs", {
  needs: "parkedJobs",
  subject: "a queue with more than 3,500 delayed jobs in a partition",
});

/** An older release would run a removed job. */
export const removedJobsMark = mark("removed-jobs", {
  needs: "jobControl",
  subject: "removing a job of a queue",
});

/** An older release would take these pages for damaged removals, and run the removed jobs. */
export const failurePagesMark = mark("failure-pages", {
  needs: "failurePages",
  subject: "a queue with more than 128 runs of failed jobs in a partition",
});

/** An older release cannot read schedules or delayed records with ids. */
export const schedulesMark = mark("schedules", {
  needs: "schedules",
  subject: "a schedule, rescheduling, or a delayed record's id",
});

/** An older release would drop a waiting replacement as a duplicate. */
export const replacementsMark = mark("replacements", {
  needs: "replacements",
  subject: "a delayed record with replace",
});

/** An older release would let the runs pile up. */
export const uniqueSchedulesMark = mark("unique-schedules", {
  needs: "uniqueSchedules",
  subject: "a unique schedule",
});

/** An older release would take these ids for copies, and store a repeated append again. */
export const appendIdsMark = mark("transactional-append-ids", {
  needs: "transactionalAppendIds",
  subject: "appendId in a transaction",
});

export const hasMark = (image: MetadataImage, feature: FeatureMark): boolean =>
  feature.has(image, MARK_KEY);
