// Decides which logs of a data directory write and sync, how many at once, and which way: each log
// syncs its own file, or, while many logs are busy, small rounds share the commit journal.
// Fair: a log that is still busy after its round goes to the back of the queue. Only urgent logs
// never wait. Knows nothing about files: a round is the log's own.

import type { Clock } from "@millrace/runtime";
import { Budget, YoungSet } from "@millrace/runtime";
import { RecentLogs } from "./recent-logs.js";

/** How a round becomes durable: by a sync of the log's own file, or in the commit journal. */
export type CommitWay = "file" | "journal";

export interface CommitTarget {
  /** Whether a round would find something to do. */
  readonly hasWork: boolean;
  /**
   * Its rounds begin at once, beside those that may run. For a log of which there is one: each
   * costs a thread.
   */
  readonly isUrgent: boolean;
  /** Whether its next round may go through the journal. */
  readonly fitsJournal: boolean;
  /**
   * Writes and syncs what is queued, up to a bound. Must not reject: a log deals with its own
   * faults. `isAlone`: the latest rounds came one at a time, so nothing is likely to wait if this
   * one blocks the event loop.
   */
  commitRound(way: CommitWay, isAlone: boolean): Promise<void>;
}

export interface CommitSchedulerOptions {
  readonly clock: Pick<Clock, "defer" | "monotonicMs">;
  /**
   * How many rounds sync their own file at once; each occupies a thread of the platform's pool
   * meanwhile.
   */
  readonly roundsAtOnceMax: number;
  readonly journal?: { readonly hasRoom: boolean } | undefined;
  readonly onRound?: ((round: EndedRound) => void) | undefined;
}

/** One write and sync of a log, when it ended. */
export interface EndedRound {
  readonly way: CommitWay;
  readonly durationMs: number;
  /** Other logs with something to commit whose turn has not come. */
  readonly waiting: number;
}

/** Rounds that wait for the journal at once: they occupy no threads, and share frames. */
const JOURNAL_ROUNDS_MAX = new Budget("journal.rounds", 4_096);
/**
 * Places for syncs that the journal takes while it is in use: to write and sync it, and to empty
 * its files.
 */
const JOURNAL_THREADS = 2;
/** Up to this many logs sync their own files for less than the journal costs. */
const FEW_LOGS = 3;
/** The same for logs that commit one after the other. */
const FEW_RECENT_LOGS = 7;
/** Two senders take turns unseen while syncs block. So one round of this many leaves the loop free. */
const PROBE_INTERVAL_ROUNDS = 32;

export class CommitScheduler {
  readonly #options: CommitSchedulerOptions;
  /** In the order in which they get their turn. */
  readonly #queue = new YoungSet<CommitTarget>();
  readonly #urgent = new YoungSet<CommitTarget>();
  /**
   * Had their turn while others shared the journal, and have to sync their own file. Before the
   * queue.
   */
  readonly #forFile = new YoungSet<CommitTarget>();
  readonly #inFile = new YoungSet<CommitTarget>();
  readonly #inJournal = new YoungSet<CommitTarget>();
  readonly #recent = new RecentLogs(FEW_RECENT_LOGS);
  #isWoken = false;
  /** The rounds that have begun since one of them last met another. */
  #loneCount = 0;

  constructor(options: CommitSchedulerOptions) {
    this.#options = options;
  }

  get runningCount(): number {
    return this.#inFile.size + this.#inJournal.size;
  }

  /**
   * Gives `target` a round soon. The first one starts after the input that is ready now was
   * handled, so that all its appends share one sync; what arrives during a round forms the next.
   */
  schedule(target: CommitTarget): void {
    if (this.runningCount > 0) {
      this.#loneCount = 0;
    }
    const isKnown =
      this.#inFile.has(target) ||
      this.#inJournal.has(target) ||
      this.#forFile.has(target) ||
      this.#urgent.has(target) ||
      this.#queue.has(target);
    if (isKnown) {
      return;
    }
    this.#enqueue(target);
    const mayStart = target.isUrgent || this.#inFile.size < this.#fileRoundsMax || this.#mayJournal;
    if (!this.#isWoken && mayStart) {
      this.#isWoken = true;
      this.#options.clock.defer(this.#wake);
    }
  }

  readonly #wake = (): void => {
    this.#isWoken = false;
    this.#startRounds();
  };

  #enqueue(target: CommitTarget): void {
    (target.isUrgent ? this.#urgent : this.#queue).add(target);
  }

  get #mayJournal(): boolean {
    return (
      this.#options.journal?.hasRoom === true && this.#inJournal.size < JOURNAL_ROUNDS_MAX.limit
    );
  }

  get #fileRoundsMax(): number {
    const { roundsAtOnceMax } = this.#options;
    return this.#inJournal.size === 0
      ? roundsAtOnceMax
      : Math.max(1, roundsAtOnceMax - JOURNAL_THREADS);
  }

  /**
   * More than a few logs have something to commit, or more than may sync at once. Once some share
   * the journal, others join them: a sync of one's own costs as much as theirs.
   */
  get #isCrowded(): boolean {
    const count = this.#queue.size + this.#forFile.size + this.#inFile.size;
    return this.#inJournal.size > 0 || count > Math.min(FEW_LOGS, this.#options.roundsAtOnceMax);
  }

  #startRounds(): void {
    if (this.#urgent.size + this.#forFile.size + this.#queue.size === 0) {
      return;
    }
    const nowMs = this.#options.clock.monotonicMs();
    for (const target of this.#urgent) {
      this.#urgent.delete(target);
      this.#run(target, "file", nowMs);
    }
    if (this.#mayJournal && (this.#isCrowded || this.#recent.areMany(nowMs))) {
      this.#divide(nowMs);
    }
    this.#startInFiles(this.#forFile, nowMs);
    this.#startInFiles(this.#queue, nowMs);
  }

  #startInFiles(queue: YoungSet<CommitTarget>, nowMs: number): void {
    if (queue.size === 0) {
      return;
    }
    for (const target of queue) {
      if (this.#inFile.size >= this.#fileRoundsMax) {
        return;
      }
      queue.delete(target);
      this.#run(target, "file", nowMs);
    }
  }

  /** All that may go through the journal do so now; the others keep their order. */
  #divide(nowMs: number): void {
    for (const target of this.#queue) {
      if (!this.#mayJournal) {
        return;
      }
      this.#queue.delete(target);
      if (target.fitsJournal) {
        this.#run(target, "journal", nowMs);
      } else {
        this.#forFile.add(target);
      }
    }
  }

  #run(target: CommitTarget, way: CommitWay, startedAtMs: number): void {
    const running = way === "file" ? this.#inFile : this.#inJournal;
    running.add(target);
    const { clock, onRound } = this.#options;
    this.#recent.add(target, startedAtMs);
    const hasCompany = this.runningCount + this.#queue.size + this.#forFile.size > 1;
    this.#loneCount = hasCompany ? 0 : this.#loneCount + 1;
    const isAlone = this.#loneCount > 1 && this.#loneCount % PROBE_INTERVAL_ROUNDS !== 0;
    void target.commitRound(way, isAlone).then(() => {
      running.delete(target);
      onRound?.({
        way,
        durationMs: clock.monotonicMs() - startedAtMs,
        waiting: this.#queue.size + this.#forFile.size,
      });
      if (target.hasWork) {
        this.#enqueue(target);
      }
      this.#startRounds();
    });
  }
}
