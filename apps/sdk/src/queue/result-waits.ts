// The callers of `queue.result` on one client.
//
// A wait ends in one of two ways. The feed shows a result that names the job's very record, which is
// the quick way. Or a check of the stored state finds the result, or the reason why there will be
// none. Each wait is checked again and again, so no missed record can make it hang. The checks of all
// waits share a small budget, so that thousands of callers do not flood the brokers.
//
// A wait is "urgent" when a check is likely to end it: at its start, unless the feed covers its job,
// and when the feed shows a record that may be about its job. Urgent checks follow each other without
// a pause. The others start at the ticks of a timer, in turn.

import type { CallOptions } from "@millrace/client-admin";
import type { JobQuery } from "@millrace/client-admin/internal";
import { AbortSource, abortedError, type ClusterClient, onAbort } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import {
  type JobRecord,
  jobIdAt,
  parseJobRecord,
  resultsTopicOf,
} from "@millrace/protocol/internal";
import type { AbortSignalLike, Timer } from "@millrace/runtime";
import { type AwaitedJob, checkResult } from "./result-check.js";
import { type FedResult, ResultFeed } from "./result-feed.js";

const TICK_MS = 50;
const CHECKS_AT_ONCE = 8;
/** The pause between two checks of a wait doubles from the first to the second of these. */
const PAUSE_MS = 400;
const PAUSE_MS_MAX = 2_000;
/** The waits fail when no check has succeeded for this long. */
const OUTAGE_MS = 120_000;
/** The feed stops when no caller has waited for this long. */
const IDLE_MS = 5_000;
/** A starting feed reads the results of this period at most. */
const CATCH_UP_MS = 30_000;
/** `result` takes an id for the job that this client has added under it within this time. */
const ADDED_MS = 10_000;
const ADDED_MAX = 50_000;

type Value = Uint8Array | null;

interface Wait extends AwaitedJob {
  /** The id under which `#byJobId` has the wait. */
  listedAs: string;
  dueMs: number;
  pauseMs: number;
  isChecking: boolean;
  end(outcome: { readonly value: Value } | { readonly error: unknown }): void;
}

export interface WaitOptions {
  readonly signal?: AbortSignalLike | undefined;
  readonly timeoutMs?: number | undefined;
}

/** The code decides, because a call that has given up marks its own error as final. */
const mayPass = (error: unknown): boolean =>
  isMillraceError(error) && new MillraceError(error.code).retriable;

const closedError = (): MillraceError =>
  new MillraceError("CLOSED", "the client closed before the job had ended");

export class ResultWaits {
  readonly #queue: string;
  readonly #cluster: ClusterClient;
  readonly #query: JobQuery;
  readonly #feed: ResultFeed;
  readonly #closed = new AbortSource();
  /** All waits, in the order of their turns. */
  readonly #waits = new Set<Wait>();
  readonly #urgent = new Set<Wait>();
  readonly #byJobId = new Map<string, Set<Wait>>();
  /** The records of the jobs that this client has just added with ids of their own. */
  #added = new Map<string, JobRecord>();
  #addedSinceMs = 0;
  #checkCount = 0;
  #timer: Timer | undefined;
  #isIdle = true;
  /** When the first of the checks began that have failed in a row. */
  #failingSinceMs: number | undefined;

  constructor(queue: string, cluster: ClusterClient, queryOf: (options: CallOptions) => JobQuery) {
    this.#queue = queue;
    this.#cluster = cluster;
    this.#query = queryOf({ signal: this.#closed.signal });
    this.#feed = new ResultFeed(cluster, resultsTopicOf(queue), (result) => this.#onFed(result));
  }

  /**
   * Spares a wait for this id its first look-up.
   * @param record undefined if the id's newest job is not known to be in the topic
   */
  noteAdded(jobId: string, record: JobRecord | undefined): void {
    this.#forgetOldAdds();
    if (record === undefined) {
      this.#added.delete(jobId);
    } else if (this.#feed.isRunning && this.#added.size < ADDED_MAX) {
      this.#added.set(jobId, record);
    }
  }

