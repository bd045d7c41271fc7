// The producer's memory: how many bytes of records it holds, and the line of calls that wait for
// room. First come, first served, and a call keeps its place until its last record has room. The
// buffer's last eighth is a reserve for partitions that hold little: their calls leave the line
// early, so a partition without a leader holds up no other. Counts only; the bytes are in the batches.

/** Stands for all partitions of a topic, in a call whose partitions are not known yet. */
export const ANY_PARTITION = -1;

const RESERVE_SHARE = 1 / 8;
/** A partition may overtake while it holds less than this share of the free bytes. */
const PARTITION_SHARE = 1 / 4;

export interface SpaceWaiter {
  readonly topic: string;
  readonly partition: number;
  /** The bytes that it needs next; undefined when it leaves the queue. */
  readonly nextBytes: number | undefined;
  /** There is room for `nextBytes`, and it has been reserved. */
  admit(): void;
}

/** Returns the bytes that a partition's batches hold. It may stop counting at `enough`. */
export type HeldBytes = (topic: string, partition: number, enough: number) => number;

/** The waiters of one partition, which keep their order. */
interface WaiterQueue {
  readonly topic: string;
  readonly partition: number;
  readonly waiters: Set<SpaceWaiter>;
}

export class BufferSpace {
  readonly capacityBytes: number;
  readonly #unreservedBytes: number;
  readonly #heldBytes: HeldBytes;
  readonly #line = new Map<SpaceWaiter, WaiterQueue>();
  /** By topic and partition. A queue for any partition comes behind its topic's other queues. */
  readonly #queues = new Map<string, Map<number, WaiterQueue>>();
  #usedBytes = 0;
  /** Space that an admission frees is given out by the same loop, and so to the same call first. */
  #isAdmitting = false;

  constructor(capacityBytes: number, heldBytes: HeldBytes) {
    this.capacityBytes = capacityBytes;
    this.#unreservedBytes = capacityBytes * (1 - RESERVE_SHARE);
    this.#heldBytes = heldBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get waiterCount(): number {
    return this.#line.size;
  }

  /**
   * Reserves `bytes` unless there is no room, or a call waits already. A lone record always fits.
   */
  tryReserve(bytes: number): boolean {
    if (this.#line.size > 0 || !this.#fits(bytes)) {
      return false;
    }
    this.#usedBytes += bytes;
    return true;
  }

  /** Joins the line. The reserve may admit the waiter before this returns. */
  wait(waiter: SpaceWaiter): void {
    const { partition, topic } = waiter;
    const queues = this.#queues.get(topic) ?? new Map<number, WaiterQueue>();
    const queue = queues.get(ANY_PARTITION) ??
      queues.get(partition) ?? { topic, partition, waiters: new Set() };
    this.#queues.set(topic, queues.set(queue.partition, queue));
    this.#line.set(waiter, queue);
    if (queue.waiters.add(waiter).size === 1) {
      this.#admitWaiters();
    }
  }

  /** Leaves the line. Those behind may now fit. */
  cancel(waiter: SpaceWaiter): void {
    this.#remove(waiter);
    this.#admitWaiters();
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    this.#admitWaiters();
  }

  #fits(bytes: number): boolean {
    return this.#usedBytes + bytes <= this.#unreservedBytes || this.#usedBytes === 0;
  }

  #remove(waiter: SpaceWaiter): void {
    const queue = this.#line.get(waiter);
    this.#line.delete(waiter);
    queue?.waiters.delete(waiter);
    if (queue?.waiters.size === 0) {
      const queues = this.#queues.get(queue.topic);
      queues?.delete(queue.partition);
      if (queues?.size === 0) {
        this.#queues.delete(queue.topic);
      }
    }
  }

  #admitWaiters(): void {
    if (this.#isAdmitting || this.#line.size === 0) {
      return;
    }
    this.#isAdmitting = true;
    try {
      this.#admitWhile(this.#line.keys(), (bytes) => this.#fits(bytes));
      this.#admitToReserve();
    } finally {
      this.#isAdmitting = false;
    }
  }

  #admitToReserve(): void {
    for (const queues of this.#queues.values()) {
      for (const { partition, topic, waiters } of queues.values()) {
        if (partition === ANY_PARTITION && queues.size > 1) {
          continue;
        }
        this.#admitWhile(waiters, (bytes) => {
          const freeBytes = this.capacityBytes - this.#usedBytes;
          const share = freeBytes * PARTITION_SHARE;
          return bytes <= freeBytes && this.#heldBytes(topic, partition, share) < share;
        });
        // Small records must not keep a large one of an empty partition from its room.
        if (waiters.size > 0 && this.#heldBytes(topic, partition, 1) === 0) {
          return;
        }
      }
    }
  }

  #admitWhile(waiters: Iterable<SpaceWaiter>, fits: (bytes: number) => boolean): void {
    for (const waiter of waiters) {
      for (let bytes = waiter.nextBytes; bytes !== undefined; bytes = waiter.nextBytes) {
        if (!fits(bytes)) {
          return;
        }
        this.#usedBytes += bytes;
        waiter.admit();
      }
      this.#remove(waiter);
    }
  }
}
