// How a run finds out which record ends its process: the group is told that a member is at work on
// a partition, and after a member has vanished, how far its successor has begun.

import { underSignal } from "@millrace/client-core";
import type { Offset } from "@millrace/protocol";
import type { AbortSignalLike, Clock } from "@millrace/runtime";
import type { PartitionState } from "../partitions/partition-state.js";
import type { Agenda } from "./agenda.js";
import type { GroupJournal } from "./group-journal.js";

/**
 * After a member has vanished, this many records are begun between two commits that say how far it
 * went. If it vanishes, too, these and what was running are suspects, and run one at a time.
 */
const WATCHED_RECORDS = 10;
/**
 * And for this long after the first of them, which may have lingered in a list. A record that ends
 * its process later is near the committed offset the next time.
 */
const WATCHED_MS = 10_000;

/** A partition whose records were taken in. */
interface Begun {
  readonly generation: number;
  /** No handler has begun a record from this offset on; infinite: the partition is not watched. */
  begunTo: Offset;
  watchedUntilMs?: number;
  /** The commit that records it is under way. */
  stored: Promise<void> | undefined;
}

export interface RunWatchOptions {
  readonly clock: Clock;
  readonly journal: GroupJournal | undefined;
  readonly agenda: Agenda;
  /** Whether attempts count: a record may have ended a process. */
  readonly isCounting: boolean;
}

export class RunWatch {
  readonly #options: RunWatchOptions;
  readonly #begun = new WeakMap<PartitionState, Begun>();

  constructor(options: RunWatchOptions) {
    this.#options = options;
  }

  /** Behind the last record that may have been begun; undefined: the partition is not watched. */
  begunTo(state: PartitionState): Offset | undefined {
    return this.#begun.get(state)?.begunTo;
  }

  /** Whether `next` may still have to commit for a record of the partition. */
  isWatched(state: PartitionState): boolean {
    return Number.isFinite(this.begunTo(state));
  }

  /** Call it before the first record of a partition is taken in. */
  async begin(state: PartitionState, signal: AbortSignalLike): Promise<void> {
    const { isCounting, journal, agenda } = this.#options;
    const { generation } = state;
    if (journal === undefined || this.#begun.get(state)?.generation === generation) {
      return;
    }
    const { suspectsTo = 0, wasRunning = false } = journal.found(state) ?? {};
    const begunTo = wasRunning ? suspectsTo : Number.POSITIVE_INFINITY;
    this.#begun.set(state, { generation, begunTo, stored: undefined });
    if (isCounting) {
      agenda.beCareful(state, suspectsTo);
      await underSignal(journal.store(state), signal);
    }
  }

  /**
   * Call it before a handler begins a record, which waits for the promise. Commits from time to
   * time how far a watched partition is begun.
   */
  next(state: PartitionState, offset: Offset): Promise<void> | undefined {
    const begun = this.#begun.get(state);
    if (begun === undefined || offset < begun.begunTo) {
      return begun?.stored;
    }
    const { clock, isCounting, journal } = this.#options;
    const nowMs = clock.monotonicMs();
    begun.watchedUntilMs ??= nowMs + WATCHED_MS;
    const isOver = nowMs > begun.watchedUntilMs;
    begun.begunTo = isOver ? Number.POSITIVE_INFINITY : offset + WATCHED_RECORDS;
    if (isCounting) {
      const stored = journal?.store(state).then(() => {
        // Another may have begun since.
        begun.stored = begun.stored === stored ? undefined : begun.stored;
      });
      begun.stored = stored;
    }
    return begun.stored;
  }
}
