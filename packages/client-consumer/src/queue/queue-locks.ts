// The locks that a worker holds: renews them while their records are at work, and sends the
// outcomes. Each leader gets one request of outcomes at a time, so those that arrive meanwhile
// share the next. They do not wait for a response that is overdue.
//
// A renewal is also a claim. It names the record and its attempt, so a leader that has not handed
// the record out, or that knew this worker on another connection, can give it the lock. Leaders wait
// only a few seconds for claims. The worker therefore renews every second, and the leader holds
// each renewal's response until the next one is due: a broken connection or a change of leader
// fails that request at once, even while all handlers are busy.

import { errorFromItem } from "@millrace/client-core";
import { MillraceError, type NodeId, queueActions } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import { YoungMap, YoungSet } from "@millrace/runtime";
import { asMillraceError } from "../partitions/partition-failure.js";
import type { QueueLink } from "./queue-link.js";
import type { Job, QueuePartition, Settle } from "./queue-record.js";

interface Outcome {
  readonly job: Job;
  readonly action: number;
  readonly delayMs: number;
  readonly done?: Parameters<Settle>[2];
  /** An outcome that is still unsent at this time is given up. */
  readonly giveUpAtMs: number;
}

/** A lock is renewed at least this often within its duration. */
const RENEWALS_PER_LOCK = 3;
const RENEWAL_INTERVAL_MS_MAX = 1_000;
/** The time until the first renewal, which short jobs never need, and until a failed one's repeat. */
const RENEWAL_SOON_MS = 100;
/** The time that a leaving worker waits for a leader. Its connection's end has the same effect. */
const LEAVE_TIMEOUT_MS = 2_000;
/**
 * Later outcomes wait this long for a response. A partition's new leader holds its first one for two
 * seconds, and the jobs of its other partitions must not stay locked meanwhile.
 */
const OVERDUE_MS = 250;
/** With more requests of outcomes in flight than this, later outcomes wait without a limit. */
const OVERDUE_REQUESTS_MAX = 16;

const noResult = { errorCode: -1, errorMessage: null, lost: [], removed: [] };

const wantsLock = (job: Job): boolean => !job.isLost || (job.isRemoved && job.keepsPlace);

export class QueueLocks {
  readonly #link: QueueLink;
  /** The jobs that have no outcome yet. */
  readonly #held = new YoungSet<Job>();
  /** The number of jobs in each partition that are held, or whose outcome is not stored yet. */
  readonly #openCounts = new YoungMap<QueuePartition, number>();
  readonly #nodeIds = new Set<NodeId>();
  /** The leaders with a request of outcomes in flight, for which the next one waits. */
  readonly #busy = new YoungSet<NodeId>();
  #sendingCount = 0;
  readonly #whenIdle: (() => void)[] = [];
  #unsent: Outcome[] = [];
  #isSendDue = false;
  #renewal: Timer | undefined;
  /** When the renewal's timer should fire, by the monotonic clock. */
  #renewalDueMs = Number.POSITIVE_INFINITY;
  /** The renewals that have failed in a row. */
  #failureCount = 0;
  #isClosed = false;

  constructor(link: QueueLink) {
    this.#link = link;
  }

  get held(): Iterable<Job> & Pick<ReadonlySet<Job>, "has"> {
    return this.#held;
  }

  /** The leaders that have been asked. */
  get nodeIds(): ReadonlySet<NodeId> {
    return this.#nodeIds;
  }

  hold(job: Job): void {
    this.#held.add(job);
    this.#countOpen(job, 1);
    if (this.#renewal === undefined) {
      this.#renewWithin(RENEWAL_SOON_MS);
    }
  }

  /** Returns the indexes of the partitions in which the worker may have jobs to claim. */
  indexesWithJobs(assignedPartitions: readonly QueuePartition[]): number[] {
    return this.#openCounts.size === 0
      ? []
      : assignedPartitions.flatMap((assignedPartition, index) =>
          this.#openCounts.has(assignedPartition) ? [index] : [],
        );
  }

  /** Takes the duration of locks from a response. An operator can change it at any time. */
  setLockMs(lockMs: number): void {
    const isShorter = lockMs < this.#link.lockMs;
    this.#link.lockMs = lockMs;
    if (isShorter && this.#held.size > 0) {
      this.#renewWithin(RENEWAL_SOON_MS);
    }
  }

