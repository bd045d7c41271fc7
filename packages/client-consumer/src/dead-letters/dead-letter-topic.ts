// The records of a dead-letter topic, and which of them are done with: a group of their own
// remembers it.

import {
  AbortSource,
  type ClusterClient,
  linkSignals,
  optional,
  readOptions,
  refusal,
  textOf,
  throwIfAborted,
  trueOrFalse,
  warnerOf,
  withDefault,
} from "@millrace/client-core";
import {
  firstRecordHeader,
  isMillraceError,
  JOB_TOKEN_HEADER,
  MillraceError,
  type Offset,
  RECORD_ID_HEADER,
  RecordBatchBuilder,
  reasonOf,
  replayOriginHeader,
  replaySealHeader,
  replayTargetHeader,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { Budget, counted } from "@millrace/runtime";
import { type DeadLetter, originalHeaders } from "../processing/dead-letters.js";
import { carriedJobId } from "../queue/job-names.js";
import type { DeadLetterMarks, LockOptions, Span, Spans } from "./dead-letter-marks.js";
import { PagePlan, type PageRanges } from "./dead-letter-pages.js";
import { findRepeats, type LetterPlace, type Repeats } from "./dead-letter-repeats.js";
import {
  checksumOf,
  type Entry,
  type FailedRecord,
  LetterSource,
  storyOf,
  subjectOf,
} from "./dead-letter-source.js";
import type { FoundLetter } from "./find-letters.js";
import { firstRecordOf, hasGeneratedId, jobIdOfLetter, withJobId } from "./job-letters.js";
import type { Source } from "./replay-evidence.js";

export type { FailedRecord };

/** `originalOf` has no client, so it asks the one that has read the letter. */
const readers = new WeakMap<FailedRecord["record"], LetterSource>();

/** `read` waits no longer for the kinds of the groups, which only `originalOf` needs. */
const GROUP_LOOK_UP_MS = 5_000;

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
  const source = readers.get(letter.record);
  const isForFailed = !allGroups && named === undefined && letter.origin?.topic === topic;
  if (isForFailed && (letter.group === null || source?.groups.isOrphan(letter) === true)) {
    throw new MillraceError(
      "INVALID_ARGUMENT",
      "originalOf: the letter names no group, or its group is gone; pass { allGroups: true } to send it to every reader, or name a group",
      { fatal: false },
    );
  }
  const jobId =
    source &&
    keptJobId(source, letter, topic, (text) =>
      warnerOf(source.place.client.runtime.logger)(`originalOf: ${text}`, "continuing"),
    );
  const group = isForFailed ? (letter.group ?? undefined) : named;
  return recordOf(letter, topic, { group, jobId });
}

/** Returns the id that the letter's job keeps in this topic; undefined for a record that is no job there. */
function keptJobId(
  { groups, marks }: LetterSource,
  letter: FailedRecord,
  topic: string,
  warn: (text: string) => void,
): string | undefined {
  if (letter.origin?.topic !== topic) {
    return undefined;
  }
  const doubt = groups.doubtAbout(letter);
  if (doubt !== undefined) {
    warn(doubt);
  }
  const isJob = groups.isJob(letter);
  marks.hasRetries ||= isJob && hasGeneratedId(letter);
  return isJob ? jobIdOfLetter(letter) : undefined;
}

/** Returns the record that runs a letter again: for one group or for all, and under a job's id. */
export function recordOf(
  letter: FailedRecord,
  topic: string,
  { group, jobId }: { readonly group: string | undefined; readonly jobId: string | undefined },
): Omit<DeadLetter, "timestamp"> {
  const { origin, record } = letter;
  const target =
    group === undefined
      ? []
      : [replaySealHeader(record.key, record.value), replayTargetHeader(topic, group)];
  const own =
    jobId === undefined || jobId === carriedJobId(record)
      ? originalHeaders(record)
      : withJobId(originalHeaders(record), jobId);
  const hasJobId = own.some(({ key }) => key === RECORD_ID_HEADER || key === JOB_TOKEN_HEADER);
  const mark = hasJobId && origin?.topic === topic ? [replayOriginHeader(origin)] : [];
  const first = firstRecordOf(letter);
  const age = first?.topic === topic ? [firstRecordHeader(first)] : [];
  const headers = [...own, ...age, ...mark, ...target];
  return { topic, key: record.key, value: record.value, headers };
}

/** Numbers that say what went wrong: `HTTP 404`, `status code 503`, `exit code 1`. */
const codes = /\b(?:http(?:\/[\d.]+)?|status(?:code)?|smtp|code|errno|exit)\W{1,3}\d{1,3}\b/;
/**
 * All else is about the one record: places (`orders-5@17`), mail addresses, UUIDs, hexadecimal
 * ids, and numbers, also as parts of a date, an address or an amount.
 */
