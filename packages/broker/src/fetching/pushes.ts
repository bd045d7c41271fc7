// Decides when the fetches of a crowd get their pushes (ADR 51). The work runs in rounds, and the
// readers at one position share one read and one encoding in each round. A rest as long as the
// round follows it, so a busy topic puts more records into each push and leaves time for others.

import type { ClusterMetadata } from "@millrace/controller";
import type { ServerRuntime, Timer } from "@millrace/runtime";
import { Budget, yieldToEventLoop } from "@millrace/runtime";
import type { Partition } from "../partitions/partition.js";
import { setNewest } from "../util/set-newest.js";

/** The connections that must read a partition before pushes are worth their longer polls. */
export const CROWD = 32;
/** A connection counts for this long after its last fetch. */
const RECENT_MS = 60_000;
/** The readers that are owed a push without records are looked for this often. */
const TICK_MS = 250;
const READERS_PER_TURN = new Budget("push.turn.readers", 256);
const REST_MS_MAX = 100;

/** The state that the readers of one round share. Its identity is the key of their common reads. */
export interface Round {
  readonly nowMs: number;
}

export interface PushReader {
  /** From this time on the reader needs a push, even without records. */
  readonly dueAtMs: number;
  /** Pushes what is new or due. It neither waits nor throws. */
  serve(round: Round): void;
}

interface Subscribers {
  readonly readers: Set<PushReader>;
  readonly unwatch: () => void;
}

interface Services {
  readonly controller: Pick<ClusterMetadata, "subscribe">;
  readonly runtime: Pick<ServerRuntime, "clock">;
}

/** As `Partition.watch`, without the appends that no reader can see yet. */
function watchForReaders(partition: Partition, onChange: () => void): () => void {
  let { highWatermark, lastStableOffset, leaderEpoch } = partition;
  return partition.watch(() => {
    const isSame =
      partition.highWatermark === highWatermark &&
      partition.lastStableOffset === lastStableOffset &&
      partition.leaderEpoch === leaderEpoch;
    ({ highWatermark, lastStableOffset, leaderEpoch } = partition);
    if (!isSame || partition.isRemoved) {
      onChange();
    }
  });
}

export class Pushes {
  /** Changes with the metadata while there are readers, who then check their permissions again. */
  revision = 0;
  readonly #services: Services;
  /** The times of the last fetches by connection number, oldest first. */
  readonly #recent = new WeakMap<Partition, Map<number, number>>();
  readonly #readers = new Set<PushReader>();
  readonly #subscribers = new Map<Partition, Subscribers>();
  readonly #due = new Set<Iterable<PushReader>>();
  #timer: Timer | undefined;
  #unsubscribe: (() => void) | undefined;
  #isRunning = false;

  constructor(services: Services) {
    this.#services = services;
  }

  get size(): number {
    return this.#readers.size;
  }

  /** Counts a connection as a reader of the partition, and returns whether that has a crowd. */
  noteReader(partition: Partition, connection: number): boolean {
    const nowMs = this.#services.runtime.clock.monotonicMs();
    const recent = this.#recent.getOrInsertComputed(partition, () => new Map<number, number>());
    setNewest(recent, { key: connection, value: nowMs, max: CROWD });
    const [oldestMs = nowMs] = recent.values();
    return recent.size === CROWD && nowMs - oldestMs < RECENT_MS;
  }

  /** Returns the function that removes the reader again. */
  add(reader: PushReader, partitions: readonly Partition[]): () => void {
    if (this.#readers.size === 0) {
      this.#unsubscribe = this.#services.controller.subscribe(() => void this.revision++);
      this.#awaitTick();
    }
    this.#readers.add(reader);
    for (const partition of partitions) {
      this.#subscribersOf(partition).readers.add(reader);
    }
    this.#wake([reader]);
    return () => this.#remove(reader, partitions);
  }

  #remove(reader: PushReader, partitions: readonly Partition[]): void {
    for (const partition of partitions) {
      const { readers, unwatch } = this.#subscribersOf(partition);
      readers.delete(reader);
      if (readers.size === 0) {
        unwatch();
        this.#subscribers.delete(partition);
      }
    }
    this.#readers.delete(reader);
    if (this.#readers.size === 0) {
      this.#timer?.cancel();
      this.#unsubscribe?.();
    }
  }

  #subscribersOf(partition: Partition): Subscribers {
    let subscribers = this.#subscribers.get(partition);
    if (subscribers === undefined) {
      const readers = new Set<PushReader>();
      subscribers = { readers, unwatch: watchForReaders(partition, () => this.#wake(readers)) };
      this.#subscribers.set(partition, subscribers);
    }
    return subscribers;
  }

  #awaitTick(): void {
    this.#timer = this.#services.runtime.clock.setTimer(TICK_MS, () => {
      this.#awaitTick();
      const nowMs = this.#services.runtime.clock.monotonicMs();
      this.#wake([...this.#readers].filter(({ dueAtMs }) => dueAtMs <= nowMs));
    });
  }

  #wake(readers: Iterable<PushReader>): void {
    this.#due.add(readers);
    if (!this.#isRunning) {
      this.#isRunning = true;
      void this.#run();
    }
  }

  async #run(): Promise<void> {
    const { clock } = this.#services.runtime;
    // The producer gets its response first.
    await this.#nextTurn();
    while (this.#due.size > 0) {
      const startMs = clock.monotonicMs();
      await this.#serveDue({ nowMs: startMs });
      // The sockets are written at the end of a turn.
      await this.#nextTurn();
      const restMs = Math.min(REST_MS_MAX, clock.monotonicMs() - startMs);
      if (restMs >= 1) {
        await clock.sleep(restMs);
      }
    }
    this.#isRunning = false;
  }

  async #serveDue(round: Round): Promise<void> {
    const due = [...this.#due];
    this.#due.clear();
    let count = 0;
    for (const readers of due) {
      for (const reader of [...readers]) {
        reader.serve(round);
        if (++count % READERS_PER_TURN.limit === 0) {
          await this.#nextTurn();
        }
      }
    }
  }

  #nextTurn(): Promise<void> {
    return yieldToEventLoop(this.#services.runtime.clock);
  }
}
