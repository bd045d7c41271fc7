// Reads the headers of a dead letter, and builds those of its replay. Every writer of a dead-letter topic can
// set them, so each field may be absent or malformed.

import { decodeUtf8 } from "@millrace/runtime";
import { MAX_MESSAGE_BYTES_DEFAULT } from "../limits.js";
import type { DecodedRecord, RecordHeader } from "../record-batch/record.js";
import {
  deadLetterHeaders,
  JOB_TOKEN_HEADER,
  RECORD_ID_HEADER,
  RECORD_MARK_HEADER,
  REPLAY_FIRST_HEADER,
  REPLAY_ORIGIN_HEADER,
  REPLAY_SEAL_HEADER,
  REPLAY_TARGET_HEADER,
} from "./control-headers.js";
import { firstRecordHeader, parseFirstRecord } from "./first-record.js";
import { parseIdMark } from "./id-mark.js";
import { keptBy } from "./inheritance.js";
import { asJobToken, type JobRecord, jobIdAt, parseJobRecord } from "./job-id.js";
import { headersOfCopy, withoutRecordId } from "./record-id.js";
import { replayOriginText, replayTargetText, sealOf } from "./replay-target.js";

/**
 * Returns the headers without those that dead-lettering, replaying and `ttlMs` add. A record id is
 * marked as copied, or a replay or a second letter would be dropped as a duplicate.
 */
export const originalHeaders = (headers: readonly RecordHeader[]): readonly RecordHeader[] =>
  headersOfCopy(keptBy("letter", headers));

/** A dead letter is larger than its record by the headers that tell its story. */
export const LETTER_STORY_BYTES: number = 16 * 1024;

/** Returns the settings of a new dead-letter topic, whose sources have these values of `max.message.bytes`. */
export const letterTopicConfig = (limits: readonly number[]): Record<string, string> => ({
  // Compaction by a default of the cluster would delete open letters that share a key.
  "cleanup.policy": "delete",
  "max.message.bytes": String(Math.max(MAX_MESSAGE_BYTES_DEFAULT, ...limits) + LETTER_STORY_BYTES),
});

/** The readers of a replay, and the id that it keeps as a job. Without a group, all readers get it. */
export interface ReplayAddress {
  readonly topic: string;
  readonly group: string | undefined;
  readonly jobId: string | undefined;
}

/** A value is text if the replay has added it. */
export interface ReplayHeader {
  readonly key: string;
  readonly value: Uint8Array | string | null;
}

const isPosition = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

export class Letter {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** The record that failed; undefined if the letter names no topic. A missing number is NaN. */
  readonly origin: JobRecord | undefined;
  readonly group: string | null;
  readonly failedAtMs: number;
  /** The job's id in the headers. A job without a delay and an id of its own has none until it is retried. */
  readonly carriedId: string | undefined;

  constructor({ headers, key, timestamp, value }: Omit<DecodedRecord, "offset">) {
    this.key = key;
    this.value = value;
    this.headers = headers;
    const topic = this.text(deadLetterHeaders.topic);
    this.origin =
      topic === undefined
        ? undefined
        : {
            topic,
            partition: this.number(deadLetterHeaders.partition),
            offset: this.number(deadLetterHeaders.offset),
            timestamp: this.number(deadLetterHeaders.recordTimestamp),
          };
    this.group = this.text(deadLetterHeaders.group) ?? null;
    const failedAtMs = this.number(deadLetterHeaders.failedAt);
    this.failedAtMs = Number.isFinite(failedAtMs) ? failedAtMs : timestamp;
    this.carriedId = this.text(RECORD_ID_HEADER) || asJobToken(this.text(JOB_TOKEN_HEADER));
  }

  get cause(): string {
    return this.text(deadLetterHeaders.message) ?? "unknown";
  }

  /** The origin, if the letter names its partition and its offset. */
  get place(): JobRecord | undefined {
    const { origin } = this;
    return origin && isPosition(origin.partition) && isPosition(origin.offset) ? origin : undefined;
  }

  /** The record that failed first, before any replay. */
  get first(): JobRecord | undefined {
    const { place } = this;
    const named = place && parseFirstRecord(place.topic, this.text(REPLAY_FIRST_HEADER));
    return named ?? (Number.isSafeInteger(place?.timestamp) ? place : undefined);
  }

  /** The id of the failed record, if that was a job. */
  get jobId(): string | undefined {
    const { carriedId, place } = this;
    return (
      carriedId ?? (place && Number.isSafeInteger(place.timestamp) ? jobIdAt(place) : undefined)
    );
  }

  /** Whether a sender has chosen the job's id, so that other jobs may have it too. */
  get hasOwnId(): boolean {
    const { carriedId = "", headers, origin } = this;
    const isRecordId = headers.findLast(({ key }) => key === RECORD_ID_HEADER)?.value?.length;
    return !!isRecordId && parseJobRecord(origin?.topic ?? "", carriedId) === undefined;
  }

  /** Whether the job is unique or debounced. */
  get isReplacement(): boolean {
    const mark = this.text(RECORD_MARK_HEADER);
    return mark !== undefined && parseIdMark(this.carriedId ?? "", mark)?.rule === "replace";
  }

  /** Returns the last header of this name as text. */
  text(name: string): string | undefined {
    const { headers } = this;
    for (let at = headers.length - 1; at >= 0; at--) {
      const { key, value } = headers[at] as RecordHeader;
      if (key === name) {
        return value === null ? "" : decodeUtf8(value, 0, value.length);
      }
    }
    return undefined;
  }

  number(name: string): number {
    return Number(this.text(name) || Number.NaN);
  }

  /** Returns the headers of the record that runs the letter again. */
  replayHeaders({ group, jobId, topic }: ReplayAddress): ReplayHeader[] {
    const { first, origin } = this;
    let own: readonly ReplayHeader[] = originalHeaders(this.headers);
    if (jobId !== undefined && jobId !== this.carriedId) {
      const others = withoutRecordId(own).filter(({ key }) => key !== JOB_TOKEN_HEADER);
      own = headersOfCopy([...others, { key: RECORD_ID_HEADER, value: jobId }]);
    }
    const headers = [...own];
    if (first?.topic === topic) {
      headers.push(firstRecordHeader(first));
    }
    if (jobId !== undefined && origin?.topic === topic) {
      headers.push({ key: REPLAY_ORIGIN_HEADER, value: replayOriginText(origin) });
    }
    if (group !== undefined) {
      headers.push(
        { key: REPLAY_SEAL_HEADER, value: sealOf(this.key, this.value) },
        { key: REPLAY_TARGET_HEADER, value: replayTargetText(topic, group) },
      );
    }
    return headers;
  }
}
