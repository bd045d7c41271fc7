// Handles the outages of PostgreSQL for `once`. A job is postponed, which uses no attempt and frees its
// place. A consumer's record waits, because the later ones of its partition must not pass it.

import { setTimeout as sleep } from "node:timers/promises";
import { reasonOf } from "@millrace/protocol";
import { atMostEvery, type IsDue } from "@millrace/runtime";
import type { RecordContext } from "millrace";
import { type QueueRecord, type Section, stopIfRunHasEnded } from "millrace/internal";
import { type Connection, isLockTimeout } from "./connection.js";
import { WARNING_INTERVAL_MS } from "./database.js";
import type { PgPool } from "./pg-types.js";

export type Job = ReturnType<typeof QueueRecord.jobOf>;

/** One call of a handler of `once`. */
export interface Call {
  /** The handler's name and the record's identity. */
  readonly key: string;
  readonly job: Job | undefined;
  readonly section: Section | undefined;
  readonly context: RecordContext | undefined;
  readonly signal: RecordContext["signal"] | undefined;
}

/** The failure of a transaction that the handler has not caused. */
export class Outage extends Error {
  /** `"begin"` is before the handler's call. */
  readonly stage: "begin" | "handler";

  constructor(stage: Outage["stage"], cause: unknown) {
    super(`once cannot use PostgreSQL: ${reasonOf(cause)}`, { cause });
    this.stage = stage;
  }
}

const POSTPONEMENT_MS = 5_000;
/** A refused connection fails at once, and a long queue would be tried as fast as the brokers deliver it. */
const PAUSE_MS = 250;
/** A handler may be what ends its connection, as by idling too long. Further losses are its failures. */
const FREE_LOSSES = 2;
const REMEMBERED_LOSSES_MAX = 10_000;
const POOL_CHECK_MS = 5_000;

const UNREACHABLE = "once cannot use its database, and tries again without using an attempt";
const LOCKED =
  "once waits for a lock, and tries again without using an attempt; another transaction has this record or the table millrace_once, and idle_in_transaction_session_timeout ends that of a frozen worker";
const EXHAUSTED =
  "the pool has no free connection, and calls wait for one; a handler of once holds a connection until it returns, so use its tx in place of the pool, or raise the pool's max above the concurrency";

const STALLED_COMMITS = `select from pg_stat_activity
where wait_event = 'SyncRep' and query like '%millrace_once%' and query_start < now() - interval '1s'`;

const ofPools = new WeakMap<PgPool, Outages>();

/** The troubles of one pool, which its handlers share. */
export class Outages {
  readonly #pool: PgPool;
  readonly #isWarningDue: IsDue = atMostEvery(
    { monotonicMs: () => performance.now() },
    WARNING_INTERVAL_MS,
  );
  readonly #losses = new Map<string, number>();
  /** The calls whose handler runs. */
  readonly #running = new Set<Call>();
  #hasLostCommit = false;

  private constructor(pool: PgPool) {
    this.#pool = pool;
  }

  static of(pool: PgPool): Outages {
    const outages = ofPools.get(pool) ?? new Outages(pool);
    ofPools.set(pool, outages);
    return outages;
  }

  /** Calls `transact` until it ends without an `Outage`, or the job is given back. */
  async outlast<T>(call: Call, transact: () => Promise<T>): Promise<T> {
    for (;;) {
      call.signal?.throwIfAborted();
      try {
        return await transact();
      } catch (error) {
        if (!(error instanceof Outage)) {
          throw error;
        }
        await this.#bear(call, error);
      }
    }
  }

  /** Calls the handler, and logs if the pool is exhausted meanwhile. All its handlers may be waiting for it. */
  async watch<T>(call: Call, handler: () => Promise<T>): Promise<T> {
    const timer = setInterval(() => {
      if (this.#isExhausted && (this.#pool.waitingCount ?? 0) > 0) {
        this.#warn(call.job, EXHAUSTED);
      }
    }, POOL_CHECK_MS).unref();
    this.#running.add(call);
    try {
      return await handler();
    } finally {
      this.#running.delete(call);
      clearInterval(timer);
    }
  }

  noteLostCommit(): void {
    this.#hasLostCommit = true;
  }

  /** A commit that waits for a standby keeps its connection in the server, and further ones would use up all. */
  async checkCommits(connection: Connection): Promise<void> {
    if (this.#hasLostCommit) {
      if ((await connection.transact(STALLED_COMMITS)).rowCount !== 0) {
        throw new Error("earlier commits still wait for a synchronous standby");
      }
      this.#hasLostCommit = false;
    }
  }

  /** Resolves if the call should try again. */
  async #bear(call: Call, outage: Outage): Promise<void> {
    const { job, signal } = call;
    // A job's own timeout may be shorter than ours, and must not turn the outage into its failure.
    if (job?.attempt?.timeout === undefined) {
      signal?.throwIfAborted();
    }
    if (!this.#isFree(call, outage)) {
      throw outage.cause;
    }
    if (!isLockTimeout(outage.cause)) {
      this.#warn(job, this.#isExhausted ? EXHAUSTED : UNREACHABLE, outage.cause);
      await sleep(PAUSE_MS);
    } else if (this.#hasRunningSibling(call)) {
      return;
    } else {
      this.#warn(job, LOCKED, outage.cause);
    }
    if (job !== undefined) {
      await giveBack(job, call.section, outage);
      throw outage;
    }
    stopIfRunHasEnded(call.context);
  }

  get #isExhausted(): boolean {
    const { idleCount, options, totalCount } = this.#pool;
    return (
      this.#running.size > 0 &&
      idleCount === 0 &&
      totalCount >= (options?.max ?? Number.POSITIVE_INFINITY)
    );
  }

  /** The steps of a job share its first row, so they wait for each other. */
  #hasRunningSibling({ job, key }: Call): boolean {
    return (
      job !== undefined && this.#running.values().some((it) => it.job === job && it.key === key)
    );
  }

  #isFree({ job, key }: Call, { stage }: Outage): boolean {
    if (job === undefined) {
      // The consumer's `retry` decides whether a handler is called again.
      return stage === "begin" && this.#pool.ending !== true;
    }
    if (stage === "begin") {
      return true;
    }
    if (this.#losses.size >= REMEMBERED_LOSSES_MAX) {
      this.#losses.clear();
    }
    const losses = (this.#losses.get(key) ?? 0) + 1;
    this.#losses.set(key, losses);
    return losses <= FREE_LOSSES;
  }

  #warn(job: Job | undefined, message: string, cause?: unknown): void {
    if (!this.#isWarningDue(message)) {
      return;
    }
    const error = cause === undefined ? undefined : reasonOf(cause);
    if (job?.run === undefined) {
      process.emitWarning(error === undefined ? message : `${message}: ${error}`);
    } else {
      const { offset, partition, topic } = job.record;
      job.run.logger.warn({ topic, partition, offset, error }, message);
    }
  }
}

/** A section of its own gives up only this call and its step, and not the job's other transactions. */
function giveBack(job: Job, failed: Section | undefined, outage: Outage): Promise<void> {
  const fields = { kind: "transaction", parent: failed?.parent, scope: failed?.scope } as const;
  return job.sections.open(fields, (section) =>
    section.run(() => job.postponeFor(outage, POSTPONEMENT_MS)),
  );
}
