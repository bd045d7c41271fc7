// The successes and failed attempts of queues, for health and the dashboard. They are only in the
// leader's memory. They outlast a queue's workers, but not the leader's epoch.

import { FAILURES_IN_A_ROW } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { Partition } from "../../../partitions/partition.js";

const MINUTE_MS = 60_000;
const MINUTES_KEPT = 60;
/** In a queue without jobs, a series of failures ends after this time without another. */
const SERIES_GAP_MS = 3 * MINUTE_MS;
const BURST_FAILURES = 10;

/** The attempts that ended within one minute. */
export interface MinuteCounts {
  /** Since 1970. */
  readonly minute: number;
  succeeded: number;
  failed: number;
}

/** The attempts of one queue in one partition. */
export class AttemptHistory {
  readonly #clock: Pick<Clock, "monotonicMs" | "nowMs">;
  /** Oldest first. A minute without attempts has no entry. */
  #minutes: MinuteCounts[] = [];
  #succeededAtMs: number | undefined;
  /** The first failure since the last success, or since the last series has ended. */
  #failingSinceMs: number | undefined;
  /** The last failure has left no unfinished job. */
  #isEmptied = false;
  #tokensUsedAtMs = Number.NEGATIVE_INFINITY;
  /** The last failures, the newest last. */
  #failedAtMs: number[] = [];
  #seriesLength = 0;
  readonly #createdAtMs: number;

  constructor(clock: Pick<Clock, "monotonicMs" | "nowMs">) {
    this.#clock = clock;
    this.#createdAtMs = clock.monotonicMs();
  }

  succeeded(count: number): void {
    this.#currentMinute().succeeded += count;
    this.#succeededAtMs = this.#clock.monotonicMs();
    this.#failingSinceMs = undefined;
  }

  failed(count: number): void {
    this.#currentMinute().failed += count;
    const nowMs = this.#clock.monotonicMs();
    this.#seriesLength = (this.isFailing ? this.#seriesLength : 0) + count;
    this.#failingSinceMs = this.#seriesStartMs ?? nowMs;
    const times = Array.from({ length: Math.min(count, FAILURES_IN_A_ROW) }, () => nowMs);
    this.#failedAtMs = [...this.#failedAtMs, ...times].slice(-FAILURES_IN_A_ROW);
    this.#isEmptied = false;
  }

  /** The last unfinished job has failed finally. */
  emptied(): void {
    this.#isEmptied = true;
  }

  get isFailing(): boolean {
    return this.#seriesStartMs !== undefined;
  }

  /** True after a long series of failed attempts, however little time they took. */
  get hasBurst(): boolean {
    return this.isFailing && this.#seriesLength >= BURST_FAILURES;
  }

  get failedAgoMs(): number[] {
    return this.#failedAtMs.map((atMs) => this.#msSince(atMs));
  }

  get #seriesStartMs(): number | undefined {
    return this.#isEmptied && !this.isRecent ? undefined : this.#failingSinceMs;
  }

  /** Null if no job has succeeded here. */
  get succeededAgoMs(): number | null {
    return this.#succeededAtMs === undefined ? null : this.#msSince(this.#succeededAtMs);
  }

  /** For how long a job that now waits for a retry has seen no success, as far as this leader knows. */
  get unsuccessfulMs(): number {
    return this.#msSince(this.#seriesStartMs ?? this.#succeededAtMs ?? this.#createdAtMs);
  }

  /** The time from the first to the last of the failures since the last success. */
  get failuresSpanMs(): number {
    const lastMs = this.#failedAtMs.at(-1) ?? 0;
    return Math.round(lastMs - (this.#seriesStartMs ?? lastMs));
  }

  /** Whether an attempt has ended so lately that a queue without jobs still counts as failing. */
  get isRecent(): boolean {
    return this.quietMs < SERIES_GAP_MS;
  }

  /** The time since an attempt has ended; Infinity if none has. */
  get quietMs(): number {
    const never = Number.NEGATIVE_INFINITY;
    return this.#msSince(Math.max(this.#succeededAtMs ?? never, this.#failedAtMs.at(-1) ?? never));
  }

  /** The counts of the last hour. */
  get minutes(): readonly MinuteCounts[] {
    const first = this.#minute() - MINUTES_KEPT;
    return this.#minutes.filter(({ minute }) => minute > first);
  }

  /** The time since a key may last have used a token of `limitPerKey`; infinite for never. */
  get tokensUsedAgoMs(): number {
    return this.#clock.monotonicMs() - this.#tokensUsedAtMs;
  }

  usedTokens(): void {
    this.#tokensUsedAtMs = this.#clock.monotonicMs();
  }

  #currentMinute(): MinuteCounts {
    const minute = this.#minute();
    const last = this.#minutes.at(-1);
    if (last !== undefined && last.minute >= minute) {
      return last;
    }
    const next = { minute, succeeded: 0, failed: 0 };
    this.#minutes = [...this.minutes, next];
    return next;
  }

  #minute(): number {
    return Math.floor(this.#clock.nowMs() / MINUTE_MS);
  }

  #msSince(atMs: number): number {
    return Math.round(this.#clock.monotonicMs() - atMs);
  }
}

const keyOf = (groupId: string, { leaderEpoch, partition, topicId }: Partition): string =>
  `${topicId}/${partition}/${leaderEpoch}/${groupId}`;

export class AttemptHistories {
  readonly #clock: Pick<Clock, "monotonicMs" | "nowMs">;
  readonly #histories = new Map<string, AttemptHistory>();

  constructor(clock: Pick<Clock, "monotonicMs" | "nowMs">) {
    this.#clock = clock;
  }

  find(groupId: string, partition: Partition): AttemptHistory | undefined {
    return this.#histories.get(keyOf(groupId, partition));
  }

  /** Creates the history if it is missing. */
  of(groupId: string, partition: Partition): AttemptHistory {
    const history = this.find(groupId, partition) ?? new AttemptHistory(this.#clock);
    this.#histories.set(keyOf(groupId, partition), history);
    return history;
  }

  /** Forgets the histories that are not in use, and have had no attempt for an hour. */
  forgetIdle(inUse: ReadonlySet<AttemptHistory>): void {
    for (const [key, history] of this.#histories) {
      const isIdle =
        history.minutes.length === 0 && history.tokensUsedAgoMs > MINUTES_KEPT * MINUTE_MS;
      if (!inUse.has(history) && isIdle) {
        this.#histories.delete(key);
      }
    }
  }
}
