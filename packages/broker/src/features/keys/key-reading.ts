// One linearizable read of a key, by a confirmed leader. It sees the records below the high watermark.
// A transaction can be committed before its marker arrives, so the read waits for each open one that
// had written the key when it began. Other transactions do not delay it.

import { MillraceError, type Offset, type ResponseOf } from "@millrace/protocol";
import { NO_VERSION, parseVersion, versionOfRecord } from "@millrace/protocol/internal";
import type { Answer } from "../../handlers/base/handler.js";
import { type BatchFacts, hasGaps, KeyRecords, KeySet } from "./log/key-records.js";
import { KeySearch } from "./log/key-search.js";
import type { KeyTarget } from "./log/key-target.js";
import { type LedLog, type OpenTransactions, PATIENCE_MS } from "./log/led-log.js";

const PAGE_BYTES = 1024 * 1024;

type Outcome = Pick<ResponseOf<"readKey">, "hasMore" | "nextOffset">;

export class KeyReading {
  readonly #log: LedLog;
  readonly #origin: string;
  readonly #search: KeySearch;
  readonly #firstEnd: Offset;
  /** The high watermark and the open transactions of one moment, so a transaction appears whole. */
  #view: { readonly end: Offset; readonly open: OpenTransactions };
  readonly #found: KeyRecords[] = [];
  #count = 0;
  #bytes = 0;

  constructor({ log, origin }: KeyTarget, key: Uint8Array) {
    if (log.partition.leader?.isCaughtUp === false) {
      const message = "the new leader does not know yet how far the earlier one was";
      throw new MillraceError("KEY_PENDING", message);
    }
    this.#log = log;
    this.#origin = origin;
    this.#search = new KeySearch(log, new KeySet([key]));
    this.#firstEnd = log.partition.highWatermark;
    this.#view = { end: this.#firstEnd, open: new Map(log.openTransactions) };
  }

  async latest(): Promise<Answer<"readKey">> {
    const isLater = (batch: BatchFacts): boolean =>
      this.#isOpen(batch) && batch.header.baseOffset >= this.#firstEnd;
    for (;;) {
      const head = await this.#search.last(this.#view.end, isLater);
      if (head === undefined) {
        const nextOffset = this.#firstEnd;
        return this.#answer({ hasMore: false, nextOffset }, { from: 0, version: NO_VERSION });
      }
      const { batch, record } = head;
      if (!this.#isOpen(batch)) {
        this.#found.push(new KeyRecords(batch, [record]));
        const nextOffset = Math.max(this.#firstEnd, record.offset + 1);
        return this.#answer({ hasMore: false, nextOffset }, { from: 0, version: NO_VERSION });
      }
      await this.#awaitEnd(batch);
    }
  }

  /** @throws MillraceError `VERSION_LOST` */
  async page(after: string, limit: number): Promise<Answer<"readKey">> {
    const start = await this.#startAfter(after);
    for (let next = start.from; ; ) {
      next = Math.max(next, this.#log.partition.logStartOffset);
      if (next >= this.#view.end) {
        return this.#answer({ hasMore: false, nextOffset: next }, start);
      }
      const { found, nextOffset } = await this.#search.step(next, this.#view.end);
      const outcome = await this.#takeAll(found, limit);
      if (outcome !== undefined) {
        return this.#answer(outcome, start);
      }
      next = nextOffset;
    }
  }

  /** Resolves to an outcome if the page ends among these batches. */
  async #takeAll(found: readonly KeyRecords[], limit: number): Promise<Outcome | undefined> {
    for (const all of found) {
      const { batch, records } = all;
      if (this.#isOpen(batch) && batch.header.baseOffset >= this.#firstEnd) {
        return { hasMore: false, nextOffset: batch.header.baseOffset };
      }
      if (this.#isOpen(batch)) {
        await this.#awaitEnd(batch);
      }
      if (this.#log.isAborted(batch)) {
        continue;
      }
      const room = this.#bytes < PAGE_BYTES ? limit - this.#count : 0;
      if (room > 0) {
        const taken = all.from(0, room);
        this.#found.push(taken);
        this.#count += taken.records.length;
        this.#bytes += taken.encode(this.#log.runtime.compute).length;
      }
      const left = records[room];
      if (left !== undefined) {
        return { hasMore: true, nextOffset: left.offset };
      }
    }
    return undefined;
  }

  /** Resolves to the first offset of interest, and to the key's version if no record follows. */
  async #startAfter(after: string): Promise<{ from: Offset; version: string }> {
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
      const { batch, records } = await this.#search.at(offset);
      const record = records.find((each) => each.offset === offset);
      if (record === undefined && offset < this.#log.compactedTo && hasGaps(batch)) {
        return { from: offset, version: NO_VERSION };
      }
      if (record && versionOfRecord(record, origin) === after && !this.#log.isAborted(batch)) {
        return { from: offset + 1, version: after };
      }
    }
    throw lost(
      "the log has lost its record by a restore, a forced promotion or an unclean election, or a mirror has not copied it yet",
    );
  }

  #isOpen({ header }: BatchFacts): boolean {
    return this.#log.isOpen(header, this.#view.open);
  }

  async #awaitEnd({ header }: BatchFacts): Promise<void> {
    const log = this.#log;
    await log.whenEnded(header, PATIENCE_MS);
    this.#view = { end: log.partition.highWatermark, open: new Map(log.openTransactions) };
  }

  #answer(
    { hasMore, nextOffset }: Outcome,
    start: { from: Offset; version: string },
  ): Answer<"readKey"> {
    this.#log.assertCurrent();
    const { compactedTo, partition, runtime } = this.#log;
    const last = this.#found.at(-1)?.records.at(-1);
    const records = this.#found.map((each) => each.encode(runtime.compute));
    partition.traffic.fetched(records.reduce((sum, { length }) => sum + length, 0));
    const body = {
      partition: partition.partition,
      origin: this.#origin,
      version: last === undefined ? start.version : versionOfRecord(last, this.#origin),
      hasMore,
      mayBeDeleted: start.from < partition.logStartOffset,
      mayBeCompacted: start.from < compactedTo,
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
