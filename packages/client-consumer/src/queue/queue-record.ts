// A record of a queue, and the lock under which a worker holds it.

import { type Duration, integerFrom, readOptions, withDefault } from "@millrace/client-core";
import { duration } from "@millrace/client-core/internal";
import { MillraceError, type RecordWalker, type TopicId } from "@millrace/protocol";
import { queueActions, SUSPECT_INTERRUPTIONS } from "@millrace/protocol/internal";
import {
  type AbortControllerLike,
  type AbortSignalLike,
  createAbortController,
} from "@millrace/runtime";
import { ConsumerRecord } from "../consumer-record.js";

export interface QueuePlace {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: number;
}

/** Sends a job's outcome. Calls back with undefined when it is durable, or with why it is not. */
export type Settle = (
  job: Job,
  outcome: { readonly action: number; readonly delayMs: number },
  done?: (error: MillraceError | undefined) => void,
) => void;

export interface Delivery {
  readonly place: QueuePlace;
  readonly attempt: number;
  /** How many earlier deliveries ended without an outcome, as in a crash of the worker. */
  readonly interruptions: number;
  /** When the lock ends at the earliest, by the monotonic clock. */
  readonly lockedUntilMs: number;
  readonly canPostpone: boolean;
  readonly settle: Settle;
}

export const lockLost = (): MillraceError =>
  new MillraceError("INVALID_RECORD_STATE", undefined, { fatal: false });

export const needsUpgrade = (feature: string): MillraceError =>
  new MillraceError(
    "UNSUPPORTED_VERSION",
    `${feature}: a broker of the cluster runs an older release; upgrade all brokers first`,
  );

/** One delivery of a record to this worker. */
export class Job {
  readonly record: QueueRecord;
  readonly place: QueuePlace;
  readonly interruptions: number;
  readonly canPostpone: boolean;
  lockedUntilMs: number;
  /** An outcome is chosen; later ones are ignored. */
  isSettled = false;
  isLost = false;
  /** When its handler was called, by the monotonic clock. */
  startedAtMs: number | undefined;
  /**
   * Writes the dead letter of a record that is rejected by hand. Resolves to false if it could not.
   */
  bury: ((cause: unknown) => Promise<boolean>) | undefined;
  /** Reports the reason of a rejection by hand. */
  report: ((error: unknown) => void) | undefined;
  /** The settlement that the user asked for. */
  byHand: Promise<void> | undefined;
  readonly #settle: Settle;
  #controller: AbortControllerLike | undefined;

  constructor(
    at: RecordWalker,
    { attempt, canPostpone, interruptions, lockedUntilMs, place, settle }: Delivery,
  ) {
    this.interruptions = interruptions;
    this.place = place;
    this.canPostpone = canPostpone;
    this.lockedUntilMs = lockedUntilMs;
    this.#settle = settle;
    this.record = new QueueRecord(at, attempt, this);
  }

  /** It may be what crashed its workers, so it runs alone. */
  get isSuspect(): boolean {
    return this.interruptions >= SUSPECT_INTERRUPTIONS;
  }

  /** Its deliveries, without the interruptions that another job may have caused. */
  get chargedAttempts(): number {
    return this.record.attempt - Math.min(this.interruptions, SUSPECT_INTERRUPTIONS);
  }

  /** Whether a handler that has returned did all its work: no aborted signal has cut it short. */
  get isComplete(): boolean {
    return this.byHand === undefined && (!this.isLost || this.#controller === undefined);
  }

  /** Aborts when the lock is lost. */
  get signal(): AbortSignalLike {
    this.#controller ??= createAbortController();
    if (this.isLost) {
      this.#controller.abort(lockLost());
    }
    return this.#controller.signal;
  }

  lose(): void {
    this.isLost = true;
    this.#controller?.abort(lockLost());
  }

  /** Applies one of `queueActions`, unless an outcome is chosen already. */
  settle(action: number, delayMs = 0, done?: Parameters<Settle>[2]): void {
    if (!this.isSettled) {
      this.isSettled = true;
      this.#settle(this, { action, delayMs }, done);
    }
  }

  settleByHand(action: number, delayMs = 0, cause?: unknown): Promise<void> {
    if (this.isSettled || this.byHand !== undefined) {
      throw new MillraceError("INVALID_ARGUMENT", "the record is settled already", {
        fatal: false,
      });
    }
    const send = (chosen: number): Promise<void> =>
      new Promise((resolve, reject) => {
        this.isSettled = false;
        this.settle(chosen, delayMs, (error) => (error ? reject(error) : resolve()));
      });
    // While the dead letter is being written, no other outcome applies and the lock is renewed.
    this.isSettled = true;
    this.byHand =
      action === queueActions.reject && this.bury !== undefined
        ? this.bury(cause).then((isBuried) => send(isBuried ? action : queueActions.release))
        : send(action);
    // A caller need not await it: the consumer logs a failure.
    this.byHand.catch(() => undefined);
    return this.byHand;
  }
}

const delay = duration(integerFrom(0, 0x7fffffff));
const releaseOptions = { delayMs: withDefault(delay, 0) };
const postponeOptions = { delayMs: delay };

/**
 * A record that a worker of a queue holds. Each method resolves when the outcome is durable, and
 * rejects with `INVALID_RECORD_STATE` if the lock was lost and the record is delivered again.
 */
export class QueueRecord extends ConsumerRecord {
  /** The number of this delivery, from 1. After a failover the count may be too low. */
  readonly attempt: number;
  readonly #job: Job;

  /** @internal */
  constructor(at: RecordWalker, attempt: number, job: Job) {
    super(job.place, at);
    this.attempt = attempt;
    this.#job = job;
  }

  /** Finishes the record: no worker gets it again. */
  accept(): Promise<void> {
    return this.#job.settleByHand(queueActions.accept);
  }

  /** Gives the record back, for any worker to take after `delayMs` (default 0, at most 24 days). */
  release(options: { readonly delayMs?: Duration | undefined } = {}): Promise<void> {
    return this.#job.settleByHand(
      queueActions.release,
      readOptions(options, releaseOptions).delayMs,
    );
  }

  /**
   * Like `release`, but this delivery does not count as an attempt.
   * @throws MillraceError `UNSUPPORTED_VERSION` while a broker runs a release without it
   */
  postpone(options: { readonly delayMs: Duration }): Promise<void> {
    const { delayMs } = readOptions(options, postponeOptions);
    if (!this.#job.canPostpone) {
      throw needsUpgrade("postpone");
    }
    return this.#job.settleByHand(queueActions.postpone, delayMs);
  }

  /**
   * Finishes the record as failed. A run with `deadLetter` first writes its dead letter, with the
   * message and the stack of `error`. The log and the event `failed` also get `error`.
   */
  reject(error?: unknown): Promise<void> {
    const settled = this.#job.settleByHand(queueActions.reject, 0, error);
    if (error !== undefined) {
      this.#job.report?.(error);
    }
    return settled;
  }
}
