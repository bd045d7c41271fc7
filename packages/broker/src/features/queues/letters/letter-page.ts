// The share of a dead-letter topic that one request examines: the oldest open letters behind its cursor.
// Letters depend on others of the same record or job id, which the index of names finds on any page.

import {
  commonRanges,
  mergeRanges,
  type Offset,
  type OffsetRange,
  parseJobRecord,
  type ResponseOf,
  rangesAt,
  recordIdProblem,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { type LetterFilter, matcherOf } from "./letter-filter.js";
import { type LetterTopic, StoredLetter } from "./letter-topic.js";
import type { FoundBatch, FoundRecord } from "./peer-log.js";

export type Cursor = ResponseOf<"settleLetters">["start"];

/** A page ends with this many letters, or with this many bytes of their batches. */
const PAGE_LETTERS = new Budget("dead.page.letters", 10_000);
const PAGE_BYTES = new Budget("dead.page.bytes", 16 * 1024 * 1024);

interface PageQuery {
  readonly filter: LetterFilter;
  readonly cursor: Cursor | null;
  /** The most letters that meet the filter. */
  readonly limit?: number;
  /** The page ends once the letters that meet the filter have this size. */
  readonly maxBytes?: number | undefined;
  /** Only the letters about this record. */
  readonly failed?:
    | { readonly partition: number; readonly offset: Offset; readonly timestamp: number }
    | undefined;
}

/** The letters of one partition that a page has not taken yet. */
interface Column {
  readonly partition: number;
  readonly batches: AsyncGenerator<FoundBatch>;
  rest: Iterator<FoundRecord>;
  head?: StoredLetter | undefined;
}

/** The letters of one group about one record. The last one that the request covers stands for them. */
interface Repeats {
  readonly letters: StoredLetter[];
  last?: StoredLetter;
}

const failureOf = ({ group, subject }: StoredLetter): string => JSON.stringify([subject, group]);

const byPlace = (one: StoredLetter, other: StoredLetter): number =>
  one.partition === other.partition
    ? one.offset - other.offset
    : one.timestamp - other.timestamp || one.partition - other.partition;

/** Resolves to the offsets of each partition that can meet the query; undefined if all can. */
async function candidatesOf(
  topic: LetterTopic,
  { failed, filter }: PageQuery,
): Promise<OffsetRange[][] | undefined> {
  const { jobIds, places, source } = filter;
  if (places !== undefined) {
    const byPartition = Map.groupBy(places, ({ partition }) => partition);
    return topic.logs.map(({ partition }) =>
      mergeRanges(
        (byPartition.get(partition) ?? []).map(({ from, offset }) => ({
          from: Math.min(from, offset),
          to: offset + 1,
        })),
      ),
    );
  }
  if (failed !== undefined) {
    return (await topic.find({ failedOffsets: [failed.offset] })).map(rangesAt);
  }
  if (jobIds === undefined || source === undefined) {
    return undefined;
  }
  // Only the letter of a retry carries a generated id.
  const failedOffsets = jobIds.flatMap((jobId) => parseJobRecord(source, jobId)?.offset ?? []);
  return (await topic.find({ jobIds, failedOffsets })).map(rangesAt);
}

export class LetterPage {
  readonly start: Cursor;
  next: Cursor | null = null;
  /** The page's letters that meet the filter, oldest first, and one for each failure. */
  chosen: readonly StoredLetter[] = [];
  /** Whether none of the page's records names a source; null without records. */
  isForeign: boolean | null = null;
  readonly #topic: LetterTopic;
  readonly #matches: (letter: StoredLetter) => boolean;
  /** The page's letters and their relatives, by their subject. */
  readonly #known = new Map<string, StoredLetter[]>();
  /** By failure, for the records that have several letters. */
  readonly #repeats = new Map<string, Repeats>();
  /** The page has all open letters, so no relative is missing. */
  #isWhole = false;

  private constructor(topic: LetterTopic, { cursor, failed, filter }: PageQuery) {
    this.#topic = topic;
    this.start = cursor ?? {
      startedAt: topic.askedAtMs,
      from: topic.logs.map(() => 0),
      to: topic.logs.map(({ bounds }) => bounds.end),
    };
    const matches = matcherOf(filter, this.start.startedAt);
    const isOfFailed = ({ origin }: StoredLetter): boolean =>
      origin?.offset === failed?.offset &&
      origin?.partition === failed?.partition &&
      origin?.timestamp === failed?.timestamp;
    this.#matches = failed === undefined ? matches : (it) => isOfFailed(it) && matches(it);
  }

  static async read(topic: LetterTopic, query: PageQuery): Promise<LetterPage> {
    const page = new LetterPage(topic, query);
    const candidates = await candidatesOf(topic, query);
    const matching = await page.#scan(candidates, query);
    const { from, to } = page.start;
    page.#isWhole =
      candidates === undefined &&
      page.next === null &&
      topic.logs.every(({ bounds }, at) => from[at] === 0 && (to[at] ?? 0) >= bounds.end);
    if (query.failed === undefined && !page.#isWhole) {
      await page.#addRelatives({
        failedOffsets: [...new Set(matching.flatMap(({ place }) => place?.offset ?? []))],
      });
    }
    page.chosen = matching.filter((letter) => page.#standsForFailure(letter));
    return page;
  }

  /** Whether the request is about this letter, on whichever page it is. */
  isChosen(letter: StoredLetter): boolean {
    return this.#isInRange(letter) && this.#matches(letter) && this.#standsForFailure(letter);
  }

  /** Returns the open letters about the same record, of any group, with this one. */
  aboutRecordOf({ subject }: StoredLetter): readonly StoredLetter[] {
    return this.#known.get(subject) ?? [];
  }

  /** Returns the open letters of the same failure, with this one. A crash can leave several. */
  ofFailure(letter: StoredLetter): readonly StoredLetter[] {
    return this.#repeatsOf(letter)?.letters ?? [letter];
  }

  /** Resolves to one letter for each open failure that may have the job id of one of these. */
  async withJobIdsOf(letters: readonly StoredLetter[]): Promise<StoredLetter[]> {
    const jobIds = new Set(
      letters.flatMap(({ carriedId = "" }) => (recordIdProblem(carriedId) ? [] : carriedId)),
    );
    await this.#addRelatives({ jobIds: [...jobIds] });
    return [...this.#known.values()]
      .flat()
      .filter(
        (it) =>
          it.carriedId !== undefined && jobIds.has(it.carriedId) && this.#standsForFailure(it),
      );
  }

  #isInRange({ offset, partition }: StoredLetter): boolean {
    return offset < (this.start.to[partition] ?? 0);
  }

  #repeatsOf(letter: StoredLetter): Repeats | undefined {
    return this.aboutRecordOf(letter).length > 1 ? this.#repeats.get(failureOf(letter)) : undefined;
  }

  #standsForFailure(letter: StoredLetter): boolean {
    const repeats = this.#repeatsOf(letter);
    return repeats === undefined || repeats.letters.length === 1 || repeats.last === letter;
  }

  #add(letter: StoredLetter): void {
    const others = this.#known.get(letter.subject);
    if (others === undefined) {
      this.#known.set(letter.subject, [letter]);
      return;
    }
    others.push(letter);
    for (const added of others.length === 2 ? others : [letter]) {
      const repeats = this.#repeats.get(failureOf(added)) ?? { letters: [] };
      this.#repeats.set(failureOf(added), repeats);
      repeats.letters.push(added);
      if (this.#isInRange(added) && (!repeats.last || byPlace(repeats.last, added) < 0)) {
        repeats.last = added;
      }
    }
  }

  async #addRelatives(names: Parameters<LetterTopic["find"]>[0]): Promise<void> {
    if (!this.#isWhole && (names.jobIds ?? names.failedOffsets ?? []).length > 0) {
      const known = new Set([...this.#known.values()].flat().map(({ name }) => name));
      const found = await this.#topic.find(names);
      const missing = found.map((own, partition) =>
        own.filter((it) => !known.has(`${partition}@${it}`)),
      );
      for (const letter of await this.#topic.readAt(missing, { isBrief: true })) {
        this.#add(letter);
      }
    }
  }

  /** Merges the partitions by the time of failure, and resolves to the letters that meet the filter. */
  async #scan(
    candidates: OffsetRange[][] | undefined,
    { limit = PAGE_LETTERS.limit, maxBytes = Number.POSITIVE_INFINITY }: PageQuery,
  ): Promise<StoredLetter[]> {
    const { start } = this;
    const topic = this.#topic;
    let [count, bytes, matchingBytes] = [0, 0, 0];
    const advance = (column: Column): Promise<void> | undefined => {
      const { done, value } = column.rest.next();
      column.head = done ? undefined : new StoredLetter(column.partition, value);
      return done ? refill(column) : undefined;
    };
    const refill = async (column: Column): Promise<void> => {
      await topic.steps.next();
      const { done, value } = await column.batches.next();
      if (!done) {
        bytes += value.bytes;
        column.rest = value.found.values();
        await advance(column);
      }
    };
    const columns = topic.logs.map((log): Column => {
      const { partition } = log;
      const open = topic.openIn(partition, {
        from: start.from[partition] ?? 0,
        to: start.to[partition] ?? 0,
      });
      const ranges = candidates ? commonRanges(open, candidates[partition] ?? []) : open;
      return { partition, batches: log.read(ranges), rest: [].values() };
    });
    await Promise.all(columns.map(refill));
    const timeOf = ({ head }: Column): number => head?.failedAtMs ?? Number.POSITIVE_INFINITY;
    const matching: StoredLetter[] = [];
    for (
      bytes = 0;
      count < PAGE_LETTERS.limit &&
      bytes < PAGE_BYTES.limit &&
      matching.length < limit &&
      matchingBytes < maxBytes;
      count++
    ) {
      const oldest = columns.reduce((one, other) => (timeOf(other) < timeOf(one) ? other : one));
      const letter = oldest.head;
      if (letter === undefined) {
        break;
      }
      this.#add(letter);
      this.isForeign = (this.isForeign ?? !topic.hasLaterMarks) && letter.origin === undefined;
      if (this.#matches(letter)) {
        matching.push(letter);
        matchingBytes += letter.sizeBytes;
      }
      const reading = advance(oldest);
      if (reading !== undefined) {
        await reading;
      }
    }
    if (columns.some(({ head }) => head !== undefined)) {
      this.next = {
        ...start,
        from: columns.map(({ head, partition }) => head?.from ?? start.to[partition] ?? 0),
      };
    }
    return matching;
  }
}
