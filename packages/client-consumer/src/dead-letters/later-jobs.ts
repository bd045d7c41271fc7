// Collects what a queue still knows about the other jobs of a failed job's id. A question that the
// caller may not ask, or that a broker does not know, leaves a gap in that history.

import { textBytes } from "@millrace/client-core";
import {
  isMillraceError,
  JOB_ERROR_HEADER,
  JOB_RECORD_HEADER,
  type Offset,
  parseFirstRecord,
  parseJobRecord,
  RECORD_COPY_HEADER,
  REPLAY_FIRST_HEADER,
  REPLAY_ORIGIN_HEADER,
  replayGroupIn,
  replayOriginIn,
  resultsTopicOf,
  SEARCHED_NAMES_MAX,
} from "@millrace/protocol";
import { groupBy } from "@millrace/runtime";
import { type JobPlace, placeName } from "../job-age.js";
import { type FoundRecord, logStartOf, partitionsOf, search, searchAll } from "./find-letters.js";
import type { Source } from "./replay-evidence.js";
import { undefinedIfRefused } from "./replay-history.js";

export interface JobStatus {
  readonly state: string;
  readonly jobId?: string;
  readonly partition?: number | null;
  readonly offset?: number | null;
}

/** The look-ups of the admin client, which this package cannot import. */
export interface JobLookUps {
  /** Resolves as `admin.queues.job` does. */
  readonly find: (job: JobPlace | { readonly jobId: string }) => Promise<JobStatus>;
  /** Resolves to those of the ids that a delayed job has. */
  readonly findDelayed: (jobIds: readonly string[]) => Promise<readonly string[]>;
}

export interface QueueSource extends Source, JobLookUps {
  readonly groupId: string;
}

export interface AgedJob extends JobPlace {
  /** The job's first record, as far as it is known. */
  readonly first: JobPlace;
}

export interface LaterRecord extends AgedJob {
  /** The failed record that it replays, as `PARTITION@OFFSET`. */
  readonly replayOf: string | undefined;
}

/** The first record of the oldest failed job of each id. */
export type Oldest = ReadonlyMap<string, JobPlace>;

/** The ids that are examined at once. */
const CONCURRENCY = 32;

