// One linearizable read of a key, by a confirmed leader. It sees the records below the high watermark.
// A transaction can be committed before its marker arrives, so the read waits for each open one that
// had written the key when it began. Other transactions do not delay it.

import {
  lacksRecords,
  MillraceError,
  NO_VERSION,
  type Offset,
  parseVersion,
  type RequestOf,
  type ResponseOf,
  type TopicId,
  versionOfRecord,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { HandlerResponse } from "../../handlers/base/handler.js";
import { assertOpen, type Caller } from "../../requests/caller.js";
import { KeyedSemaphore } from "../../util/keyed-semaphore.js";
import { type BatchFacts, eventsIn, KeyRecords, KeySet } from "./log/key-records.js";
import { KeySearch } from "./log/key-search.js";
import type { KeyTarget } from "./log/key-target.js";
import { KEY_WAIT_TIMEOUT_MS, type LeaderLog, type OpenTransactions } from "./log/leader-log.js";

const PAGE_BYTES = new Budget("keys.page.bytes", 1024 * 1024);
/** A page with records ends after this time, so that a slow store cannot make its request time out. */
const PAGE_MS = 5_000;
/** A caller fills this many pages of one topic at once, and only while it takes its responses. */
const PAGES_AT_ONCE = new Budget("keys.pages", 8);

const slotsByCaller = new WeakMap<Caller, KeyedSemaphore<TopicId>>();

interface Start {
  /** The first offset of interest. */
  readonly from: Offset;
  /** The key's version if no record follows. */
  readonly version: string;
}

type Outcome = Pick<
  ResponseOf<"readKey">,
  "hasEarlier" | "hasMore" | "mayBeOutdated" | "nextOffset"
>;

/** An answer, or the batch for whose transaction the read must wait. */
type Attempt = HandlerResponse<"readKey"> | BatchFacts;

/** @throws MillraceError `VERSION_LOST`, `KEY_PENDING` */
export async function readCommitted(
  target: KeyTarget,
  request: RequestOf<"readKey">,
  caller: Caller,
): Promise<HandlerResponse<"readKey">> {
  const { log } = target;
  const { after, isLatest, key, limit, topicId } = request;
  if (log.partition.leader?.isCaughtUp === false) {
    const message = "the new leader does not know yet how far the earlier one was";
    throw new MillraceError("KEY_PENDING", message);
  }
  const firstEnd = log.partition.highWatermark;
  const slots = slotsByCaller.get(caller) ?? new KeyedSemaphore(PAGES_AT_ONCE.limit);
  slotsByCaller.set(caller, slots);
  for (;;) {
    const attempt = await slots.run(topicId, async () => {
      await caller.inTurn(() => assertOpen(caller));
      const reading = new KeyReading(target, key, firstEnd);
      const result = await (isLatest ? reading.fromEnd(request) : reading.page(after, limit));
      return reading.mayBeOvertaken ? undefined : result;
    });
    if (attempt !== undefined && "body" in attempt) {
      return attempt;
    }
    await (attempt === undefined
      ? log.nextTurn()
      : target.waits.whenEnded(log, attempt.header, KEY_WAIT_TIMEOUT_MS));
  }
}

/** One attempt of a read. */
class KeyReading {
  readonly #log: LeaderLog;
  readonly #origin: string;
  readonly #isReplaced: boolean;
  readonly #search: KeySearch;
  /** The high watermark when the request began. Later transactions do not delay it. */
  readonly #firstEnd: Offset;
  /** The high watermark and the open transactions of one moment, so a transaction appears whole. */
  readonly #view: { readonly end: Offset; readonly open: OpenTransactions };
  readonly #found: KeyRecords[] = [];
  readonly #endsAtMs: number;
  #count = 0;
  #bytes = 0;

  constructor({ log, origin, replacement }: KeyTarget, key: Uint8Array, firstEnd: Offset) {
    this.#log = log;
    this.#origin = origin;
    this.#isReplaced = replacement !== undefined;
    this.#search = new KeySearch(log, new KeySet([key]));
    this.#firstEnd = firstEnd;
    this.#endsAtMs = log.runtime.clock.monotonicMs() + PAGE_MS;
    this.#view = { end: log.partition.highWatermark, open: new Map(log.openTransactions) };
  }

  /** Whether compaction can have replaced the key's last record by one that lies beyond the view. */
  get mayBeOvertaken(): boolean {
    const { compactedTo, partition } = this.#log;
    return (
      this.#view.end <
      Math.min(compactedTo, partition.highWatermark, partition.log.activeSegmentOffset)
    );
  }

  async fromEnd({ before, last }: RequestOf<"readKey">): Promise<Attempt> {
    const bound = before === undefined ? this.#view.end : await this.#offsetOf(before);
    const open = await this.#search.firstOpen(bound, this.#view.open);
    if (open !== undefined && open.header.baseOffset < this.#firstEnd) {
      return open;
    }
    const first = await this.#takeLast(open?.header.baseOffset ?? bound, last ?? 1);
    const behindHead = (this.#found.at(-1)?.records.at(-1)?.offset ?? -1) + 1;
    const hasMore = before !== undefined;
    const nextOffset = hasMore ? bound : Math.max(this.#firstEnd, behindHead);
    if (last !== undefined) {
      const hasEarlier = first > 0 && (await this.#search.last(first)) !== undefined;
      const start = { from: hasEarlier ? first : 0, version: NO_VERSION };
      return this.#answer({ hasEarlier, hasMore, nextOffset }, start);
    }
    // Compaction keeps a key's last value, so the gaps of a compacted topic do not count.
    const mayBeOutdated = !this.#log.isCompacted && (await this.#search.mayHaveMissed(behindHead));
    const start = { from: 0, version: NO_VERSION };
    return this.#answer({ hasMore, mayBeOutdated, nextOffset }, start, behindHead);
  }

  /** Resolves to the offset of the first record that it has taken, or to 0 at the history's start. */
  async #takeLast(before: Offset, limit: number): Promise<Offset> {
    let end = before;
    while (this.#count < limit && this.#bytes < PAGE_BYTES.limit && !this.#isLate) {
      const head = await this.#search.last(end, { wanted: limit - this.#count });
      if (head === undefined) {
        end = 0;
        break;
      }
      const taken = new KeyRecords(head.batch, head.events.slice(this.#count - limit));
      this.#take(taken);
      end = taken.records[0]?.offset ?? 0;
    }
    this.#found.reverse();
    return end;
  }

  get #isLate(): boolean {
    return this.#count > 0 && this.#log.runtime.clock.monotonicMs() >= this.#endsAtMs;
  }

  #take(taken: KeyRecords): void {
    this.#found.push(taken);
    this.#count += taken.records.length;
    this.#bytes += taken.encode(this.#log.runtime.compute).length;
  }

  /** @throws MillraceError `VERSION_LOST` */
  async #offsetOf(version: string): Promise<Offset> {
    await this.#startAfter(version);
    return parseVersion(version)?.offset ?? 0;
  }

  async page(after: string, limit: number): Promise<Attempt> {
    const start = await this.#startAfter(after);
    for (let next = start.from; ;) {
      next = Math.max(next, this.#log.partition.logStartOffset);
      if (next >= this.#view.end) {
        return this.#answer({ hasMore: false, nextOffset: next }, start);
      }
      if (this.#isLate) {
        return this.#answer({ hasMore: true, nextOffset: next }, start);
      }
      // One further record tells whether the page is the last.
      const wanted = limit - this.#count + 1;
      const { found, nextOffset } = await this.#search.step(next, this.#view.end, wanted);
      const outcome = this.#takeAll(eventsIn(found, this.#log.partition.topic), limit);
      if (outcome !== undefined) {
        return "header" in outcome ? outcome : this.#answer(outcome, start);
      }
      next = nextOffset;
    }
  }

  /** Returns undefined if the page continues behind these batches. */
  #takeAll(found: readonly KeyRecords[], limit: number): Outcome | BatchFacts | undefined {
    for (const all of found) {
      const { batch, records } = all;
      if (this.#isOpen(batch) && batch.header.baseOffset >= this.#firstEnd) {
        return { hasMore: false, nextOffset: batch.header.baseOffset };
      }
      if (this.#isOpen(batch)) {
        return batch;
      }
      if (this.#log.isAborted(batch)) {
        continue;
      }
      const room = this.#bytes < PAGE_BYTES.limit ? limit - this.#count : 0;
      if (room > 0) {
        this.#take(all.from(0, room));
      }
      const left = records[room];
      if (left !== undefined) {
        return { hasMore: true, nextOffset: left.offset };
      }
    }
    return undefined;
  }

  async #startAfter(after: string): Promise<Start> {
    const parsed = parseVersion(after);
    if (parsed === undefined) {
      return { from: 0, version: NO_VERSION };
    }
    const { offset, origin } = parsed;
    if (origin !== this.#origin) {
      throw lost("it belongs to another topic, or to an earlier topic of this name");
    }
    if (offset < this.#log.partition.logStartOffset) {
      // Its record cannot be compared any more, so the read counts as possibly incomplete.
      return { from: offset, version: NO_VERSION };
    }
    if (offset < this.#firstEnd) {
      const { batch, record } = await this.#search.recordAt(offset);
      if (record === undefined && lacksRecords(batch.header)) {
        if (offset < this.#log.compactedTo) {
          return { from: offset, version: NO_VERSION };
        }
        throw lost("an earlier compaction or the repair of a damaged log has removed its record");
      }
      if (record && versionOfRecord(record, origin) === after && !this.#log.isAborted(batch)) {
        return { from: offset + 1, version: after };
      }
    }
    if (this.#isReplaced) {
      const message =
        "this cluster does not have that version of the key, and the topic's mirror in another cluster took over. Read the key there";
      throw new MillraceError("VERSION_LOST", message);
    }
    throw lost(
      "the log has lost its record by a restore, a forced promotion or an unclean election, or a mirror has not copied it yet",
    );
  }

  #isOpen({ header }: BatchFacts): boolean {
    return this.#log.isOpen(header, this.#view.open);
  }

  /** @param searchedFrom older records are not indexed for this answer, because they may be tiered */
  async #answer(
    { hasEarlier, hasMore, mayBeOutdated, nextOffset }: Outcome,
    start: Start,
    searchedFrom: Offset = start.from,
  ): Promise<HandlerResponse<"readKey">> {
    const { isCompacted, partition, runtime } = this.#log;
    const mayBeCompacted = isCompacted
      ? start.from < partition.log.logEndOffset
      : await this.#search.mayHaveMissed(searchedFrom);
    this.#log.assertCurrent();
    const last = this.#found.at(-1)?.records.at(-1);
    const records = this.#found.map((each) => each.encode(runtime.compute));
    partition.traffic.fetched(records.reduce((sum, { length }) => sum + length, 0));
    const body = {
      partition: partition.partition,
      origin: this.#origin,
      version: last === undefined ? start.version : versionOfRecord(last, this.#origin),
      hasMore,
      hasEarlier,
      mayBeDeleted: start.from < partition.logStartOffset,
      mayBeCompacted,
      mayBeOutdated,
      isReplaced: this.#isReplaced || undefined,
      nextOffset,
      lastEpoch: partition.wholeLog.epochAt(nextOffset - 1),
    };
    return { body, records };
  }
}

const lost = (cause: string): MillraceError =>
  new MillraceError(
    "VERSION_LOST",
    `the key's history does not have that version, because ${cause}. Read the key from its start`,
  );
