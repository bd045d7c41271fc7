// `consumer.poll`: a loop whose body is all that the program does between two calls. Its list counts
// as processed at the next call or at `commit`, and at no other moment.

import {
  type Duration,
  duration,
  integerFrom,
  numberFrom,
  type OptionTable,
  readOptions,
  warnerOf,
  withDefault,
} from "@millrace/client-core";
import { MillraceError, type Offset } from "@millrace/protocol";
import type { ClientRuntime } from "@millrace/runtime";
import type { ConsumerRecord } from "../consumer-record.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { OpenBatch } from "./batch-reader.js";
import type { CurrentWork, Delivery, LoopOwner } from "./delivery.js";

/** The options of `poll`. */
export interface PollOptions {
  /** How long to wait for the first record. With 0, the call takes only what is prefetched. Default 1,000. */
  readonly timeoutMs?: Duration | undefined;
  /** The most records in one list. Default 500. */
  readonly maxRecords?: number | undefined;
}

/** Resolves to undefined for a record that is skipped. */
export type Decode<Item> = (record: ConsumerRecord) => Promise<Item | undefined>;

export interface PollerOptions {
  readonly delivery: Delivery;
  readonly runtime: Pick<ClientRuntime, "clock" | "logger">;
  /** A list takes no further batch beyond this size. */
  readonly maxBytes: number;
  /**
   * Whether a listener such as `onRevoked` runs, which cannot know that the list is done. It runs
   * beside a list only if it could not wait for it: see rebalance-notifier.ts.
   */
  isInListener(): boolean;
}

/** The records that a list has from one batch. */
interface Part<Item = unknown> {
  readonly state: PartitionState;
  readonly generation: number;
  readonly items: Item[];
  endOffset: Offset;
}

interface Cursor {
  readonly open: OpenBatch;
  readonly records: Iterator<ConsumerRecord>;
}

const pollOptions = {
  timeoutMs: withDefault(duration(numberFrom(0, 0x7fffffff)), 1_000),
  maxRecords: withDefault(integerFrom(1, 0x7fffffff), 500),
} satisfies OptionTable<PollOptions>;

const BESIDE_LISTENER =
  "commit() leaves out the list of the last poll, because a listener such as onRevoked runs and may be its caller; the list counts as processed at the next poll, or is delivered again";
const PARTITION_LOST =
  "commit() leaves out records of the last poll, because this member has lost their partition; they are delivered again";

/** False after a seek, and for a partition that another member has. */
const isCurrent = ({ generation, state }: Pick<Part, "generation" | "state">): boolean =>
  generation === state.generation && state.heldBy !== "lost";

export class Poller implements LoopOwner {
  readonly kind = "loop";
  /** Whether the call would rather return than wait for more records. */
  hasEnough = false;
  readonly #options: PollerOptions;
  /** The outstanding list, or the one that is being filled. */
  #parts: Part[] = [];
  /** The batch in which the last list has ended. */
  #cursor: Cursor | undefined;
  /** The error that has ended the last list, and the batch in which it arose. */
  #failure: { readonly error: unknown; readonly open: OpenBatch | undefined } | undefined;
  #returnedAtMs = 0;
  #isPolling = false;
  #hasEnded = false;

  constructor(options: PollerOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return !this.#isPolling && this.#parts.length === 0;
  }

  get hasList(): boolean {
    return this.#parts.length > 0;
  }