export async function forEachId<Item>(
  items: IterableIterator<Item>,
  examine: (item: Item) => Promise<void>,
): Promise<void> {
  const work = async (): Promise<void> => {
    for (const item of items) {
      await examine(item);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
}

const headerOf = ({ headers }: Pick<FoundRecord, "headers">, name: string): string | undefined =>
  headers.findLast(({ key }) => key === name)?.value;

const startIn = (partition: number, oldest: JobPlace): Offset =>
  oldest.partition === partition && !oldest.isLost ? oldest.offset : 0;

/** Sets `isLost` in the places that are not checked yet. A refusal is left to the questions that follow. */
export async function findLost(source: Source, places: readonly JobPlace[]): Promise<void> {
  const open = places.filter(
    ({ isLost, timestamp }) => isLost === undefined && Number.isSafeInteger(timestamp),
  );
  for (const [partition, own] of groupBy(open, (place) => place.partition)) {
    own.sort((one, other) => one.offset - other.offset);
    const { partitions } =
      (await source.client.metadata
        .topic(source.topic, { signal: source.signal })
        .catch(undefinedIfUnavailable)) ?? {};
    for (
      let from = 0;
      partitions?.[partition] !== undefined && from < own.length;
      from += SEARCHED_NAMES_MAX
    ) {
      const some = own.slice(from, from + SEARCHED_NAMES_MAX);
      const found = await search(source, { partition, offset: 0, places: some }).catch(
        undefinedIfUnavailable,
      );
      for (const [at, place] of some.entries()) {
        place.isLost = found?.areLost?.[at];
      }
    }
  }
}

export class QueueHistory {
  /** The first question that was refused. */
  refusal: unknown;
  readonly #source: QueueSource;
  #delayed = new Set<string>();
  /** The partitions that may have a later record of each id. Most ids have none. */
  readonly #candidates = new Map<string, number[]>();
  /** For each partition and id, an offset behind the id's records and before those that were added since. */
  readonly #unseenFrom = new Map<number, Map<string, Offset>>();
  /** The offset of each partition's first record. */
  #starts: Promise<number[] | undefined> | undefined;
  #hasResults = true;

  private constructor(source: QueueSource) {
    this.#source = source;
  }

  static async of(source: QueueSource, oldest: Oldest): Promise<QueueHistory> {
    const history = new QueueHistory(source);
    // A job moves from the schedule to its topic, so this order cannot miss it.
    history.#delayed = new Set(await history.#ask(source.findDelayed([...oldest.keys()])));
    await history.#ask(history.#findCandidates(oldest));
    return history;
  }

  isDelayed(jobId: string): boolean {
    return this.#delayed.has(jobId);
  }

  find(job: Parameters<JobLookUps["find"]>[0]): Promise<JobStatus | undefined> {
    return this.#ask(this.#source.find(job));
  }

  /** Resolves to whether a record has only copied the id of other jobs, as from forwarded headers. */
  async hasCopiedId(jobId: string, place: JobPlace): Promise<boolean> {
    if (place.isLost || (!this.isDelayed(jobId) && !this.#candidates.has(jobId))) {
      return false;
    }
    const { offset, partition } = place;
    const found = await this.#ask(search(this.#source, { partition, offset, name: jobId }));
    const record = found?.record?.offset === offset ? found.record : undefined;
    const isCopy = record !== undefined && headerOf(record, RECORD_COPY_HEADER) !== undefined;
    // A retry is a copy too, and keeps its id even after retention has deleted its original.
    if (!isCopy || headerOf(record, REPLAY_ORIGIN_HEADER) !== undefined) {
      return false;
    }
    return ((await this.find(place))?.jobId ?? jobId) !== jobId;
  }

  /** Resolves to the id's records from `oldest` on; to none if that is the last one. */
  async recordsOf(jobId: string, oldest: JobPlace): Promise<LaterRecord[]> {
    const records = new Map<string, LaterRecord>();
    const read = async (partition: number): Promise<void> => {
      const wanted = { partition, name: jobId, offset: startIn(partition, oldest) };
      for await (const found of searchAll(this.#source, wanted)) {
        const record = await this.#aged(jobId, partition, found, records);
        if (record !== undefined) {
          records.set(placeName(record), record);
        }
      }
    };
    for (const partition of this.#candidates.get(jobId) ?? []) {
      await this.#ask(read(partition));
    }
    return [...records.values()];
  }

  /**
   * Resolves to the ids that have got a new job in the topic since the history was read. A job that is
   * still delayed will follow the retry.
   * @param retries the number of retries that the caller has sent for each id meanwhile
   */
  async findAdded(retries: ReadonlyMap<string, number>): Promise<string[]> {
    const added = new Set<string>();
    for (const [partition, unseenFrom] of this.#unseenFrom) {
      const ids = [...retries.keys()].filter((jobId) => unseenFrom.has(jobId));
      const suspects: string[] = [];
      for (const [offset, names] of groupBy(ids, (jobId) => unseenFrom.get(jobId) ?? 0)) {
        const request = { partition, offset, name: names[0] ?? null, names, withCounts: true };
        const { counts } = await search(this.#source, request);
        // Another partition may have got the retry.
        const expected = (jobId: string): number =>
          this.#unseenFrom.size === 1 ? (retries.get(jobId) ?? 0) : 0;
        suspects.push(...names.filter((it, at) => (counts?.[at] ?? Infinity) > expected(it)));
      }
      await forEachId(suspects.values(), async (name) => {
        const wanted = { partition, name, offset: unseenFrom.get(name) ?? 0 };
        for await (const found of searchAll(this.#source, wanted)) {
          if (headerOf(found, RECORD_COPY_HEADER) === undefined) {
            added.add(name);
          }
        }
      });
    }
    return [...added];
  }

  /** Resolves to whether the history may lack a job that is newer than this record. */
  async hasGapAfter(first: JobPlace): Promise<boolean> {
    const starts = await this.#logStarts();
    return (
      this.refusal !== undefined ||
      first.isLost === true ||
      starts.some((start, partition) => start > startIn(partition, first))
    );
  }

  /** Resolves to whether records behind this one are deleted in its own partition, where its id's jobs go. */
  async hasDeletedAfter({ isLost, offset, partition }: JobPlace): Promise<boolean> {
    return !isLost && ((await this.#logStarts())[partition] ?? 0) > offset + 1;
  }

  /** Resolves to the id's jobs that have a result. */
  async resultsOf(jobId: string): Promise<AgedJob[]> {
    const { topic } = this.#source;
    const results = { ...this.#source, topic: resultsTopicOf(topic) };
    const jobs: AgedJob[] = [];
    const read = async (): Promise<true> => {
      for await (const found of searchAll(results, { partition: 0, offset: 0, name: jobId })) {
        const job = parseJobRecord(topic, headerOf(found, JOB_RECORD_HEADER) ?? "");
        if (job !== undefined && headerOf(found, JOB_ERROR_HEADER) === undefined) {
          const first = parseFirstRecord(topic, headerOf(found, REPLAY_FIRST_HEADER));
          jobs.push({ ...job, first: first ?? job });
        }
      }
      return true;
    };
    // Most queues have no such topic.
    if (this.#hasResults && !(await read().catch(undefinedIfUnavailable))) {
      this.#hasResults = false;
    }
    return jobs;
  }

  async #ask<T>(question: Promise<T>): Promise<T | undefined> {
    try {
      return await question;
    } catch (error) {
      undefinedIfUnavailable(error);
      this.refusal ??= error;
      return undefined;
    }
  }

  async #findCandidates(oldest: Oldest): Promise<void> {
    const all = [...oldest];
    for (const partition of await partitionsOf(this.#source)) {
      const unseenFrom = new Map<string, Offset>();
      for (let from = 0; from < all.length; from += SEARCHED_NAMES_MAX) {
        const some = all.slice(from, from + SEARCHED_NAMES_MAX);
        const starts = some.map(([, it]) =>
          it.partition === partition && !it.isLost ? it.offset + 1 : 0,
        );
        const names = some.map(([jobId]) => jobId);
        const request = { partition, offset: Math.min(...starts), name: names[0] ?? null, names };
        const { lastOffsets = [] } = await search(this.#source, request);
        const end = Math.max(...starts, ...lastOffsets.map((last) => last + 1));
        for (const [at, jobId] of names.entries()) {
          unseenFrom.set(jobId, end);
          if ((lastOffsets[at] ?? Number.POSITIVE_INFINITY) >= (starts[at] ?? 0)) {
            this.#candidates.set(jobId, [...(this.#candidates.get(jobId) ?? []), partition]);
          }
        }
        this.#unseenFrom.set(partition, unseenFrom);
      }
    }
  }

  async #logStarts(): Promise<number[]> {
    this.#starts ??= this.#ask(this.#readStarts());
    return (await this.#starts) ?? [];
  }

  async #readStarts(): Promise<number[]> {
    const starts: number[] = [];
    const searched = [...this.#unseenFrom.keys()];
    // A caller that may not search the topic can still learn where it starts.
    for (const partition of searched.length > 0 ? searched : await partitionsOf(this.#source)) {
      starts[partition] = await logStartOf(this.#source, partition);
    }
    return starts;
  }

  /** Returns undefined for a replay that addresses another group. */
  async #aged(
    name: string,
    partition: number,
    found: FoundRecord,
    known: ReadonlyMap<string, LaterRecord>,
  ): Promise<LaterRecord | undefined> {
    const { groupId, topic } = this.#source;
    const headers = found.headers.map(({ key, value }) => ({ key, value: textBytes(value) }));
    if ((replayGroupIn(headers, topic) ?? groupId) !== groupId) {
      return undefined;
    }
    const place = { partition, offset: found.offset, timestamp: found.timestamp };
    const replayOf = replayOriginIn(headers, topic);
    if (replayOf === undefined || headerOf(found, RECORD_COPY_HEADER) === undefined) {
      return { ...place, first: place, replayOf };
    }
    // A retry that a release up to 0.9.0 has stored names only the record before it.
    const [formerPartition, offset = place.offset] = replayOf.split("@").map(Number);
    const isEarlier = formerPartition === partition && offset < place.offset;
    const named =
      parseFirstRecord(topic, headerOf(found, REPLAY_FIRST_HEADER)) ??
      (isEarlier ? { ...place, offset } : place);
    const before = known.get(placeName(named)) ?? (await this.#before(name, named, place, known));
    return { ...place, first: before?.first ?? named, replayOf };
  }

  /** Reads a record that lies before the searched range. */
  async #before(
    name: string,
    { offset, partition }: JobPlace,
    retry: JobPlace,
    known: ReadonlyMap<string, LaterRecord>,
  ): Promise<LaterRecord | undefined> {
    if (partition !== retry.partition || offset >= retry.offset) {
      return undefined;
    }
    const { record } = await search(this.#source, { partition, offset, name });
    return record?.offset === offset ? await this.#aged(name, partition, record, known) : undefined;
  }
}

function undefinedIfUnavailable(error: unknown): undefined {
  const isUnknown = isMillraceError(error) && error.code === "GROUP_ID_NOT_FOUND";
  return isUnknown ? undefined : undefinedIfRefused(error);
}
