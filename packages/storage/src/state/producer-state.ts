// A log's producer state: the epoch and last five batches of each producer, so that a retried batch
// gets its original offset and a gap is refused (Kafka's rules). Pure: time comes in with the
// batches. Entries are immutable values, so taking a step back is putting the old one back.

import {
  type BatchHeader,
  IN_FLIGHT_BATCHES_MAX,
  LASTING_PRODUCER_EPOCH,
} from "@millrace/protocol";
import {
  LogTransactions,
  type TransactionalBatch,
  type TransactionsSnapshot,
  type TransactionsUndo,
} from "./log-transactions.js";

export interface ProducerBatch {
  readonly baseSequence: number;
  readonly lastSequence: number;
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly timestamp: number;
}

export interface ProducerEntry {
  readonly producerEpoch: number;
  /**
   * Oldest first; at most `IN_FLIGHT_BATCHES_MAX`. None when a transaction ended and no other has
   * begun.
   */
  readonly batches: readonly ProducerBatch[];
  /** When the producer last wrote, by the broker's clock; after a replay the time of that. */
  readonly lastWriteMs: number;
}

export type ProducerEntries = readonly (readonly [producerId: number, ProducerEntry])[];

export type SequencedBatch = Pick<
  BatchHeader,
  | "baseOffset"
  | "lastOffset"
  | "producerId"
  | "producerEpoch"
  | "baseSequence"
  | "lastSequence"
  | "maxTimestamp"
> &
  TransactionalBatch;

export type SequenceCheck =
  | { readonly kind: "in order" }
  | { readonly kind: "duplicate"; readonly original: ProducerBatch }
  | {
      readonly kind: "refused";
      readonly error:
        | "OUT_OF_ORDER_SEQUENCE_NUMBER"
        | "INVALID_PRODUCER_EPOCH"
        | "DUPLICATE_SEQUENCE_NUMBER";
      readonly message: string;
    };

/** How to take one `apply` back. */
export interface ProducerUndo {
  readonly producerId: number;
  readonly previous: ProducerEntry | undefined;
  readonly transactions?: TransactionsUndo | undefined;
}

export { LASTING_PRODUCER_EPOCH };

const SEQUENCE_MODULUS = 2 ** 31;
const inOrder: SequenceCheck = { kind: "in order" };

/** Sequence numbers wrap from 2^31-1 to 0. */
export function nextSequence(sequence: number): number {
  return (sequence + 1) % SEQUENCE_MODULUS;
}

export class ProducerState {
  readonly #entries: Map<number, ProducerEntry>;
  /**
   * The producer whose entry is known to be the last one: it stays where it is when it writes
   * again.
   */
  #newestId = -1;
  readonly transactions = new LogTransactions();

  constructor(
    entries: Iterable<readonly [number, ProducerEntry]> = [],
    transactions?: TransactionsSnapshot,
  ) {
    this.#entries = new Map(entries);
    this.transactions.restore(transactions);
  }

  get size(): number {
    return this.#entries.size;
  }

  get(producerId: number): ProducerEntry | undefined {
    return this.#entries.get(producerId);
  }

  entries(): IterableIterator<[number, ProducerEntry]> {
    return this.#entries.entries();
  }

