// The record ids within a partition's window, for one leader epoch. The partition's name index
// gives the offsets, and each of them is confirmed in the log.

import {
  type BatchHeader,
  type FirstRecord,
  MillraceError,
  nameKinds,
  type Offset,
  reasonOf,
} from "@millrace/protocol";
import { Budget, steadyTime } from "@millrace/runtime";
import { deduplicationSlackMs, type NameIndex, type NameQuery } from "@millrace/storage";
import { windowStartMs } from "../names/partition-names.js";
import type { WholeLog, WholeSlice } from "../whole-log.js";
import type { BrokerIds } from "./broker-ids.js";
import { unpack } from "./id-batch.js";
import { IdCount } from "./id-count.js";
import { type IdQuery, type IdRecord, idRecordsOf } from "./id-record.js";
import { INDEX_SUBJECT, waitFor } from "./wait-for.js";

/** The offsets of one hash are fetched in pages, because a constant `Idempotency-Key` has very many. */
const PAGE_OFFSETS = new Budget("deduplication.page.offsets", 256);
/** Up to this lag, indexing is cheaper than searching the log for the window's start. */
const LAG_OFFSETS_MAX = 4096;
const PERIODS_PER_WINDOW = 256;
/** A clock that goes back by less than this is being corrected for its drift. */
const CLOCK_STEP_MS = 1_000;

/** The producer that asks. The records of its own open transaction count as stored. */
export type Asker = Pick<BatchHeader, "producerId" | "producerEpoch">;

export interface StoredIds {
  readonly header: BatchHeader;
  readonly records: ReadonlyMap<Offset, IdRecord>;
  readonly state: "open" | "aborted" | "committed";
}

/** An offset at which the index expects the id of the query at `place`. */
interface Candidate {
  readonly query: IdQuery;
  readonly place: number;
  readonly offset: Offset;
}

/** The offsets of the records that the query at `place` may repeat. */
interface OffsetLists extends Omit<Candidate, "offset"> {
  /** All with its id. */
  ids: readonly Offset[];
  readonly requestHash: number;
  /** A page of those under `requestHash`. */
  requests: readonly Offset[];
}

const candidatesOf = ({ place, query }: OffsetLists, offsets: readonly Offset[]): Candidate[] =>
  offsets.map((offset) => ({ query, place, offset }));

/** An unreadable log is no fault of the sender's batch, so the sender may try again. */
function asRetriable(cause: unknown): never {
  const message = `the record ids cannot be read: ${reasonOf(cause)}`;
  throw new MillraceError("KAFKA_STORAGE_ERROR", message, { cause });
}

/** The offsets that the index has for some hashes. */
export interface Hits {
  readonly asked: readonly number[];
  /** The first page of offsets, for each hash that has any. */
  readonly offsets: ReadonlyMap<number, readonly Offset[]>;
}

const noHits: Hits = { asked: [], offsets: new Map() };

export class IdWindow {
  readonly windowMs: number;
  readonly #log: WholeLog;
  readonly #broker: BrokerIds;
  readonly #index: NameIndex;
  readonly #count: IdCount;
  /** The window has no id before this offset. */
  #from: Offset = 0;
  /** `#from` and the count may leave out the ids from before this time. */
  #forgottenBeforeMs: number;
  #loading: Promise<void> | undefined;
  #isCounted = false;
  #isClosed = false;

  constructor(log: WholeLog, index: NameIndex, broker: BrokerIds, windowMs: number) {
    this.windowMs = windowMs;
    this.#log = log;
    this.#broker = broker;
    this.#index = index;
    this.#count = new IdCount(windowMs / PERIODS_PER_WINDOW);
    this.#forgottenBeforeMs = this.#startMs;
    broker.windows.add(this);
  }

  get isLoaded(): boolean {
    return this.#isCounted && this.#index.coveredTo(this.#from) >= this.#log.logEndOffset;
  }

  /** Whether the clock has gone back, so that the window has ids that had expired. */
  get hasForgotten(): boolean {
    return this.#startMs < this.#forgottenBeforeMs - CLOCK_STEP_MS;
  }

  /** The index's memory, while the window has ids. */
  get sizeBytes(): number {
    return this.#count.total > 0 ? this.#index.sizeBytes : 0;
  }