  readonly settle: Settle = (job, { action, delayMs }, done) => {
    const { config, nowMs } = this.#link;
    const giveUpAtMs = nowMs + config.requestTimeoutMs;
    this.#reportStall(job, nowMs);
    if (!this.#held.delete(job)) {
      this.#countOpen(job, 1);
    }
    if (job.isRemoved) {
      if (job.keepsPlace && !this.#isClosed) {
        // Any outcome ends the lock of a removed job.
        this.#enqueue({ job, action: queueActions.return, delayMs: 0, giveUpAtMs });
      } else {
        this.#countOpen(job, -1);
      }
      done?.(job.lossReason);
      return;
    }
    if (this.#isClosed) {
      done?.(new MillraceError("CLOSED", "the consumer closed before the record was settled"));
      return;
    }
    this.#enqueue({ job, action, delayMs, done, giveUpAtMs });
  };

  #enqueue(outcome: Outcome): void {
    this.#unsent.push(outcome);
    if (!this.#isSendDue) {
      this.#isSendDue = true;
      this.#link.client.runtime.clock.defer(() => this.#send());
    }
  }

  /** Resolves when all outcomes so far are stored or given up. */
  whenSent(): Promise<void> {
    return this.#unsent.length + this.#sendingCount === 0
      ? Promise.resolve()
      : new Promise((resolve) => this.#whenIdle.push(resolve));
  }

  /**
   * Renews all locks now. A lock that has ended, or that the leader denies, aborts its job.
   * @param maxWaitMs how long the leaders may hold their responses
   */
  renew(maxWaitMs = 0): void {
    const link = this.#link;
    const { lockClockMs } = link;
    for (const job of this.#held) {
      if (job.lockedUntilMs <= lockClockMs) {
        job.lose();
      }
    }
    const renewals = [...this.#held]
      .filter(wantsLock)
      .map((job) => ({ job, action: queueActions.renew, delayMs: 0, giveUpAtMs: 0 }));
    for (const [nodeId, some] of Map.groupBy(renewals, ({ job }) =>
      link.leaderOf(job.assignedPartition),
    )) {
      void this.#renewAt(nodeId, some, maxWaitMs);
    }
  }

  /** Tells the leader that the work on a suspect begins. Resolves to whether it has taken note. */
  async confirm(job: Job): Promise<boolean> {
    const renewal = { job, action: queueActions.renew, delayMs: 0, giveUpAtMs: 0 };
    return (
      !job.isLost &&
      (await this.#ask(this.#link.leaderOf(job.assignedPartition), [renewal])).size === 0
    );
  }

  /**
   * Tells the leader that the job's dead letter follows, so that a removal comes before or after it. A job
   * that the leader has ended is lost afterwards. Resolves to false if the leader could not be asked.
   */
  async announceLetter(job: Job): Promise<boolean> {
    const link = this.#link;
    job.isFailing = true;
    const renewal = { job, action: queueActions.renew, delayMs: 0, giveUpAtMs: 0 };
    const error = (await this.#ask(link.leaderOf(job.assignedPartition), [renewal])).get(renewal);
    if (error?.retriable === true) {
      // The ordinary renewals find the new leader meanwhile.
      await link.client.runtime.clock.sleep(RENEWAL_SOON_MS);
      return false;
    }
    if (error !== undefined) {
      job.lose();
    }
    return true;
  }

  /** Ends the member's waiting fetch at a leader, or also releases its locks there. */
  async tell(nodeId: NodeId, { isLeaving }: { readonly isLeaving: boolean }): Promise<void> {
    const { channel, client, name } = this.#link;
    const request = { ...name, partitions: [], endsFetch: true, isLeaving };
    await client
      .request({ nodeId }, "queueAcknowledge", request, { channel, timeoutMs: LEAVE_TIMEOUT_MS })
      .catch(() => undefined);
  }

  /** Aborts the jobs that are still held, and gives up unsent outcomes. */
  close(): void {
    this.#isClosed = true;
    this.#renewal?.cancel();
    for (const job of this.#held) {
      job.lose();
    }
    for (const outcome of this.#unsent.splice(0)) {
      this.#finish(outcome, new MillraceError("CLOSED"));
    }
    this.#send();
  }

  async #renewAt(nodeId: NodeId, renewals: readonly Outcome[], maxWaitMs: number): Promise<void> {
    const link = this.#link;
    let askedAtMs = link.lockClockMs;
    // The response may wait behind a slow download of jobs, whose receipts renew all locks.
    const errors = await this.#ask(nodeId, renewals, maxWaitMs, () => {
      askedAtMs = link.lockClockMs;
      for (const { job } of renewals) {
        job.lockedUntilMs = askedAtMs + link.lockMs;
      }
    });
    const unanswered = new Set<QueuePartition>();
    for (const renewal of renewals) {
      const { job } = renewal;
      const error = errors.get(renewal);
      if (error === undefined) {
        job.lockedUntilMs = askedAtMs + link.lockMs;
      } else if (error.retriable) {
        unanswered.add(job.assignedPartition);
      } else if (this.#held.has(job)) {
        job.lose();
      }
    }
    this.#failureCount = unanswered.size === 0 ? 0 : this.#failureCount + 1;
    if (unanswered.size > 0) {
      await link.refresh(unanswered);
      const hasMoved = [...unanswered].some(
        (assignedPartition) => ![nodeId, -1].includes(link.leaderOf(assignedPartition)),
      );
      this.#renewWithin(hasMoved ? 0 : RENEWAL_SOON_MS * Math.min(this.#failureCount, 5));
    }
  }

  /** Makes sure that the next renewal comes after this time at the latest. */
  #renewWithin(delayMs: number): void {
    const { client, nowMs } = this.#link;
    if (this.#isClosed || (this.#renewal !== undefined && this.#renewalDueMs <= nowMs + delayMs)) {
      return;
    }
    this.#renewal?.cancel();
    this.#renewalDueMs = nowMs + delayMs;
    this.#renewal = client.runtime.clock.setTimer(delayMs, () => {
      this.#renewal = undefined;
      for (const job of this.#held) {
        this.#reportStall(job, this.#link.nowMs);
      }
      if (this.#held.size > 0) {
        const intervalMs = Math.ceil(
          Math.min(this.#link.lockMs / RENEWALS_PER_LOCK, RENEWAL_INTERVAL_MS_MAX),
        );
        this.renew(intervalMs);
        this.#renewWithin(intervalMs);
      }
    });
  }

  #countOpen({ assignedPartition }: Job, change: 1 | -1): void {
    const count = (this.#openCounts.get(assignedPartition) ?? 0) + change;
    if (count === 0) {
      this.#openCounts.delete(assignedPartition);
    } else {
      this.#openCounts.set(assignedPartition, count);
    }
  }

  /** Warns once for each stall that has cost a lock. */
  #reportStall({ lockedUntilMs, record }: Job, nowMs: number): void {
    const { client, lockMs, name } = this.#link;
    const stalledMs = Math.round(nowMs - this.#renewalDueMs);
    if (stalledMs >= lockMs / RENEWALS_PER_LOCK && lockedUntilMs <= this.#link.lockClockMs) {
      const { offset, partition, topic } = record;
      this.#renewalDueMs = Number.POSITIVE_INFINITY;
      client.runtime.logger.warn(
        { topic, partition, offset, group: name.groupId, stalledMs, lockMs },
        "this process stalled for longer than a record's lock, so another worker may run the record too; check for a handler that blocks the event loop, or raise lockMs in the queue's definition (millrace queues limit QUEUE --lock 5m)",
      );
    }
  }

  #send(): void {
    const byLeader = Map.groupBy(this.#unsent, ({ job }) =>
      this.#link.leaderOf(job.assignedPartition),
    );
    this.#isSendDue = false;
    this.#unsent = [];
    for (const [nodeId, outcomes] of byLeader) {
      if (this.#busy.has(nodeId)) {
        // These go with the next request.
        this.#unsent = this.#unsent.concat(outcomes);
      } else {
        this.#busy.add(nodeId);
        void this.#sendTo(nodeId, outcomes);
      }
    }
    for (const resolve of this.#sendingCount === 0 ? this.#whenIdle.splice(0) : []) {
      resolve();
    }
  }

  async #sendTo(nodeId: NodeId, outcomes: readonly Outcome[]): Promise<void> {
    const link = this.#link;
    let isAwaited = true;
    const letNextGo = (): void => {
      if (isAwaited) {
        isAwaited = false;
        this.#busy.delete(nodeId);
      }
      this.#send();
    };
    this.#sendingCount += 1;
    const overdue = link.client.runtime.clock.setTimer(OVERDUE_MS, () => {
      if (this.#sendingCount <= OVERDUE_REQUESTS_MAX) {
        letNextGo();
      }
    });
    // Later outcomes do not wait for a response that is behind a slow download.
    const errors = await this.#ask(nodeId, outcomes, 0, letNextGo);
    overdue.cancel();
    const { nowMs } = link;
    const again: Outcome[] = [];
    for (const outcome of outcomes) {
      const error = errors.get(outcome);
      if (error?.retriable === true && nowMs < outcome.giveUpAtMs && !this.#isClosed) {
        again.push(outcome);
      } else {
        this.#finish(outcome, error);
      }
    }
    if (again.length > 0) {
      await link.client.runtime.clock.sleep(link.backoff.delayMs(0));
      await link.refresh(again.map(({ job }) => job.assignedPartition));
      this.#unsent = [...again, ...this.#unsent];
    }
    this.#sendingCount -= 1;
    letNextGo();
  }

  #finish({ action, done, job }: Outcome, error: MillraceError | undefined): void {
    if (error !== undefined && (action === queueActions.accept || action === queueActions.reject)) {
      const { offset, partition, topic } = job.record;
      this.#link.client.runtime.logger.warn(
        { topic, partition, offset, code: error.code },
        "a finished record could not be settled, and may be delivered again",
      );
    }
    this.#countOpen(job, -1);
    done?.(error);
  }

  /** Makes one attempt. Returns the errors of the outcomes that did not take effect. */
  async #ask(
    nodeId: NodeId,
    outcomes: readonly Outcome[],
    maxWaitMs = 0,
    onTransfer?: () => void,
  ): Promise<Map<Outcome, MillraceError>> {
    const { channel, client, config, name } = this.#link;
    const lists = [...Map.groupBy(outcomes, ({ job }) => job.assignedPartition)];
    const partitions = lists.map(([assignedPartition, some]) => ({
      topicId: assignedPartition.topicId,
      partition: assignedPartition.partition,
      records: some.map(entryOf),
      notes: notesOf(some),
      isAll: some.length === this.#openCounts.get(assignedPartition),
    }));
    try {
      if (nodeId < 0) {
        throw new MillraceError("LEADER_NOT_AVAILABLE");
      }
      this.#nodeIds.add(nodeId);
      const keepsRemoved = outcomes.some(({ job }) => job.keepsPlace) || undefined;
      const request = {
        ...name,
        partitions,
        endsFetch: false,
        isLeaving: false,
        maxWaitMs,
        keepsRemoved,
      };
      const options = {
        channel,
        timeoutMs: maxWaitMs + config.requestTimeoutMs,
        isIdleTimeout: config.isIdleTimeout,
        onTransfer,
      };
      const { body } = await client.request({ nodeId }, "queueAcknowledge", request, options);
      this.setLockMs(body.lockMs || this.#link.lockMs);
      const errors = new Map<Outcome, MillraceError>();
      for (const [index, [, some]] of lists.entries()) {
        const result = body.partitions[index] ?? noResult;
        markRemoved(some, result.removed);
        const error = result.errorCode === 0 ? undefined : errorFromItem(result);
        const lost = new Set(result.lost);
        for (const outcome of some.filter(({ job }) => error ?? lost.has(job.record.offset))) {
          errors.set(outcome, error ?? outcome.job.lossReason);
        }
      }
      return errors;
    } catch (cause) {
      const error = asMillraceError(cause);
      // Many notes can exceed the size of a request. The client then has sent nothing.
      if (error.code === "RECORD_LIST_TOO_LARGE" && outcomes.length > 1) {
        const middle = outcomes.length >> 1;
        const halves = [outcomes.slice(0, middle), outcomes.slice(middle)];
        const asked = halves.map((half) => this.#ask(nodeId, half, maxWaitMs, onTransfer));
        return new Map((await Promise.all(asked)).flatMap((errors) => [...errors]));
      }
      return new Map(outcomes.map((outcome) => [outcome, error]));
    }
  }
}

function entryOf({ action, delayMs, job }: Outcome) {
  const isComplete = job.isComplete && action === queueActions.accept;
  return {
    offset: job.record.offset,
    attempt: job.record.attempt,
    action,
    delayMs,
    isComplete: isComplete || (job.isFailing && action === queueActions.renew),
    // A job that has lost its lock claims it only to report work that it has completed.
    leaderEpoch: wantsLock(job) || isComplete ? job.leaderEpoch : -1,
    interruptions: job.interruptions,
  };
}

function notesOf(outcomes: readonly Outcome[]) {
  return outcomes.flatMap(({ action, job: { errorText, progress, record, stepsNote } }) => {
    const steps = action === queueActions.accept ? undefined : stepsNote?.();
    const goesOn = action === queueActions.renew || action === queueActions.postpone;
    const error = errorText ?? steps?.error ?? null;
    return error !== null || steps || (goesOn && progress)
      ? { offset: record.offset, progress, error, steps }
      : [];
  });
}

function markRemoved(outcomes: readonly Outcome[], offsets: readonly number[] = []): void {
  const removed = new Set(offsets);
  for (const { job } of removed.size === 0 ? [] : outcomes) {
    job.isRemoved ||= removed.has(job.record.offset);
  }
}
