// A record as a row of `millrace_outbox`, and back.

import { refusal, type Warn } from "@millrace/client-core";
import { JOB, type ProducerRecord, SENT_AS, takeRecord } from "@millrace/client-producer";
import { keptBy, madeFor, SEND_ID_HEADER, sendIdText, topicNameProblem } from "@millrace/protocol";
import type { QueueOptions } from "millrace";
import { base64Of, bytesOf } from "./database.js";

/** The options with which the relay creates a job's queue. */
export type NewQueue = Pick<
  QueueOptions<unknown, unknown>,
  "keepUnfinished" | "partitions" | "prioritized" | "retentionMs"
>;

/** The times are absolute, so that a late or repeated send does not move them. */
interface RowOptions extends Pick<ProducerRecord, "partition" | "recordId" | "timestamp"> {
  readonly deliverAt?: number | undefined;
  readonly expiresAt?: number | undefined;
  readonly queue?: NewQueue | undefined;
}

/** Each column is text, so that a program's own type parsers change nothing. */
export interface Row {
  readonly position: string;
  readonly id: string;
  readonly topic: string;
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: string;
  readonly options: string;
}

export interface OutgoingRow extends Pick<Row, "key" | "position"> {
  readonly record: ProducerRecord;
  readonly queue: NewQueue | undefined;
}

export const COLUMNS = `position::text, id::text, topic, encode(key, 'base64') as key, encode(value, 'base64') as value, headers::text, options::text`;

interface NewRow {
  readonly id: string;
  readonly nowMs: number;
  readonly queue: NewQueue | undefined;
  readonly warn: Warn;
}

/** Returns the parameters of `insertOf`. @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE` */
export function valuesOf(
  record: ProducerRecord,
  { id, nowMs, queue, warn }: NewRow,
): (string | null)[] {
  const { expiresAtMs, key, recordId, schedule, topic, value } = takeRecord(record, nowMs, warn);
  const problem = topicNameProblem(topic);
  if (problem !== undefined) {
    throw refusal(`topic: the name ${JSON.stringify(topic)} ${problem}`);
  }
  if (record.replace === true) {
    throw refusal(
      "replace: the relay may send a row twice, and it would then replace a newer record; send it after the commit",
    );
  }
  if (schedule !== undefined && recordId !== undefined) {
    throw refusal(
      "a delayed row of an outbox cannot have an id of your own, because a waiting record with that id would drop it; leave out id or recordId, and keep the jobId that add returns",
    );
  }
  const deliverAt = schedule && Math.ceil(schedule.timeMs + (schedule.isDelay ? nowMs : 0));
  const { partition, timestamp } = record;
  const expiresAt =
    schedule?.ttlMs === undefined ? expiresAtMs : (deliverAt as number) + schedule.ttlMs;
  const options: RowOptions = { partition, recordId, timestamp, deliverAt, expiresAt, queue };
  const headers = keptBy(queue ? "job" : "send", record.headers ?? []).map((header) => [
    header.key,
    base64Of(header.value),
  ]);
  return [
    id,
    topic,
    base64Of(key),
    base64Of(value),
    JSON.stringify(headers),
    JSON.stringify(options),
  ];
}

export function outgoingOf({ id, key, position, topic, ...row }: Row, nowMs: number): OutgoingRow {
  const { expiresAt, queue, recordId = id, ...options }: RowOptions = JSON.parse(row.options);
  const headers: [string, string | null][] = JSON.parse(row.headers);
  const startMs = Math.max(nowMs, options.deliverAt ?? 0);
  const record = {
    ...options,
    topic,
    key: bytesOf(key),
    value: bytesOf(row.value),
    recordId,
    // A backlog or a resend can bring any two rows into one window of the topic.
    ...(recordId !== id && { [SENT_AS]: id }),
    headers: [
      ...headers.map(([name, value]) => ({ key: name, value: bytesOf(value) })),
      { key: SEND_ID_HEADER, value: sendIdText(topic, id) },
    ].map((header) => madeFor(queue ? "job" : "send", header)),
    ...(expiresAt !== undefined && { ttlMs: Math.max(1, expiresAt - startMs) }),
    ...(queue && { [JOB]: true }),
  };
  return { position, key, record, queue };
}