const particulars =
  /[\w.+-]{1,64}@[\w.-]{1,255}\.[a-z]{2,}|[\w.-]+-\d+@\d+|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|\b(?=[a-f]*\d)[\da-f]{4,}\b|\b\d+(?:[-.,:T]\d+)*/;
const numbers = new RegExp(`(${codes.source})|${particulars.source}`, "gi");

/**
 * A failure's cause without what is about the one record, so that failures of one kind have one.
 */
export const kindOfFailure = (cause: string): string =>
  cause.replace(numbers, (_, code?: string) => code ?? "#");

/** Chooses, under the lock, which letters are still due. Its `afterSend` must not reject. */
export type ReplayGuard = (
  letters: readonly FailedRecord[],
  warn: (text: string) => void,
) => Promise<{
  readonly due: readonly FailedRecord[];
  afterSend?(sent: readonly FailedRecord[]): Promise<void>;
}>;

interface ReplayStep extends LockOptions {
  /** Whether every group gets the letter's record. One such record finishes the letters of all groups. */
  readonly isForAll: (letter: FailedRecord) => boolean;
  /** The topic for all records. Default: each letter's source. */
  readonly to?: string | undefined;
  /** `jobId` is undefined for a record that is no job in its target. */
  readonly send: (letter: FailedRecord, jobId: string | undefined) => Promise<unknown>;
  readonly guard?: ReplayGuard | undefined;
}

export interface ReplayOutcome {
  readonly sentCount: number;
  /** The errors of the letters that stay open. */
  readonly errors: readonly unknown[];
}

/** A page of `readPages` ends with this many letters, or with this many bytes of them. */
const PAGE_LETTERS = new Budget("dead.page.letters", 10_000);
const PAGE_BYTES = new Budget("dead.page.bytes", 32 * 1024 * 1024);

/**
 * The content of a dead-letter topic at the time of reading, and the marks of its finished letters.
 */
export class DeadLetterTopic {
  readonly #source: LetterSource;
  /** The letters of each failure. */
  readonly #byStory = new Map<string, Entry[]>();
  readonly #bySubject = new Map<string, LetterPlace[]>();
  /** Of a page: the letters of the records that have several, on whichever page they are. */
  readonly #repeats: Repeats;

  private constructor(source: LetterSource, repeats: Repeats = new Map()) {
    this.#source = source;
    this.#repeats = repeats;
  }