  /** Resolves to the job's stored result. @throws MillraceError why there is none */
  wait(jobId: string, { signal, timeoutMs }: WaitOptions): Promise<Value> {
    if (this.#closed.signal.aborted || signal?.aborted === true) {
      return Promise.reject(signal?.aborted === true ? abortedError(signal) : closedError());
    }
    this.#forgetOldAdds();
    const added = this.#added.get(jobId);
    this.#added.delete(jobId);
    const likely = added ?? parseJobRecord(this.#queue, jobId);
    const fed = likely && this.#feed.get(jobIdAt(likely));
    if (fed?.isFailure === false && fed.jobId === jobId) {
      return Promise.resolve(fed.value);
    }
    const isCovered =
      likely !== undefined && fed === undefined && this.#feed.covers(likely.timestamp);
    const { clock } = this.#cluster.runtime;
    return new Promise((resolve, reject) => {
      const stops: (() => void)[] = [];
      const wait: Wait = {
        jobId,
        listedAs: jobId,
        record: added,
        previous: undefined,
        dueMs: clock.monotonicMs() + PAUSE_MS,
        pauseMs: PAUSE_MS,
        isChecking: false,
        end: (outcome) => {
          this.#remove(wait);
          for (const stop of stops) {
            stop();
          }
          return "error" in outcome ? reject(outcome.error) : resolve(outcome.value);
        },
      };
      this.#add(wait);
      if (timeoutMs !== undefined) {
        const message = `job ${JSON.stringify(jobId)} has not ended within timeoutMs: ${timeoutMs} ms; it goes on, and result can be called again`;
        const expire = (): void =>
          wait.end({ error: new MillraceError("REQUEST_TIMED_OUT", message) });
        const timer = clock.setTimer(timeoutMs, expire);
        stops.push(() => timer.cancel());
      }
      if (signal !== undefined) {
        stops.push(onAbort(signal, () => wait.end({ error: abortedError(signal) })));
      }
      if (!isCovered) {
        this.#hurry(wait);
      }
    });
  }

  /** Rejects the waits for all jobs except these. */
  endAllBut(jobIds: ReadonlySet<string>, error: MillraceError): void {
    for (const wait of this.#waits) {
      if (!jobIds.has(wait.jobId)) {
        wait.end({ error });
      }
    }
  }

  async close(): Promise<void> {
    this.#closed.abort("the client is closed");
    this.#endAll(closedError());
    this.#timer?.cancel();
    await this.#feed.stop();
  }

  #forgetOldAdds(): void {
    const nowMs = this.#cluster.runtime.clock.monotonicMs();
    if (nowMs - this.#addedSinceMs >= ADDED_MS) {
      this.#added = new Map();
      this.#addedSinceMs = nowMs;
    }
  }

