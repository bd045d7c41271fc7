// Tells a client's shutdown which readers may belong to a running handler or loop body. Such a reader
// must stay open, because that work would take the end of its loop for the end of its records.
//
// An async context could name a reader's opener, but browsers have none. So the order decides:
// work can have opened only what began after it.
//
// Such a reader may as well be the program's own, whose endless loop or run must not throw. When the
// shutdown closes it, it therefore ends only after the client, when nothing can be committed any more.

import type { Clock } from "@millrace/runtime";
import { stopReasons } from "./stop-reasons.js";

/** Counts the readers and loops that have begun in this process. It serves as a logical clock. */
let now = 0;

/** The running handlers that began at one logical time. */
export interface Cohort {
  readonly since: number;
  count: number;
}

/** The shutdown that has closed a reader. */
export interface CutOff {
  /** The work that was running during the shutdown. */
  readonly work: ReadonlySet<RunningWork>;
  /** Resolves when the client has closed, or is past its deadlines. */
  whenOver(): Promise<unknown>;
}

export class RunningWork {
  /** Whether the reader was created during its client's shutdown. */
  isLate = false;
  /** Set when a shutdown closes the reader. */
  cutOff: CutOff | undefined;
  #openedAt = ++now;
  /** The run of a member is a service, which a shutdown stops at once. */
  #reading: "loop" | "run" | undefined;
  #bodySince: number | undefined;
  /** Set by a shutdown. Reading it for each record would slow down every loop. */
  #clock: Pick<Clock, "monotonicMs"> | undefined;
  #bodyStartMs = 0;
  /** The oldest comes first. */
  #cohorts: Cohort[] = [];
  #isClosed = false;
  readonly #onClosed: (() => void)[] = [];
  /** An idle member of a group or a queue must not keep its partitions from the others. */
  readonly #isMember: boolean;

  constructor({ isMember }: { readonly isMember: boolean }) {
    this.#isMember = isMember;
  }

  /** When the oldest running handler or body began; infinite without one. */
  get since(): number {
    const since = this.#bodySince ?? this.#cohorts.find(({ count }) => count > 0)?.since;
    return since ?? Number.POSITIVE_INFINITY;
  }

  /** Whether a handler or body runs that `close` would still wait for. */
  get isBusy(): boolean {
    return !this.#isClosed && Number.isFinite(this.since);
  }

  /** How long the running body has had since its client's shutdown began; 0 without either. */
  get bodyUsedMs(): number {
    return this.#bodySince === undefined || this.#clock === undefined
      ? 0
      : this.#clock.monotonicMs() - this.#bodyStartMs;
  }

  /** The client's shutdown is under way, although it may close this reader only later. */
  noteShutdown(clock: Pick<Clock, "monotonicMs">): void {
    if (this.#clock === undefined) {
      this.#clock = clock;
      this.#bodyStartMs = clock.monotonicMs();
    }
  }

  /** Returns whether work that began at this time may be using the reader, or may yet begin to. */
  mayBelongTo(workSince: number): boolean {
    if (this.#reading === undefined && !this.#isMember) {
      return workSince < this.since;
    }
    const isService = this.#isMember && this.#reading === "run" && !this.isLate;
    return workSince < Math.min(this.#openedAt, this.since) && !isService;
  }

  beginReading(reading: "loop" | "run"): void {
    this.#openedAt = ++now;
    this.#reading = reading;
  }

  endReading(): void {
    this.#reading = undefined;
    this.endBody();
  }

  beginBody(): void {
    this.#bodySince = now;
    this.#bodyStartMs = this.#clock?.monotonicMs() ?? 0;
  }

  endBody(): void {
    this.#bodySince = undefined;
  }

  /** The caller lowers the cohort's count when the handler has ended. */
  beginHandler(): Cohort {
    let cohort = this.#cohorts.at(-1);
    if (cohort?.since !== now) {
      cohort = { since: now, count: 0 };
      this.#cohorts = [...this.#cohorts.filter(({ count }) => count > 0), cohort];
    }
    cohort.count += 1;
    return cohort;
  }

  /**
   * Await it before a loop or run ends, unless its own caller has ended it.
   * @throws MillraceError `CLOSED` if that end must not look like a normal one
   */
  async confirmEnd({ isBounded }: { readonly isBounded: boolean }): Promise<void> {
    if (this.cutOff === undefined) {
      return;
    }
    const openers = [...this.cutOff.work].filter(
      (work) => work !== this && work.since < this.#openedAt,
    );
    if (openers.length === 0 && !this.isLate) {
      return;
    }
    const mayCommit = (): boolean =>
      openers.some((work) => work.isBusy && work.since < this.#openedAt);
    const mustThrow = isBounded || this.isLate;
    if (!(mustThrow && mayCommit())) {
      // An error waits too, because it may end the process before the producers have sent everything.
      await this.cutOff.whenOver();
    }
    if (mustThrow || mayCommit()) {
      throw stopReasons.cutOff();
    }
  }

  /**
   * Await it before a loop or run throws because a `close` has kept it from its bound. The error may
   * end the process, so it waits for the client's other readers and producers.
   */
  async beforeUnfinishedEnd(): Promise<void> {
    await this.confirmEnd({ isBounded: true });
    await this.cutOff?.whenOver();
  }

  /** The reader's `close` waits no longer. */
  close(): void {
    this.#isClosed = true;
    for (const resolve of this.#onClosed.splice(0)) {
      resolve();
    }
  }

  /** Resolves when the reader's `close` waits no longer. Its last commit follows. */
  whenClosed(): Promise<void> {
    return this.#isClosed ? Promise.resolve() : new Promise((done) => this.#onClosed.push(done));
  }
}
