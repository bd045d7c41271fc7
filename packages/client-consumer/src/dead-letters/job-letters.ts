// Tells the letters of queues from those of plain groups, and gives the replay of a job its id.

import { textBytes, underSignal } from "@millrace/client-core";
import type { RecordHeader } from "@millrace/protocol";
import {
  deadLetterHeaders,
  deadLetterTopicOf,
  headersOfCopy,
  JOB_TOKEN_HEADER,
  type JobRecord,
  jobIdAt,
  parseFirstRecord,
  parseJobRecord,
  RECORD_ID_HEADER,
  REPLAY_FIRST_HEADER,
  withoutRecordId,
} from "@millrace/protocol";
import { printable } from "@millrace/runtime";
import { sharedLink } from "../groups/coordinator-link.js";
import { carriedJobId } from "../queue/job-names.js";
import type { FailedRecord } from "./failed-record.js";
import type { Source } from "./replay-evidence.js";
import { undefinedIfRefused } from "./replay-history.js";

/** Returns whether the letter's job had neither an id nor a delay, and was not retried before. */
export const hasGeneratedId = ({ record }: FailedRecord): boolean =>
  carriedJobId(record) === undefined;

/** Returns the generated id of the failed record; undefined if the letter does not name one. */
export function failedRecordId({ origin, record }: FailedRecord): string | undefined {
  const timestamp = record.header(deadLetterHeaders.recordTimestamp);
  return origin && timestamp ? jobIdAt({ ...origin, timestamp: Number(timestamp) }) : undefined;
}

/** Returns whether a sender has chosen the job's id, so that other jobs may have it too. */
export function hasOwnId({ origin, record: { recordId } }: FailedRecord): boolean {
  return Boolean(recordId) && parseJobRecord(origin?.topic ?? "", recordId ?? "") === undefined;
}

/** Returns the first record of the letter's job; undefined if the letter does not name one. */
export function firstRecordOf(letter: FailedRecord): JobRecord | undefined {
  const topic = letter.origin?.topic ?? "";
  return (
    parseFirstRecord(topic, letter.record.header(REPLAY_FIRST_HEADER)) ??
    parseJobRecord(topic, failedRecordId(letter) ?? "")
  );
}

export const jobIdOfLetter = (letter: FailedRecord): string | undefined =>
  carriedJobId(letter.record) ?? failedRecordId(letter);

/** Returns the headers with this id as a copied record id, which is never deduplicated. */
export function withJobId(
  headers: readonly RecordHeader[],
  jobId: string,
): readonly RecordHeader[] {
  const others = withoutRecordId(headers).filter(({ key }) => key !== JOB_TOKEN_HEADER);
  return headersOfCopy([...others, { key: RECORD_ID_HEADER, value: textBytes(jobId) }]);
}

const hasNamesOfQueue = ({ group, origin, record }: FailedRecord): boolean =>
  group !== null && group === origin?.topic && record.topic === deadLetterTopicOf(group);

/** The kinds of the groups that the letters of one topic name. */
export class GroupKinds {
  /** Null for a group that does not exist. A group that the caller may not describe has undefined. */
  readonly #types = new Map<string, string | null | undefined>();
  readonly #doubted = new Set<string>();

  async lookUp(
    { client, signal }: Omit<Source, "topic">,
    letters: readonly FailedRecord[],
  ): Promise<void> {
    const options = { signal, timeoutMs: client.requestTimeoutMs, isIdleTimeout: true };
    for (const { group } of letters) {
      if (group !== null && !this.#types.has(group)) {
        const link = sharedLink(client, group);
        const type = await client
          .retry(() => underSignal(link.describe(), signal), options)
          .then((described) => described?.type ?? null, undefinedIfRefused);
        this.#types.set(group, type);
      }
    }
  }

  /** Returns whether the letter names no group, or one that is known to be gone. */
  isOrphan({ group }: FailedRecord): boolean {
    return group === null || this.#types.get(group) === null;
  }

  /** Without the coordinator's word, only the names that `defineQueue` gives show a queue. */
  isJob(letter: FailedRecord): boolean {
    const type = letter.group === null ? undefined : this.#types.get(letter.group);
    return typeof type === "string" ? type === "share" : hasNamesOfQueue(letter);
  }

  /** Returns a warning if the letter may be of a job that loses its id, once for each group. */
  doubtAbout(letter: FailedRecord): string | undefined {
    const { group } = letter;
    if (group === null || this.#types.get(group) !== undefined || this.#doubted.has(group)) {
      return undefined;
    }
    if (this.isJob(letter) || !hasGeneratedId(letter)) {
      return undefined;
    }
    this.#doubted.add(group);
    return `The group ${printable(group, 255)} cannot be described. If it is a queue, its jobs without an id of their own get new ids; to keep them, replay with the right to describe it.`;
  }
}
