// The entries of the ledger: what users did, and what they were told.

export interface LogPosition {
  readonly partition: number;
  readonly offset: number;
}

/** A record as its sender means it. Its value identifies it within its topic. */
export interface Sending {
  readonly topic: string;
  readonly value: string;
  readonly key?: string | null | undefined;
  /** The id under which this sender wants the record stored once. An inherited header is no id. */
  readonly id?: string | undefined;
  readonly delayMs?: number | undefined;
  readonly ttlMs?: number | undefined;
  /** The record takes the place of a waiting record with its id. */
  readonly replaces?: boolean | undefined;
  /** The record breaks a rule that the user has set on its topic. */
  readonly isForbidden?: boolean | undefined;
}

export interface Acknowledgement {
  readonly kind: "acknowledged";
  readonly place?: LogPosition | undefined;
  /** The result says that the id is taken. */
  readonly duplicate?: boolean | undefined;
  /** The result says that the id's record has another value. */
  readonly differs?: boolean | undefined;
}

/** `unknown`: the call has not ended, or its error leaves the effect open. */
export type Result = Acknowledgement | { readonly kind: "refused" } | { readonly kind: "unknown" };

export interface Call {
  readonly startMs: number;
  /** Infinity while the result is unknown. */
  endMs: number;
  result: Result;
}

export interface Send extends Sending, Call {}

/** A cancellation of the delayed record with this value. A record that was not found is `refused`. */
export interface Cancellation extends Call {
  readonly topic: string;
  readonly value: string;
}

export interface Schedule extends Call {
  readonly topic: string;
  readonly value: string;
}

export interface Trim extends Call {
  readonly topic: string;
  readonly partition: number;
  readonly beforeOffset: number;
}

/** A restore or an immediate promotion, with which an operator gives up the latest history. */
export interface Rollback {
  /** Default: all topics. */
  readonly topic?: string | undefined;
  /** The records that were acknowledged from this time on may be missing. */
  readonly sinceMs: number;
  /** The same time for delayed records, cancellations and schedules. */
  readonly delayedSinceMs: number;
  /** The partitions end at different moments, so a delayed record can be delivered again. */
  readonly isTorn: boolean;
  /** The former cluster still has the missing records, and its reversal must hand them over. */
  readonly isReversed: boolean;
}

/** A period in which a broker's clock was wrong, by the true time. */
export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

/** A record that a reader got. */
export interface Delivered extends LogPosition {
  readonly key: string | null;
  readonly value: string | null;
  readonly timestamp: number;
  /** For a schedule's run, the time at which it was due. */
  readonly runAt?: number | undefined;
}

/** A worker's notice that it has skipped an expired record, with the time of the worker's clock. */
export interface Expiry extends LogPosition {
  readonly timestamp: number;
}

/** The entries of one topic. */
export class Page {
  readonly sends: Send[] = [];
  readonly cancellations: Cancellation[] = [];
  readonly schedules: Schedule[] = [];
  readonly trims: Trim[] = [];
  readonly rollbacks: (Rollback & { readonly atMs: number })[] = [];
  /** The values that a reversal has handed over. */
  readonly saved = new Set<string | null>();
  /** The values that a worker has handled. */
  readonly handled = new Set<string | null>();
  readonly expiries: Expiry[] = [];
  /** The last place at which a reader has seen each value. */
  readonly places = new Map<string | null, LogPosition>();
  /** The schedule's runs that the first judgement saw. */
  earlierRuns: ReadonlySet<number> | undefined;
  deletedAtMs = Number.NEGATIVE_INFINITY;
  isCompacted = false;
  /** A record of a queue counts as delivered when a worker has handled it. */
  isQueue = false;
  isPaused = false;
  /** The values that a worker has handled although the queue was paused. */
  readonly handledInPause: (string | null)[] = [];
}
