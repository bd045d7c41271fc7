// Fills the gaps of an index by reading the log. A query fills only those that it needs, so it never
// waits for older records, or for an object store that has them.

import { batchHeaders, MillraceError, type OffsetRange, readBatch } from "@millrace/protocol";
import { Budget, yieldToEventLoop } from "@millrace/runtime";
import type { Log } from "../log/log.js";
import { logName } from "../state/log-state.js";
import { BatchEntries, FIELDS } from "./entries.js";
import type { IndexContext } from "./index-context.js";
import type { IndexStore } from "./index-store.js";
import type { NameSource } from "./name-types.js";

/** One turn of the event loop indexes this much, which can be thousands of compressed records. */
const READ_BYTES = new Budget("names.read.bytes", 128 * 1024);
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

export class IndexBuilder {
  readonly #log: Log;
  readonly #source: NameSource;
  readonly #context: IndexContext;
  readonly #store: IndexStore;
  /** The reads under way, by their first offset. Callers that need the same one share it. */
  readonly #steps = new Map<number, Promise<void>>();

  constructor(log: Log, source: NameSource, context: IndexContext, store: IndexStore) {
    this.#log = log;
    this.#source = source;
    this.#context = context;
    this.#store = store;
  }

  /** Returns the gaps within the range, without the offsets that the log does not have. */
  gaps({ from, to }: OffsetRange): OffsetRange[] {
    const start = Math.max(from, this.#source.startOffset());
    return this.#store.parts.gaps(start, Math.min(to, this.#log.logEndOffset));
  }

  /** Fills the range's gaps for a query. If that takes long, health shows the progress. */
  async cover(range: OffsetRange): Promise<void> {
    const { clock, stalls } = this.#context.runtime;
    const work = { operation: "building a name index", subject: logName(this.#log) };
    try {
      await this.#store.load();
      for (let gaps = this.gaps(range); gaps[0] !== undefined; gaps = this.gaps(range)) {
        await this.step(gaps[0].from);
        const left = this.gaps(range).reduce((sum, { from, to }) => sum + to - from, 0);
        if (left > 0) {
          stalls?.retrying(work, `look-ups wait until ${left} more offsets are read`);
          await yieldToEventLoop(clock);
        }
      }
      stalls?.resolved(work);
    } catch (error) {
      stalls?.retrying(work, error);
      throw error;
    }
  }

  /** Fills the gaps of the local records from `from` on, the newest first, in turns with other logs. */
  async follow(from: number): Promise<void> {
    const log = this.#log;
    const { runtime, locks } = this.#context;
    if (!this.#store.isLoaded) {
      await locks.reading.run(() => this.#store.load());
    }
    const to = log.flushedOffset;
    const next = (): OffsetRange | undefined =>
      this.#store.isClosed
        ? undefined
        : this.gaps({ from: Math.max(from, log.logStartOffset), to }).at(-1);
    while (next() !== undefined) {
      await locks.reading.run(async () => {
        const gap = next();
        if (gap !== undefined) {
          await this.step(gap.from);
        }
        await yieldToEventLoop(runtime.clock);
      });
    }
  }

  /** Whether the tables have outgrown their memory, so that no name may be added. */
  get isFull(): boolean {
    return this.#context.tableBytes > 2 * this.#context.limits.tableBytes;
  }

  /** Adds the entries of a range that lies in a gap. */
  add({ from, to }: OffsetRange, entries: readonly number[], logBytes: number): void {
    const { parts } = this.#store;
    const table = parts.tableAt(from);
    parts.extend(table, to, entries, logBytes);
    if (table.isSealed) {
      void this.#store.storeSealed();
    }
    if (this.#context.tableBytes > this.#context.limits.tableBytes) {
      void this.#context.flushLargestTables();
    }
  }

  /** Indexes the batches of one read, from the start of a gap. */
  step(offset: number): Promise<void> {
    let step = this.#steps.get(offset);
    if (step === undefined) {
      step = this.#indexFrom(offset).finally(() => this.#steps.delete(offset));
      this.#steps.set(offset, step);
    }
    return step;
  }

  async #indexFrom(from: number): Promise<void> {
    const store = this.#store;
    if (store.isClosed) {
      throw new MillraceError("KAFKA_STORAGE_ERROR", "the log is closed");
    }
    const { generation } = store.parts;
    const isOvertaken = (): boolean =>
      store.isClosed || store.parts.generation !== generation || from < this.#source.startOffset();
    try {
      if (this.isFull) {
        await this.#context.flushLargestTables();
      }
      const { entries, logBytes, to } = await this.#read(from);
      const [gap] = this.gaps({ from, to });
      if (gap !== undefined && !isOvertaken()) {
        this.add(gap, entries, logBytes);
      }
    } catch (error) {
      if (!isOvertaken()) {
        throw error;
      }
    }
  }

  async #read(offset: number): Promise<{ entries: number[]; logBytes: number; to: number }> {
    const { hash, limits, runtime } = this.#context;
    const unpacking = { compute: runtime.compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    const endOffset = this.#log.logEndOffset;
    const gapEnd = this.gaps({ from: offset, to: endOffset })[0]?.to ?? endOffset;
    const slice = await this.#source.read({
      offset,
      endOffset,
      maxBytes: READ_BYTES.limit,
      minOneBatch: true,
    });
    const entries = new BatchEntries(this.#source.scheme, hash);
    const read = { entries: entries.list, logBytes: 0, to: offset };
    try {
      for (const chunk of slice.chunks) {
        for (const { header, position } of batchHeaders(chunk)) {
          if (header.recordCount > 0) {
            const batch = readBatch(chunk, position, unpacking);
            entries.addBatch(batch instanceof Promise ? await batch : batch);
          }
          entries.addMissing(header, gapEnd);
          read.logBytes += header.sizeBytes;
          read.to = header.lastOffset + 1;
          // Compressed batches can hold any number of names.
          if (entries.list.length >= limits.tableEntries * FIELDS) {
            return read;
          }
        }
      }
    } finally {
      slice.release?.();
    }
    if (read.to <= offset) {
      throw new MillraceError("KAFKA_STORAGE_ERROR", `the log has no batch at offset ${offset}`);
    }
    return read;
  }
}
