// The rows of `box.notify` and `box.remove`, which follow the jobs of an id, and the statements that keep them in order.
//
// Such a row's `topic` is no topic's name, so a relay that knows only records fails to send it. Its `key` is the
// job's id as JSON, so the calls for one id keep their order as the records of one key do. A removal has no value.

import type { QueueDefinition } from "millrace";
import { base64Of, bytesOf, textArray } from "./database.js";
import { isResent, newQueueOf, type Row } from "./outbox-row.js";

const SUFFIX = "/job";

/** The `retry_at` of a removal. It is due, and the small index of failed rows finds it in any backlog. */
export const UNSENT_REMOVAL = "'-infinity'";
export const IS_REMOVAL = `topic like '%${SUFFIX}' and value is null`;

interface Notification {
  readonly name: string;
  readonly value: Uint8Array | null;
}

interface FollowOptions {
  /** The notification's name. */
  readonly name?: string | undefined;
  /** The time of the call, by the clock that gives jobs their timestamps. */
  readonly at: number;
  readonly queue: ReturnType<typeof newQueueOf> & Pick<QueueDefinition, "keepMs" | "steps">;
}

export interface FollowRow extends Pick<Row, "created" | "position">, Omit<FollowOptions, "name"> {
  /** The queue's name. */
  readonly topic: string;
  readonly jobId: string;
  /** Undefined for a removal. */
  readonly note: Notification | undefined;
  readonly isResent: boolean;
}

export const isFollowRow = ({ topic }: Row): boolean => topic.endsWith(SUFFIX);

/** Returns the parameters of `insertOf`. */
export function followValuesOf(
  definition: FollowOptions["queue"] & { readonly name: string },
  { at, id, jobId, note }: Pick<FollowRow, "at" | "jobId" | "note"> & { readonly id: string },
): (string | null)[] {
  const { keepMs, name, steps } = definition;
  const queue = { ...newQueueOf(definition), ...(steps && { keepMs, steps }) };
  const options: FollowOptions = { name: note?.name, at, queue };
  const value = note ? base64Of(note.value ?? "null") : null;
  return [id, name + SUFFIX, base64Of(JSON.stringify(jobId)), value, "[]", JSON.stringify(options)];
}

export function followRowOf(row: Row): FollowRow {
  const { name, ...options }: FollowOptions = JSON.parse(row.options);
  return {
    ...options,
    created: row.created,
    position: row.position,
    topic: row.topic.slice(0, -SUFFIX.length),
    jobId: JSON.parse(Buffer.from(row.key ?? "", "base64").toString()),
    note: name === undefined ? undefined : { name, value: bytesOf(row.value) },
    isResent: isResent(row),
  };
}

/** The id of a record's row as JSON. PostgreSQL's own operators fail for an id with a NUL. */
const JOB_ID = String.raw`coalesce(substring(box.options::text from E'"recordId":("(?:[^"\\\\]|\\\\.)*")'), '"' || box.id || '"')`;

/** Selects the `position`, the `topic` and the `id` as JSON of these jobs' unsent rows. */
export function unsentJobsOf(
  table: string,
  jobs: readonly Pick<FollowRow, "jobId" | "topic">[],
): string {
  const topics = textArray(new Set(jobs.map(({ topic }) => topic)));
  const ids = textArray(jobs.map(({ jobId }) => JSON.stringify(jobId)));
  return `select position::text, topic, ${JOB_ID} as id from ${table} box
    where sent_at is null and topic = any(${topics}) and ${JOB_ID} = any(${ids})`;
}

/** The `error` of a row that is marked as sent although its job never started. */
export const NEVER_STARTED = "'removed before it was sent'";

/** Selects a row of this id that was inserted after a time, and whose job never started. */
export function neverStartedOf(
  table: string,
  { jobId, topic }: Pick<FollowRow, "jobId" | "topic">,
  afterMs: number,
): string {
  const time = `to_timestamp(${afterMs} / 1000.0)`;
  return `select from ${table} box where sent_at > ${time} and created_at > ${time} and error = ${NEVER_STARTED}
    and topic = any(${textArray([topic])}) and ${JOB_ID} = any(${textArray([JSON.stringify(jobId)])}) limit 1`;
}

/** Selects the `position` of those of the rows that an unsent removal follows. A range makes the planner take the index. */
export const removedAmong = (table: string, positions: string): string =>
  `with removal as materialized (
    select position, topic, key from ${table} where retry_at between '-infinity' and 'infinity' and ${IS_REMOVAL}
  ) select distinct box.position::text from ${table} box join removal
    on removal.topic = box.topic || '${SUFFIX}' and removal.key = convert_to(${JOB_ID}, 'UTF8') and removal.position > box.position
  where box.position = any('{${positions}}') and exists (select from removal)`;