  /**
   * Returns the state that a log needs to begin at `offset`. Appending the batches from there on
   * then gives it this state's sequence numbers.
   */
  before(offset: number): ProducerEntries {
    return [...this.#entries].flatMap(([producerId, entry]) => {
      const batches = entry.batches.filter(({ lastOffset }) => lastOffset < offset);
      const isKnown = batches.length > 0 || entry.batches.length === 0;
      return isKnown ? [[producerId, { ...entry, batches }] as const] : [];
    });
  }

  /**
   * Whether a batch that a producer sent may be appended now. Batches without a producer id always
   * may.
   */
  check(batch: Omit<SequencedBatch, "baseOffset" | "lastOffset" | "maxTimestamp">): SequenceCheck {
    const entry = batch.producerId < 0 ? undefined : this.#entries.get(batch.producerId);
    // An unknown producer may begin anywhere: its state may have expired or been deleted with its
    // segments (KIP-360).
    if (entry === undefined) {
      return inOrder;
    }
    if (batch.producerEpoch < entry.producerEpoch) {
      return {
        kind: "refused",
        error: "INVALID_PRODUCER_EPOCH",
        message: `producer ${batch.producerId} has epoch ${entry.producerEpoch}, the batch ${batch.producerEpoch}`,
      };
    }
    if (batch.isControl === true) {
      // Whether it comes for the first time is known to who writes it.
      return inOrder;
    }
    if (batch.producerEpoch > entry.producerEpoch) {
      return batch.baseSequence === 0 ? inOrder : outOfOrder(batch, 0);
    }
    const original = entry.batches.find(
      (known) =>
        known.baseSequence === batch.baseSequence && known.lastSequence === batch.lastSequence,
    );
    if (original !== undefined) {
      return { kind: "duplicate", original };
    }
    const last = entry.batches.at(-1);
    const expected = last === undefined ? 0 : nextSequence(last.lastSequence);
    return batch.baseSequence === expected ? inOrder : outOfOrder(batch, expected);
  }

  /** Adds a batch that is in the log, without questions. Returns how to take it back. */
  apply(batch: SequencedBatch, writtenMs: number): ProducerUndo | undefined {
    const transactions = this.transactions.apply(batch, writtenMs);
    if (batch.producerId < 0) {
      return transactions && { producerId: -1, previous: undefined, transactions };
    }
    const previous = this.#entries.get(batch.producerId);
    const isSameEpoch = previous?.producerEpoch === batch.producerEpoch;
    const batches = withBatch(isSameEpoch ? previous.batches : [], batch);
    // Goes to the end: the entries are in the order in which the producers wrote last.
    if (batch.producerId !== this.#newestId) {
      this.#entries.delete(batch.producerId);
      this.#newestId = batch.producerId;
    }
    this.#entries.set(batch.producerId, {
      producerEpoch: batch.producerEpoch,
      batches,
      lastWriteMs: writtenMs,
    });
    return { producerId: batch.producerId, previous, transactions };
  }

  /** Begins again with what a snapshot holds. */
  restore(
    entries: Iterable<readonly [number, ProducerEntry]>,
    transactions?: TransactionsSnapshot,
  ): void {
    this.transactions.restore(transactions);
    this.#entries.clear();
    this.#newestId = -1;
    for (const [producerId, entry] of entries) {
      this.#entries.set(producerId, entry);
    }
  }

  /**
   * A batch found in the log while it is opened at `nowMs`. When it was written is not known: its
   * timestamps are the producer's, and by them a producer of old records would be forgotten while
   * it is still retrying.
   */
  replay(batch: SequencedBatch, nowMs: number): void {
    this.apply(batch, nowMs);
  }

  undo(step: ProducerUndo): void {
    this.#newestId = -1;
    if (step.transactions !== undefined) {
      this.transactions.undo(step.transactions);
    }
    if (step.previous === undefined) {
      this.#entries.delete(step.producerId);
    } else {
      this.#entries.set(step.producerId, step.previous);
    }
  }

  /** Forgets producers that wrote last before `beforeMs`; none whose transaction is open. */
  expire(beforeMs: number): void {
    for (const [producerId, entry] of this.#entries) {
      const isLasting = entry.producerEpoch === LASTING_PRODUCER_EPOCH && entry.batches.length > 0;
      if (entry.lastWriteMs < beforeMs && !isLasting && !this.transactions.open.has(producerId)) {
        this.#forget(producerId);
      }
    }
  }

  /**
   * Forgets those that have not written for the longest time, until `count` are left; none whose
   * transaction is open.
   */
  keepNewest(count: number): void {
    if (this.#entries.size <= count) {
      return;
    }
    for (const producerId of this.#entries.keys()) {
      if (this.#entries.size <= count) {
        return;
      }
      if (!this.transactions.open.has(producerId)) {
        this.#forget(producerId);
      }
    }
  }

  #forget(producerId: number): void {
    this.#entries.delete(producerId);
    if (producerId === this.#newestId) {
      this.#newestId = -1;
    }
  }

  /** Independent of this one from here on. */
  copy(): ProducerState {
    return new ProducerState(this.#entries, this.transactions.snapshot());
  }
}

/** Returns the newest batches. Unlike `push`, it leaves no spare room in an array that lives long. */
function withBatch(earlier: readonly ProducerBatch[], batch: SequencedBatch): ProducerBatch[] {
  const keptCount = Math.min(earlier.length, IN_FLIGHT_BATCHES_MAX - 1);
  const batches = new Array<ProducerBatch>(batch.isControl === true ? keptCount : keptCount + 1);
  for (let index = 0; index < keptCount; index++) {
    batches[index] = earlier[earlier.length - keptCount + index] as ProducerBatch;
  }
  if (batch.isControl !== true) {
    const { baseSequence, lastSequence, baseOffset, lastOffset, maxTimestamp: timestamp } = batch;
    batches[keptCount] = { baseSequence, lastSequence, baseOffset, lastOffset, timestamp };
  }
  return batches;
}

function outOfOrder(
  batch: { readonly producerId: number; readonly baseSequence: number },
  expected: number,
): SequenceCheck {
  return {
    kind: "refused",
    error: "OUT_OF_ORDER_SEQUENCE_NUMBER",
    message: `producer ${batch.producerId} sent sequence ${batch.baseSequence}, ${expected} is next`,
  };
}
