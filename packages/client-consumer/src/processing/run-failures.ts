// Handles a task whose attempt has not finished. The run leaves the task to another member,
// tries it again, splits its list, writes a dead letter, or ends the run.

import type { AbortSignalLike, Timer } from "@millrace/runtime";
import { type InContext, jobClock } from "@millrace/runtime";
import { AttemptStopped } from "../attempts/handler-calls.js";
import { isHung } from "../attempts/stop-reasons.js";
import { matchesPattern } from "../group-options.js";
import { NO_RESULT, type Result } from "../partitions/held-results.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { Agenda } from "./agenda.js";
import { type DeadLetterOfficeOptions, DeadLetterWriter } from "./dead-letter-writer.js";
import { deadLetterHeaders } from "./dead-letters.js";
import { splitFailed } from "./failed-lists.js";
import { FailureLog } from "./failure-log.js";
import { type Fate, fateOf, isUnfit, type RetryPolicy, retryPolicy } from "./fate.js";
import type { RunContext } from "./run-context.js";
import type { RunConfig } from "./run-options.js";
import { countAttempt, isList, type RunTask } from "./run-task.js";

export interface FailingRun extends Pick<DeadLetterOfficeOptions, "outlet"> {
  readonly config: Pick<RunConfig, "deadLetter" | "retry">;
  readonly agenda: Agenda;
  /** The context for the functions of `retry`. */
  readonly inContext: InContext;
  /** Aborts when the run ends. */
  readonly stop: AbortSignalLike;
  /** The task is done, with this output. */
  finish(task: RunTask, result: unknown): void;
  /** A handler is free, although the partition's task is not done. */
  onRoom(state: PartitionState): void;
  /** A retry is due. */
  onRested(): void;
  /** The error ends the run. */
  onFinal(error: unknown): void;
}

export class RunFailures {
  readonly log: FailureLog;
  readonly deadLetters: DeadLetterWriter;
  readonly #context: RunContext;
  readonly #run: FailingRun;
  readonly #policy: RetryPolicy;
  #timer: Timer | undefined;

  constructor(context: RunContext, run: FailingRun) {
    const { delivery, journal, runtime } = context;
    this.#context = context;
    this.#run = run;
    this.#policy = retryPolicy(run.config.retry, runtime.random);
    this.log = new FailureLog(runtime);
    this.deadLetters = new DeadLetterWriter({
      runtime,
      delivery,
      outlet: run.outlet,
      groupId: journal?.groupId,
      backoff: this.#policy.backoff,
      signal: run.stop,
    });
  }

  cancelRetries(): void {
    this.#timer?.cancel();
  }

  /**
   * Call it when an attempt has thrown.
   * @param isCounted whether the attempt was counted before it began
   */
  async handle(task: RunTask, error: unknown, isCounted: boolean): Promise<void> {
    const { generation, partitionState } = task;
    if (error instanceof AttemptStopped) {
      task.attempts -= isCounted ? 1 : 0;
      this.#run.agenda.fail(task);
    } else if (partitionState.generation !== generation || partitionState.isLeaving) {
      // Another member gets the record, or the consumer was sent elsewhere.
      this.#run.agenda.fail(task);
    } else {
      if (!isCounted) {
        countAttempt(task, this.#context.runtime.clock.monotonicMs());
      }
      await this.#failed(task, error);
    }
  }

  async #failed(task: RunTask, error: unknown): Promise<void> {
    const { attempts, record } = task;
    const topic = this.#run.config.deadLetter;
    const outcome = {
      kind: "threw",
      error,
      isUnfit: isUnfit(error, record),
      holdsPartition: true,
    } as const;
    const fate = this.#run.inContext(() => fateOf(outcome, attempts, this.#policy));
    if (isHung(error)) {
      return await this.#hung(task, error, fate);
    }
    const mayHalve = task.isHalf === true || (fate.kind === "dead" && topic !== undefined);
    const parts = task.list && splitFailed(task.list, error, { mayHalve });
    const told = parts === undefined ? fate : ({ kind: "retry", delayMs: 0 } as const);
    this.#context.onFailed(this.log.report({ record, attempts, error, fate: told }));
    if (parts !== undefined) {
      this.#run.agenda.split(task, parts);
    } else if (fate.kind === "retry") {
      this.#tryAgain(task, fate.delayMs);
    } else if (topic === undefined) {
      this.#run.agenda.fail(task);
      this.#run.onFinal(error);
    } else {
      await this.#giveUp(task, topic, error);
    }
  }