  /** Reads the open letters. @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, ... */
  static async read(
    client: ClusterClient,
    topic: string,
    signal?: AbortSignalLike | undefined,
  ): Promise<DeadLetterTopic> {
    const source = await LetterSource.open({ client, topic, signal });
    const letters = new DeadLetterTopic(source);
    for await (const entry of source.read()) {
      letters.#take(entry);
    }
    const all = [...letters.#byStory.values()].flat().map(({ letter }) => letter);
    for (const { record } of all) {
      readers.set(record, source);
    }
    await tryToLookUpGroups(source, all);
    return letters;
  }

  /** @internal As `read`, for the letters that a search has found. */
  static async readAt(place: Source, found: readonly FoundLetter[]): Promise<DeadLetterTopic> {
    const source = await LetterSource.open(place, found);
    const letters = new DeadLetterTopic(source);
    for await (const entry of source.readFound(found)) {
      letters.#take(entry);
    }
    return letters;
  }

  /**
   * @internal As `read`, with one page in memory at a time. The oldest page comes first, and each
   * failure is on one page. Each iteration reads the letters again, unless they fit into one page.
   */
  static async readPages(
    client: ClusterClient,
    topic: string,
    {
      pageLetters = PAGE_LETTERS.limit,
      signal,
    }: { pageLetters?: number; signal?: AbortSignalLike },
  ): Promise<AsyncIterable<DeadLetterTopic> & { readonly isForeign: boolean }> {
    const source = await LetterSource.open({ client, topic, signal });
    const plan = new PagePlan();
    const repeats = await findRepeats(
      () => source.read(),
      ({ letter: { failedAtMs, record } }) =>
        plan.add(
          record.partition,
          record.offset,
          failedAtMs,
          RecordBatchBuilder.estimateBytes(record),
        ),
    );
    const earlier = new Set(
      [...repeats.values()].flatMap((places) =>
        supersededIn(places).map(({ partition, span }) => `${partition}@${span.to - 1}`),
      ),
    );
    const isLast = (partition: number, offset: Offset): boolean =>
      !earlier.has(`${partition}@${offset}`);
    const planned = plan.pages({ letters: pageLetters, bytes: PAGE_BYTES.limit }, isLast);
    const readPage = async (ranges: PageRanges): Promise<DeadLetterTopic> => {
      const page = new DeadLetterTopic(source, repeats);
      for await (const entry of source.read(ranges)) {
        if (isLast(entry.partition, entry.letter.record.offset)) {
          page.#take(entry);
        }
      }
      return page;
    };
    const only = planned.length === 1 ? await readPage(planned[0] as PageRanges) : undefined;
    async function* pages(): AsyncGenerator<DeadLetterTopic> {
      for (const ranges of planned) {
        yield only ?? (await readPage(ranges));
      }
    }
    return { isForeign: source.isForeign, [Symbol.asyncIterator]: pages };
  }

  /** True if the topic has open records, and none of them names a source. They are probably no dead letters. */
  get isForeign(): boolean {
    return this.#source.isForeign;
  }

  /**
   * The letters that were neither replayed nor dropped, oldest first. A record that has two dead
   * letters, since its process was killed in between, is there once.
   */
  get open(): readonly FailedRecord[] {
    const isOpen = ({ letter: { record } }: Entry): boolean =>
      !this.#source.marks.isDone(record.partition, record.offset);
    return [...this.#byStory.values()]
      .flatMap((entries) => entries.findLast(isOpen)?.letter ?? [])
      .sort((one, other) => one.failedAtMs - other.failedAtMs);
  }

  /**
   * Checks that `finish` can store the marks of these letters. Call it before they are sent again.
   * @throws MillraceError `OFFSET_METADATA_TOO_LARGE` when finished and open letters of a partition
   *   would alternate more than about 21,000 times
   */
  checkFinish(letters: readonly FailedRecord[]): void {
    this.#source.marks.check(this.#spansOf(letters));
  }

  /** @internal As `checkFinish`, and proves that the caller may finish letters permanently. */
  async demandFinish(letters: readonly FailedRecord[]): Promise<void> {
    if (letters.length > 0) {
      await demandOwnTopic(this.#source.place);
    }
    await this.#source.marks.demandWritable(this.#spansOf(letters));
  }

  /**
   * Marks these letters as done, permanently and for every reader of this topic.
   * @throws MillraceError as `checkFinish`; no letter is marked then
   */
  async finish(letters: readonly FailedRecord[]): Promise<void> {
    await this.#source.marks.add(this.#spansOf(letters));
  }

  /** @internal Resolves to those of the letters that are of queues. */
  async jobsAmong(letters: readonly FailedRecord[]): Promise<FailedRecord[]> {
    const { groups, place } = this.#source;
    await groups.lookUp(place, letters);
    return letters.filter((letter) => groups.isJob(letter));
  }

  /** @internal Resolves to the timestamp for a replay. A wrong clock would get it deleted or refused. */
  async replayTime(): Promise<number> {
    const { brokerClock, runtime } = this.#source.place.client;
    await brokerClock?.renew();
    const nowMs = Math.floor(runtime.clock.nowMs());
    return brokerClock?.timestampFor(nowMs) ?? nowMs;
  }

  /** @internal Returns the marks of the letters that a retry has found superseded. */
  supersededMarks(): DeadLetterMarks {
    return this.#source.marks.superseded();
  }

  /**
   * @internal Returns a name that the letter shares with those of other groups which have failed on
   * the same record; undefined if there are none.
   */
  sharedNameOf(letter: FailedRecord): string | undefined {
    const isShared = this.#placesOf(letter, true).length > this.#placesOf(letter, false).length;
    return isShared ? `${subjectOf(letter)}${checksumOf(letter)}` : undefined;
  }

  /**
   * @internal Sends those of the letters that are still open, and marks those that are stored, even
   * when others fail. Programs that do so at the same time take turns.
   */
  async replay(
    letters: readonly FailedRecord[],
    { guard, isForAll, send, to, ...lock }: ReplayStep,
  ): Promise<ReplayOutcome> {
    const source = this.#source;
    const { groups, marks, place } = source;
    const topicOf = ({ origin }: FailedRecord): string => to ?? origin?.topic ?? "";
    const isOpen = ({ record }: FailedRecord): boolean =>
      !marks.isDone(record.partition, record.offset);
    await groups.lookUp(
      place,
      letters.filter((letter) => letter.origin?.topic === topicOf(letter)),
    );
    return await marks.exclusively(lock, async () => {
      const due = new Map<FailedRecord | string, FailedRecord>();
      for (const letter of letters.filter(isOpen)) {
        const name = (isForAll(letter) && this.sharedNameOf(letter)) || letter;
        // The one record for several groups must have the id if a queue is among them.
        if (!due.has(name) || groups.isJob(letter)) {
          due.set(name, letter);
        }
      }
      const open = [...due.values()];
      await marks.demandWritable(this.#spansOf(open, isForAll));
      const guarded = open.length > 0 ? await guard?.(open, lock.warn) : undefined;
      const chosen = guarded?.due ?? open;
      if (chosen.length === 0) {
        return { sentCount: 0, errors: [] };
      }
      throwIfAborted(lock.signal);
      const outcomes = await Promise.allSettled(
        chosen.map((letter) => send(letter, keptJobId(source, letter, topicOf(letter), lock.warn))),
      );
      const sent = chosen.filter((_, at) => outcomes[at]?.status === "fulfilled");
      const checked = guarded?.afterSend?.(sent);
      try {
        await marks.add(this.#spansOf(sent, isForAll));
      } catch (cause) {
        throw unmarkedError(place.topic, sent.length, cause);
      } finally {
        await checked;
      }
      const errors = outcomes.flatMap((each) => (each.status === "rejected" ? [each.reason] : []));
      return { sentCount: sent.length, errors };
    });
  }

  #take(entry: Entry): void {
    const letter = { ...entry.letter, record: entry.letter.record.copy() };
    const own = { ...entry, letter };
    append(this.#byStory, entry.story, own);
    append(this.#bySubject, entry.subject, own);
  }

  #placesOf(letter: FailedRecord, ofAllGroups: boolean): LetterPlace[] {
    const subject = subjectOf(letter);
    const story = storyOf(letter);
    const places = this.#repeats.get(subject) ?? this.#bySubject.get(subject) ?? [];
    return places.filter(
      (place) => place.story === story || (ofAllGroups && place.checksum === checksumOf(letter)),
    );
  }

  #spansOf(letters: readonly FailedRecord[], isForAll?: ReplayStep["isForAll"]): Spans {
    const spans = new Map<number, Span[]>();
    for (const letter of letters) {
      for (const { partition, span } of this.#placesOf(letter, isForAll?.(letter) ?? false)) {
        append(spans, partition, span);
      }
    }
    return spans;
  }
}

/** A mirror takes its marks from its source, which would open the letters again. */
async function demandOwnTopic({ client, signal, topic }: Source): Promise<void> {
  const { body } = await client.retry(
    () => client.request("any", "describeTopics", { topics: [topic] }, { signal }),
    { signal, timeoutMs: client.requestTimeoutMs, isIdleTimeout: true },
  );
  const reason = body.topics[0]?.readOnlyReason;
  if (reason !== undefined) {
    throw new MillraceError("POLICY_VIOLATION", `the letters cannot be dropped here: ${reason}`);
  }
}

/** `originalOf` warns of a group whose kind stays unknown. */
async function tryToLookUpGroups(
  { groups, place }: LetterSource,
  letters: readonly FailedRecord[],
): Promise<void> {
  const timeout = new AbortSource();
  const timer = place.client.runtime.clock.setTimer(GROUP_LOOK_UP_MS, () =>
    timeout.abort("timeout"),
  );
  const { signal, unlink } = linkSignals([place.signal, timeout.signal]);
  await groups.lookUp({ ...place, signal }, letters).catch(() => undefined);
  timer.cancel();
  unlink();
  throwIfAborted(place.signal);
}

function unmarkedError(topic: string, changed: number, cause: unknown): MillraceError {
  const message = `sent ${counted(changed, "record")} again, but could not finish their letters in ${topic}; drop those, or a replay sends them once more: ${reasonOf(cause)}`;
  const code = isMillraceError(cause) ? cause.code : "UNKNOWN_SERVER_ERROR";
  return new MillraceError(code, message, { cause, retriable: false, details: { changed } });
}

/** Returns the letters for which a later one of the same failure stands. */
function supersededIn(places: readonly LetterPlace[]): LetterPlace[] {
  const last = new Map(places.map((place) => [place.story, place]));
  return places.filter((place) => last.get(place.story) !== place);
}

function append<Key, Item>(lists: Map<Key, Item[]>, key: Key, item: Item): void {
  const list = lists.get(key) ?? [];
  lists.set(key, list);
  list.push(item);
}

/** Reads the letters of a dead-letter topic. */
export async function readDeadLetters(
  client: ClusterClient,
  topic: string,
  signal?: AbortSignalLike | undefined,
): Promise<DeadLetterTopic> {
  return await DeadLetterTopic.read(client, topic, signal);
}