  #add(wait: Wait): void {
    this.#waits.add(wait);
    this.#list(wait);
    if (this.#isIdle) {
      this.#isIdle = false;
      this.#failingSinceMs = undefined;
      this.#timer?.cancel();
      this.#tickLater();
    }
  }

  #remove(wait: Wait): void {
    this.#waits.delete(wait);
    this.#urgent.delete(wait);
    this.#unlist(wait);
  }

  #list(wait: Wait): void {
    wait.listedAs = wait.jobId;
    this.#byJobId.set(wait.jobId, (this.#byJobId.get(wait.jobId) ?? new Set()).add(wait));
  }

  #unlist(wait: Wait): void {
    const waits = this.#byJobId.get(wait.listedAs);
    if (waits?.delete(wait) === true && waits.size === 0) {
      this.#byJobId.delete(wait.listedAs);
    }
  }

  #endAll(error: unknown): void {
    for (const wait of this.#waits) {
      wait.end({ error });
    }
  }

  #onFed({ isFailure, jobId, recordName, value }: FedResult): void {
    for (const wait of this.#byJobId.get(jobId) ?? []) {
      const isOwn = recordName === (wait.record ? jobIdAt(wait.record) : jobId);
      if (isOwn && !isFailure) {
        wait.end({ value });
      } else if (isOwn || wait.record === undefined) {
        // The note of a failure comes before its dead letter, so the state follows soon.
        wait.pauseMs = TICK_MS / 2;
        this.#hurry(wait);
      }
    }
  }

  #hurry(wait: Wait): void {
    if (this.#waits.has(wait)) {
      this.#urgent.add(wait);
      this.#startChecks(this.#urgent);
    }
  }

  #tickLater(): void {
    const { clock } = this.#cluster.runtime;
    const tick = (): void => {
      this.#isIdle = this.#waits.size === 0;
      if (this.#isIdle) {
        this.#timer = clock.setTimer(IDLE_MS, () => void this.#feed.stop());
      } else {
        this.#startChecks(this.#dueWaits());
        this.#tickLater();
      }
    };
    this.#timer = clock.setTimer(TICK_MS, tick, { keepsAlive: true });
  }

  *#dueWaits(): Generator<Wait> {
    const nowMs = this.#cluster.runtime.clock.monotonicMs();
    for (const wait of this.#waits) {
      if (wait.dueMs <= nowMs) {
        yield wait;
      }
    }
  }

  #startChecks(waits: Iterable<Wait>): void {
    for (const wait of waits) {
      if (this.#checkCount === CHECKS_AT_ONCE) {
        return;
      }
      if (!wait.isChecking) {
        void this.#check(wait);
      }
    }
  }

  /** Never rejects. */
  async #check(wait: Wait): Promise<void> {
    const { clock } = this.#cluster.runtime;
    const startMs = clock.monotonicMs();
    this.#urgent.delete(wait);
    this.#checkCount += 1;
    wait.isChecking = true;
    let hasEnded = true;
    try {
      const result = await checkResult(this.#query, wait);
      this.#failingSinceMs = undefined;
      // One result that is stored already is not worth a feed.
      if (result === undefined || this.#waits.size > 1) {
        this.#startFeed(wait);
      }
      // The feed may have shown the result while the job's record was not known yet.
      const fed = wait.record && this.#feed.get(jobIdAt(wait.record));
      const found = result ?? (fed?.isFailure === false ? fed : undefined);
      hasEnded = found !== undefined;
      if (found !== undefined) {
        wait.end({ value: found.value });
      }
    } catch (error) {
      hasEnded = !mayPass(error);
      this.#failingSinceMs = hasEnded ? undefined : (this.#failingSinceMs ?? startMs);
      if (hasEnded) {
        wait.end({ error });
      } else if (clock.monotonicMs() - (this.#failingSinceMs ?? startMs) >= OUTAGE_MS) {
        this.#endAll(error);
      }
    }
    this.#checkCount -= 1;
    wait.isChecking = false;
    if (this.#waits.has(wait)) {
      this.#requeue(wait);
    }
    this.#startChecks(this.#urgent);
    if (hasEnded) {
      // Jobs often end together, as when a queue is cleared.
      this.#startChecks(this.#dueWaits());
    }
  }

  /** Gives the wait its next turn behind all others. */
  #requeue(wait: Wait): void {
    wait.dueMs = this.#cluster.runtime.clock.monotonicMs() + wait.pauseMs;
    wait.pauseMs = Math.min(2 * wait.pauseMs, PAUSE_MS_MAX);
    this.#waits.delete(wait);
    this.#waits.add(wait);
    this.#unlist(wait);
    this.#list(wait);
  }

  /** The feed begins with the results since the job was added, which serves the jobs behind it too. */
  #startFeed({ record }: Wait): void {
    const nowMs = this.#cluster.runtime.clock.nowMs();
    const sinceMs = Math.min(record?.timestamp ?? nowMs, nowMs);
    if (!this.#closed.signal.aborted && !this.#isIdle) {
      this.#feed.start(Math.floor(Math.max(0, sinceMs, nowMs - CATCH_UP_MS)));
    }
  }
}
