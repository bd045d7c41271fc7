// The open letters of a dead-letter topic, for programs that replay them by their own rules.

import {
  type ClusterClient,
  optional,
  readOptions,
  refusal,
  textBytes,
  textOf,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import {
  deadLetterTopicOf,
  encodeMarks,
  Letter,
  MillraceError,
  madeFor,
  TOO_MANY_MARKS,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { DeadLetter } from "../processing/dead-letters.js";
import type { FailedRecord } from "./failed-record.js";
import {
  type LetterList,
  type LetterSource,
  listingOf,
  listLetters,
  settleLetters,
} from "./letter-requests.js";

/** The letters whose jobs `originalOf` has given their generated id. Their marks note that. */
const retried = new WeakSet<FailedRecord["record"]>();

/** Returns the id of the letter's record, if that was a job. */
export const jobIdOfLetter = ({ record }: FailedRecord): string | undefined =>
  new Letter(record).jobId;

const audienceOptions = {
  group: optional(textOf("a group's name")),
  allGroups: withDefault(trueOrFalse, false),
};
const audienceHints = { groupId: 'write group: "..."' };

/**
 * Returns the original record, addressed to `topic`, for a replay. It has a new time: with the old
 * one, the retention of a quiet topic would take it at once. Send it with a producer that has
 * `compressToFit`. A job keeps its id, even if you correct its value.
 *
 * In its source topic, the record is for the group that failed, or for `options.group`. All other
 * readers pass over it, and it replaces no value in a compacted topic. Kafka's clients still get it.
 * With `allGroups: true`, and in any other topic, every reader gets it as a new record. On a topic with
 * `key.index`, that is a further event of its key.
 * @throws MillraceError `INVALID_ARGUMENT` if the letter names no group, or its group is gone, and the
 *   options name no readers
 */
export function originalOf(
  letter: FailedRecord,
  topic: string,
  options?: { readonly group?: string | undefined; readonly allGroups?: boolean | undefined },
): Omit<DeadLetter, "timestamp"> {
  // A letter without a group has null there, which plain JavaScript passes on.
  const given = { ...options, group: options?.group ?? undefined };
  const { allGroups, group: named } = readOptions(given, audienceOptions, audienceHints);
  if (allGroups && named !== undefined) {
    throw refusal("group, allGroups: expected only one of them");
  }
  const { group: failed, origin, record } = letter;
  const kind = listingOf(letter)?.groupKind;
  const isForFailed = !allGroups && named === undefined && origin?.topic === topic;
  if (isForFailed && (failed === null || kind === "gone")) {
    throw new MillraceError(
      "INVALID_ARGUMENT",
      "originalOf: the letter names no group, or its group is gone; pass { allGroups: true } to send it to every reader, or name a group",
      { fatal: false },
    );
  }
  const parsed = new Letter(record);
  const isJob =
    kind === "gone"
      ? failed === topic && record.topic === deadLetterTopicOf(topic)
      : kind === "queue";
  const jobId = isJob && origin?.topic === topic ? parsed.jobId : undefined;
  if (jobId !== undefined && parsed.carriedId === undefined) {
    retried.add(record);
  }
  const group = isForFailed ? (failed ?? undefined) : named;
  const headers = parsed
    .replayHeaders({ topic, group, jobId })
    .map(({ key, value }) =>
      madeFor("send", { key, value: typeof value === "string" ? textBytes(value) : value }),
    );
  return { topic, key: record.key, value: record.value, headers };
}

/** The open letters of a dead-letter topic at the time of reading. */
export class DeadLetterTopic {
  readonly #source: LetterSource;
  readonly #isForeign: boolean;
  #open: readonly FailedRecord[];

  private constructor(source: LetterSource, { isForeign, letters }: LetterList) {
    this.#source = source;
    this.#isForeign = isForeign;
    this.#open = letters;
  }

  /** Reads the open letters. @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, ... */
  static async read(
    client: ClusterClient,
    topic: string,
    signal?: AbortSignalLike | undefined,
  ): Promise<DeadLetterTopic> {
    return new DeadLetterTopic({ client, topic }, await listLetters({ client, topic, signal }));
  }

  /** True if the topic has open records, and none of them names a source. They are probably no dead letters. */
  get isForeign(): boolean {
    return this.#isForeign;
  }

  /**
   * The letters that were neither replayed nor dropped, oldest first. A record that has two dead
   * letters, since its process was killed in between, is there once.
   */
  get open(): readonly FailedRecord[] {
    return [...this.#open];
  }

  /**
   * Checks that `finish` can store the marks of these letters. Call it before they are sent again.
   * @throws MillraceError `OFFSET_METADATA_TOO_LARGE` when finished and open letters of a partition
   *   would alternate more than about 21,000 times
   */
  checkFinish(letters: readonly FailedRecord[]): void {
    const places = this.#without(letters).flatMap((letter) => listingOf(letter)?.place ?? []);
    for (const [partition, open] of Map.groupBy(places, (place) => place.partition)) {
      open.sort((one, other) => one.offset - other.offset);
      const gaps = open.map(({ from }, at) => ({
        from: (open[at - 1]?.offset ?? -1) + 1,
        to: from,
      }));
      const finished = gaps.filter(({ from, to }) => from < to);
      if (encodeMarks(finished) === undefined) {
        const { topic } = this.#source;
        const message = `${topic}-${partition}: finished and open letters would alternate ${finished.length} times, and ${TOO_MANY_MARKS}`;
        throw new MillraceError("OFFSET_METADATA_TOO_LARGE", message, {
          details: { topic, partition },
        });
      }
    }
  }

  /**
   * Marks these letters as done, permanently and for every reader of this topic.
   * @throws MillraceError as `checkFinish`; no letter is marked then
   */
  async finish(letters: readonly FailedRecord[]): Promise<void> {
    this.checkFinish(letters);
    const hasRetries = letters.some(({ record }) => retried.has(record));
    await settleLetters(this.#source, { action: "drop", letters, hasRetries });
    this.#open = this.#without(letters);
  }

  #without(letters: readonly FailedRecord[]): FailedRecord[] {
    const nameOf = ({ record }: FailedRecord): string => `${record.partition}@${record.offset}`;
    const names = new Set(letters.map(nameOf));
    return this.#open.filter((letter) => !names.has(nameOf(letter)));
  }
}

/** Reads the letters of a dead-letter topic. */
export async function readDeadLetters(
  client: ClusterClient,
  topic: string,
  signal?: AbortSignalLike | undefined,
): Promise<DeadLetterTopic> {
  return await DeadLetterTopic.read(client, topic, signal);
}