  get #startMs(): number {
    return windowStartMs(steadyTime(this.#broker.runtime.clock), this.windowMs);
  }

  get #query(): NameQuery {
    return { from: this.#from, sinceMs: this.#startMs, limit: PAGE_OFFSETS.limit };
  }

  /** False means that the window has none of the hashes. */
  mayHave(hashes: readonly number[]): boolean {
    return this.#index.mayHave(hashes, this.#query);
  }

  /** Counts ids against the broker's limit. */
  count(ids: number, timeMs: number): void {
    this.#count.add(ids, timeMs);
    this.#broker.idCount += ids;
  }

  expire(): void {
    const startMs = this.#startMs;
    this.#forgottenBeforeMs = Math.max(this.#forgottenBeforeMs, startMs);
    this.#broker.idCount -= this.#count.expire(startMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#broker.idCount -= this.#count.total;
    this.#broker.windows.delete(this);
  }

  /** @throws MillraceError if the leadership or the window has changed */
  assertOpen(): void {
    if (this.#isClosed) {
      const message = "the partition's leader or window changed during the search for a record id";
      throw new MillraceError("LEADER_NOT_AVAILABLE", message);
    }
  }

  /** Indexes what the window lacks. After a failure, the next call goes on from there. */
  load(): Promise<void> {
    this.#loading ??= this.#load().finally(() => {
      this.#loading = undefined;
    });
    return this.#loading;
  }

  async lookUp(hashes: readonly number[], part?: Partial<NameQuery>): Promise<Hits> {
    const found = this.#index.find(hashes, { ...this.#query, ...part }).catch(asRetriable);
    const matches = await waitFor(this.#broker.runtime.clock, INDEX_SUBJECT, found);
    const offsets = new Map(
      Array.from(matches, ([place, list]) => [hashes[place] as number, list]),
    );
    return { asked: hashes, offsets };
  }

  /**
   * Returns the stored record that each query repeats, by the query's place in the list. Of several
   * records that is the oldest, unless the newest is a replacement.
   * @param known a look-up since which no id was stored
   * @throws MillraceError `RECORD_ID_PENDING` if another producer's open transaction has an id
   */
  async find(
    queries: readonly IdQuery[],
    asker?: Asker,
    known = noHits,
  ): Promise<Map<number, FirstRecord>> {
    const lists = await this.#listsOf(queries, known);
    const newest = lists.flatMap((list) =>
      list.ids.length + list.requests.length > 1 ? candidatesOf(list, list.ids.slice(-1)) : [],
    );
    const found = await this.#confirm(newest, asker, (record) => record.isReplacement);
    let open = lists.filter(({ place }) => !found.has(place));
    while (open.length > 0) {
      const candidates = open.flatMap((list) =>
        candidatesOf(list, [...list.ids, ...list.requests]),
      );
      for (const [place, first] of await this.#confirm(candidates, asker, () => true)) {
        found.set(place, first);
      }
      open = open.filter(
        ({ place, requests }) => !found.has(place) && requests.length === PAGE_OFFSETS.limit,
      );
      for (const list of open) {
        list.ids = [];
        list.requests = await this.#offsetsAfter(
          list.requestHash,
          list.requests,
          PAGE_OFFSETS.limit,
        );
      }
    }
    this.assertOpen();
    return found;
  }

  async #listsOf(queries: readonly IdQuery[], known: Hits): Promise<OffsetLists[]> {
    const hashed = queries.map((query, place) => {
      const idHash = this.#broker.hash(query.id);
      return {
        query,
        place,
        idHash,
        requestHash: this.#broker.requestHash(query.id, idHash, query.digest),
      };
    });
    const hashes = hashed.flatMap(({ idHash, requestHash }) => [idHash, requestHash]);
    const asked = new Set(known.asked);
    const { offsets } = hashes.every((hash) => asked.has(hash)) ? known : await this.lookUp(hashes);
    const lists: OffsetLists[] = [];
    for (const { idHash, place, query, requestHash } of hashed) {
      let ids = offsets.get(idHash) ?? [];
      if (ids.length === PAGE_OFFSETS.limit) {
        ids = ids.concat(await this.#offsetsAfter(idHash, ids, Number.POSITIVE_INFINITY));
      }
      lists.push({ query, place, ids, requestHash, requests: offsets.get(requestHash) ?? [] });
    }
    return lists;
  }

  async #offsetsAfter(
    hash: number,
    page: readonly Offset[],
    limit: number,
  ): Promise<readonly Offset[]> {
    const from = (page.at(-1) as Offset) + 1;
    return (await this.lookUp([hash], { from, limit })).offsets.get(hash) ?? [];
  }

  /** Reads the candidates in the order of the log, and returns the first match of each query. */
  async #confirm(
    candidates: readonly Candidate[],
    asker: Asker | undefined,
    isWanted: (record: IdRecord) => boolean,
  ): Promise<Map<number, FirstRecord>> {
    const found = new Map<number, FirstRecord>();
    const { partition } = this.#log.local;
    const nowMs = this.#broker.runtime.clock.nowMs();
    let batch: StoredIds | undefined;
    for (const { offset, place, query } of candidates.toSorted((a, b) => a.offset - b.offset)) {
      if (found.has(place)) {
        continue;
      }
      if (batch === undefined || offset > batch.header.lastOffset) {
        batch = await this.storedAt(offset);
      }
      const record = batch?.records.get(offset);
      if (
        batch &&
        record?.isRepeatedBy(query) &&
        isWanted(record) &&
        this.#holdsIds(batch, asker)
      ) {
        const { timestamp } = record;
        const restMs = Math.max(
          0,
          Math.floor(
            batch.header.maxTimestamp + this.windowMs + deduplicationSlackMs(this.windowMs) - nowMs,
          ),
        );
        found.set(place, {
          partition,
          offset,
          timestamp,
          restMs,
          differs: record.differsFrom(query),
        });
      }
    }
    return found;
  }

  /** Returns the batch that covers the offset; undefined if the log lacks that offset. */
  async storedAt(offset: Offset): Promise<StoredIds | undefined> {
    const { local } = this.#log;
    if (offset >= local.writtenOffset && offset < local.logEndOffset) {
      // A full disk takes back what is not written.
      await local.whenFlushed(offset);
    }
    if (offset < this.#log.startOffset || offset >= local.logEndOffset) {
      return undefined;
    }
    const { transactions } = local.producers;
    // The log forgets aborted transactions when it evicts their records, perhaps during the read.
    const abortedBefore = transactions.aborted;
    const slice = await this.#read(offset);
    const bytes = new Uint8Array(slice.chunks[0] as Uint8Array);
    slice.release?.();
    const batch = await unpack(bytes, this.#broker.runtime.compute);
    const { header } = batch;
    const { baseOffset, isTransactional, producerId } = header;
    const records = new Map(idRecordsOf(batch).map((record) => [record.offset, record]));
    const open = transactions.open.get(producerId);
    if (isTransactional && open !== undefined && open.firstOffset <= baseOffset) {
      return { header, records, state: "open" };
    }
    const lists = [slice.aborted, abortedBefore, transactions.aborted];
    const isAborted = isTransactional && lists.some((list) => list?.has(producerId, baseOffset));
    return { header, records, state: isAborted ? "aborted" : "committed" };
  }

  #holdsIds({ header, state }: StoredIds, asker: Asker | undefined): boolean {
    const { maxTimestamp, producerEpoch, producerId } = header;
    if (state === "aborted" || maxTimestamp < this.#startMs) {
      return false;
    }
    const isOwn = producerId === asker?.producerId && producerEpoch === asker.producerEpoch;
    if (state === "open" && !isOwn) {
      const message = `an open transaction of producer ${producerId} has the same record id: try again when it has ended`;
      throw new MillraceError("RECORD_ID_PENDING", message);
    }
    return true;
  }

  async #load(): Promise<void> {
    const log = this.#log;
    await this.#index.load().catch(asRetriable);
    const coveredTo = this.#index.coveredTo(this.#from);
    const isNew = coveredTo === log.startOffset;
    if (isNew || log.isRemote(coveredTo) || log.logEndOffset - coveredTo > LAG_OFFSETS_MAX) {
      this.assertOpen();
      this.expire();
      this.#from = await log.searchStart(this.#startMs);
    }
    await this.#index.cover(this.#from).catch(asRetriable);
    this.assertOpen();
    if (!this.#isCounted) {
      this.#isCounted = true;
      this.#countStored();
    }
  }

  /** The limit does not apply here, because these ids are stored already. */
  #countStored(): void {
    const nowMs = this.#broker.runtime.clock.nowMs();
    const ages = [nameKinds.id, nameKinds.requestKey].flatMap((kind) =>
      this.#index.ages(kind, this.#query),
    );
    for (const { count, timeMs } of ages.sort((one, other) => one.timeMs - other.timeMs)) {
      this.count(count, Math.min(timeMs, nowMs));
    }
  }

  /** Returns the offset's batch. Every failure is one after which the sender may try again. */
  async #read(offset: Offset): Promise<WholeSlice> {
    const log = this.#log;
    this.assertOpen();
    let cause = "the log has no batch there";
    try {
      const endOffset = log.logEndOffset;
      const slice = await log.read({ offset, maxBytes: 1, endOffset, minOneBatch: true });
      if (slice.sizeBytes > 0) {
        return slice;
      }
    } catch (error) {
      cause = reasonOf(error);
    }
    const message = `the record ids at offset ${offset} cannot be read: ${cause}`;
    throw new MillraceError("KAFKA_STORAGE_ERROR", message);
  }
}