  /**
   * Any further record could be overwritten by the handler that still runs, so the run ends. The
   * attempt counts, or a record that always hangs would end every run.
   */
  async #hung(task: RunTask, error: unknown, fate: Fate): Promise<void> {
    const { deadLetter: topic, retry } = this.#run.config;
    const { attempts, partitionState, record } = task;
    this.#run.onFinal(error);
    // The next run takes the records of such a list one by one.
    const told: Fate = isList(task) && topic !== undefined ? { kind: "retry", delayMs: 0 } : fate;
    this.#context.onFailed(this.log.report({ record, attempts, error, fate: told }));
    if (told.kind === "dead" && topic !== undefined) {
      return await this.#giveUp(task, topic, error);
    }
    if (retry !== undefined || topic !== undefined) {
      await this.#context.journal?.store(partitionState);
    }
    this.#run.agenda.fail(task);
  }

  async #giveUp(task: RunTask, topic: string, error: unknown): Promise<void> {
    if (this.#isBuriedElsewhere(task, topic)) {
      this.#run.finish(task, NO_RESULT);
    } else {
      await this.bury(task, topic, error);
    }
  }

  async bury(task: RunTask, topic: string, error: unknown): Promise<void> {
    // The handler serves others meanwhile.
    this.#run.agenda.setAside(task);
    this.#run.onRoom(task.partitionState);
    const buried = await this.deadLetters.bury(topic, task, error);
    if (buried === undefined) {
      return this.#run.agenda.fail(task);
    }
    this.#run.finish(task, buried.sent);
    // At once: otherwise the record would fail again after a crash, and have two dead letters.
    await this.#context.journal?.store(task.partitionState);
  }

  /** A broker has refused the output of a finished record. Later records have run, so it gets no retry. */
  async buryRefused(topic: string, task: RunTask, error: unknown): Promise<Result | undefined> {
    const { record } = task;
    const fate = { kind: "dead", cause: error } as const;
    this.#context.onFailed(this.log.report({ record, attempts: ++task.attempts, error, fate }));
    // The commit is fenced, so the letter can also join the last one of a partition that is leaving.
    const partitionState = { deadLetters: task.partitionState.deadLetters, isLeaving: false };
    const failed = { ...task, partitionState };
    return this.#isBuriedElsewhere(task, topic)
      ? NO_RESULT
      : ((await this.deadLetters.bury(topic, failed, error))?.sent as Result | undefined);
  }

  /**
   * Groups whose patterns match each other's dead-letter topics would pass a record around without
   * end. A failing record that already is a dead letter therefore stays where it is.
   */
  #isBuriedElsewhere({ record }: RunTask, deadLetterTopic: string): boolean {
    const { group, topics } = this.#context.config;
    return (
      matchesPattern(group, deadLetterTopic) &&
      !topics.includes(record.topic) &&
      record.header(deadLetterHeaders.topic) !== null
    );
  }

  #tryAgain(task: RunTask, delayMs: number): void {
    const nowMs = jobClock(this.#context.runtime.clock).monotonicMs();
    this.#run.agenda.rest(task, nowMs + delayMs);
    this.#wakeResting();
  }

  #wakeResting(): void {
    const clock = jobClock(this.#context.runtime.clock);
    const nowMs = clock.monotonicMs();
    const nextMs = this.#run.agenda.wake(nowMs);
    this.#timer?.cancel();
    if (nextMs !== undefined && !this.#run.stop.aborted) {
      const onTime = (): void => {
        this.#wakeResting();
        this.#run.onRested();
      };
      this.#timer = clock.setTimer(nextMs - nowMs, onTime, { keepsAlive: true });
    }
  }
}
