// A record as a row of `millrace_outbox`, and back.

import { type ClusterClient, refusal, type Warn } from "@millrace/client-core";
import {
  JOB,
  type ProducerRecord,
  SENT_AS,
  sizeProblem,
  type TakenRecord,
  takeRecord,
} from "@millrace/client-producer";
import {
  keptBy,
  madeFor,
  SEND_ID_HEADER,
  SEND_TIME_HEADER,
  sendIdText,
  topicNameProblem,
} from "@millrace/protocol";
import type { QueueOptions } from "millrace";
import { base64Of, bytesOf } from "./database.js";

/** The options with which the relay creates a job's queue. */
export type NewQueue = Pick<
  QueueOptions<unknown, unknown>,
  "keepUnfinished" | "partitions" | "prioritized" | "retentionMs"
>;

export const newQueueOf = ({
  keepUnfinished,
  partitions,
  prioritized,
  retentionMs,
}: NewQueue): NewQueue => ({ keepUnfinished, partitions, prioritized, retentionMs });

/** `resend` sets `attempts` to this. A column of its own would need a migration of users' tables. */
export const RESENT_ATTEMPTS = 1_000_000;

export const isResent = ({ attempts }: Row): boolean => Number(attempts) >= RESENT_ATTEMPTS;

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
  readonly attempts: string;
  /** `created_at` in microseconds. */
  readonly created: string;
}

export interface OutgoingRow extends Pick<Row, "created" | "id" | "key" | "position"> {
  readonly record: ProducerRecord;
  readonly queue: NewQueue | undefined;
  readonly isResent: boolean;
}

export const COLUMNS = `position::text, id::text, topic, encode(key, 'base64') as key, encode(value, 'base64') as value, headers::text, options::text,
  attempts::text, (extract(epoch from created_at) * 1000000)::bigint::text as created`;

interface NewRow {
  readonly id: string;
  readonly nowMs: number;
  readonly queue: NewQueue | undefined;
  readonly warn: Warn;
  readonly metadata: Pick<ClusterClient["metadata"], "cachedTopic" | "refresh">;
}

/** Refuses what no relay could send, as far as that is known without a broker. */
function checkSendable(record: TakenRecord, metadata: NewRow["metadata"]): void {
  const { partition = 0, topic } = record;
  if (!Number.isSafeInteger(partition) || partition < 0) {
    throw refusal(`partition: expected a whole number from 0, got ${partition}`);
  }
  const known = metadata.cachedTopic(topic);
  const problem = known && sizeProblem(record, known, false);
  if (problem !== undefined) {
    // The next call gets a limit that has been raised meanwhile.
    metadata.refresh([topic]).catch(() => undefined);
    throw problem;
  }
}

/** Returns the parameters of `insertOf`. @throws MillraceError `INVALID_ARGUMENT`, `RECORD_TOO_LARGE`, `INVALID_CONFIG_VALUE` */
export function valuesOf(
  record: ProducerRecord,
  { id, metadata, nowMs, queue, warn }: NewRow,
): (string | null)[] {
  const taken = takeRecord(record, nowMs, warn);
  const { expiresAtMs, key, recordId, schedule, topic, value } = taken;
  const problem = topicNameProblem(topic);
  if (problem !== undefined) {
    throw refusal(`topic: the name ${JSON.stringify(topic)} ${problem}`);
  }
  checkSendable(taken, metadata);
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

export function outgoingOf(row: Row, nowMs: number): OutgoingRow {
  const { created, id, key, position, topic } = row;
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
      // Other jobs can have this id, and a removal must know which of them were added before it.
      ...(queue && recordId !== id ? [{ key: SEND_TIME_HEADER, value: created }] : []),
    ].map((header) => madeFor(queue ? "job" : "send", header)),
    ...(expiresAt !== undefined && { ttlMs: Math.max(1, expiresAt - startMs) }),
    ...(queue && { [JOB]: true }),
  };
  return { created, id, position, key, record, queue, isResent: isResent(row) };
}