  holds(state: PartitionState): boolean {
    return this.#parts.some(
      (part) => part.state === state && isCurrent(part) && state.processedPosition < part.endOffset,
    );
  }

  workIn(): CurrentWork | undefined {
    return this.#isPolling ? undefined : { sinceMs: this.#returnedAtMs };
  }

  settle(): void {
    if (this.#isPolling) {
      return;
    }
    const isInListener = this.#options.isInListener();
    const leftOut = this.#parts.find(
      ({ endOffset, state }) =>
        state.processedPosition < endOffset &&
        (state.heldBy === "lost" || (isInListener && this.holds(state))),
    );
    if (leftOut !== undefined) {
      const { heldBy, partition, topic } = leftOut.state;
      const message = heldBy === "lost" ? PARTITION_LOST : BESIDE_LISTENER;
      this.#options.runtime.logger.warn({ topic, partition }, message);
    }
    if (!isInListener) {
      this.#finishList();
      this.#leaveIfClosed();
    }
  }

  async poll<Item = ConsumerRecord>(options: PollOptions, decode?: Decode<Item>): Promise<Item[]> {
    const { delivery, runtime } = this.#options;
    const { maxRecords, timeoutMs } = readOptions(
      options,
      pollOptions,
      {},
      warnerOf(runtime.logger),
    );
    this.#begin();
    const timeOut = (): void => {
      this.hasEnough = true;
      delivery.notify();
    };
    const timer = runtime.clock.setTimer(timeoutMs, timeOut, { keepsAlive: true });
    let items: Item[];
    try {
      items = await this.#gather(maxRecords, decode);
    } finally {
      timer.cancel();
      this.#isPolling = false;
      this.#leaveIfClosed();
    }
    if (items.length > 0) {
      this.#returnedAtMs = runtime.clock.monotonicMs();
      delivery.work.beginBody();
    } else if (delivery.isClosed) {
      this.#hasEnded = true;
      await delivery.lastCommit;
      await delivery.work.confirmEnd({ isBounded: false });
    }
    return items;
  }

  #begin(): void {
    const { delivery } = this.#options;
    if (this.#hasEnded) {
      throw new MillraceError("CLOSED", "the consumer is closed");
    }
    if (this.#isPolling) {
      const message = "poll: another call is under way; await it first";
      throw new MillraceError("INVALID_ARGUMENT", message, { fatal: false });
    }
    if (!delivery.isOwner(this)) {
      // A loop or a run may have read on meanwhile.
      this.#cursor = undefined;
      this.#failure = undefined;
      delivery.begin(this);
    }
    this.#finishList();
    this.#isPolling = true;
    this.hasEnough = false;
  }

  /** An error comes after the records before it, so the next call may have to throw it. */
  async #gather<Item>(maxRecords: number, decode: Decode<Item> | undefined): Promise<Item[]> {
    const list = (): Item[] => {
      const items = (this.#parts as Part<Item>[]).filter(isCurrent).flatMap((part) => part.items);
      if (items.length === 0) {
        this.#finishList();
      }
      return items;
    };
    this.#throwFailure();
    try {
      await this.#fill(maxRecords, decode);
    } catch (error) {
      const open = this.#cursor?.open;
      this.#cursor = undefined;
      if (list().length === 0) {
        throw error;
      }
      this.#failure = { error, open };
    }
    return list();
  }

  /** The error is void if its record is no longer the next one to read. */
  #throwFailure(): void {
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined && !this.#options.delivery.isClosed) {
      const { error, open } = failure;
      if (open === undefined || (isCurrent(open) && !open.state.isPaused)) {
        throw error;
      }
    }
  }

  async #fill(maxRecords: number, decode: Decode<unknown> | undefined): Promise<void> {
    const { delivery, maxBytes } = this.#options;
    for (let count = 0, bytes = 0; count < maxRecords && bytes < maxBytes;) {
      if (delivery.slicer.isSpentNow()) {
        await delivery.slicer.next();
      }
      const open = this.#cursor?.open ?? (await delivery.next(this, undefined));
      if (open === undefined || delivery.isClosed) {
        return;
      }
      if (delivery.areListsHeld) {
        // The batch comes again, from the partition's position on.
        this.#cursor = undefined;
        continue;
      }
      this.#cursor ??= { open, records: open.batch[Symbol.iterator]() };
      delivery.checkSession();
      count += await this.#take(this.#cursor, maxRecords - count, decode);
      if (count > 0) {
        this.hasEnough = true;
        bytes += open.sizeBytes;
      } else if (this.hasEnough) {
        return;
      } else {
        // Skipped records must hold up no rebalance.
        this.#finishList();
      }
    }
  }

  /** Adds records of the batch to the list, and resolves to their number. */
  async #take(
    { open, records }: Cursor,
    maxCount: number,
    decode: Decode<unknown> | undefined,
  ): Promise<number> {
    const { batch, generation, state } = open;
    const part: Part = { state, generation, items: [], endOffset: -1 };
    const mayRead = (): boolean => isCurrent(part) && !state.isPaused;
    this.#parts.push(part);
    while (mayRead()) {
      if (part.items.length === maxCount) {
        return maxCount;
      }
      const { done, value: record } = records.next();
      // A listener of a skipped record may have called `seek`.
      if (!isCurrent(part)) {
        break;
      }
      if (done === true) {
        state.passTo(batch.lastOffset + 1);
        break;
      }
      if (this.#options.delivery.isInDoubt(record)) {
        break;
      }
      const item = decode === undefined ? record : await decode(record);
      if (mayRead()) {
        part.endOffset = record.offset + 1;
        state.handedOut(part.endOffset);
        if (item !== undefined) {
          part.items.push(item);
        }
      }
    }
    this.#cursor = undefined;
    return part.items.length;
  }

  #finishList(): void {
    const { delivery } = this.#options;
    for (const { endOffset, state } of this.#parts.filter(isCurrent)) {
      state.processed(endOffset);
    }
    this.#parts = [];
    delivery.work.endBody();
    delivery.checkLeavers();
  }

  #leaveIfClosed(): void {
    const { delivery } = this.#options;
    if (delivery.isClosed && this.isIdle) {
      delivery.end(this);
    }
  }
}
