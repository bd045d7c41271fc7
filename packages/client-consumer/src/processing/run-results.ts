// The output of the handlers of a transactional run. It is held beside their partition until a
// commit takes it along with the position.

import { linkSignals, onAbort } from "@millrace/client-core";
import { isMillraceError, MillraceError, type Offset } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime, Clock } from "@millrace/runtime";
import { Budget, yieldToEventLoop } from "@millrace/runtime";
import { AttemptStopped } from "../attempts/handler-calls.js";
import type { Append, Cancel, Send } from "../attempts/record-handler.js";
import type { ConsumerConfig } from "../consumer-config.js";
import { NO_RESULT, type Result } from "../partitions/held-results.js";
import type { PartitionState } from "../partitions/partition-state.js";
import { type DeadLetter, noOutlet } from "./dead-letters.js";
import type { GroupJournal } from "./group-journal.js";
import { type HeldOutput, withOutputCallbacks } from "./held-output.js";
import type { OutputRefusal, ResultsOutlet } from "./results-outlet.js";
import type { RunTask } from "./run-task.js";

/** Results that wait for their commit, in memory. Beyond that no handler starts. */
const HELD_BYTES_MAX = new Budget("run.results.bytes", 16 * 1024 * 1024);

const needsOutlet: ReadonlySet<string> = new Set([
  "RECORD_TOO_LARGE",
  "BUFFER_FULL",
  "UNKNOWN_TOPIC_OR_PARTITION",
]);

export interface RunResultsOptions {
  readonly runtime: Pick<ClientRuntime, "clock">;
  readonly journal: GroupJournal | undefined;
  readonly config: Pick<ConsumerConfig, "group" | "isolation" | "outlet">;
}

/** The run whose results these are. */
export interface TransactionalRun {
  readonly compression: unknown;
  /** Aborts when the run ends. */
  readonly signal: AbortSignalLike;
  /** Makes a dead letter of a record whose output is refused; absent without a topic for that. */
  readonly bury: ((task: RunTask, error: unknown) => Promise<Result | undefined>) | undefined;
}

function refusedOutput(
  { isLeaving, partition, topic }: PartitionState,
  offset: Offset,
  obstacle: OutputRefusal,
): MillraceError {
  const cause = isMillraceError(obstacle) ? obstacle : new MillraceError("VERSION_CONFLICT");
  return new MillraceError(
    cause.code,
    `the output for ${topic}-${partition}@${offset} is refused: ${cause.reason}`,
    {
      cause,
      fatal: false,
      // The next owner meets the refusal again, so it must not end this run.
      retriable: isLeaving,
      details: { ...cause.details, input: { topic, partition, offset }, definite: true },
    },
  );
}

/** Whether a commit has refused an append that no attempt waited for any more. */
export const isOutputConflict = (error: unknown): boolean =>
  isMillraceError(error) && error.code === "VERSION_CONFLICT" && "input" in (error.details ?? {});

export class RunResults {
  readonly #journal: GroupJournal | undefined;
  readonly #config: RunResultsOptions["config"];
  readonly #clock: Clock;
  readonly #run: TransactionalRun;
  readonly #letters = new WeakSet<Result>();
  #count = 0;
  /** The outputs with appends that were stored, or refused for good. */
  #decidedCount = 0;
  #outlet: ResultsOutlet | undefined;

  constructor({ config, journal, runtime }: RunResultsOptions, run: TransactionalRun) {
    this.#clock = runtime.clock;
    this.#run = run;
    this.#journal = journal;
    this.#config = config;
  }

  /** The next commit makes room. */
  get isFull(): boolean {
    return (this.#journal?.heldBytes ?? 0) >= HELD_BYTES_MAX.limit;
  }

  /**
   * Call it before the first record.
   * @throws MillraceError `INVALID_CONFIG_VALUE` for a consumer whose runs cannot be transactional
   */
  async begin(): Promise<void> {
    const { group, isolation, outlet = noOutlet } = this.#config;
    const reader = {
      groupId: group?.id,
      autoCommit: group?.autoCommit,
      isolation,
      compression: this.#run.compression,
    };
    this.#outlet = await (outlet.results?.(reader) ?? noOutlet.results());
    this.#journal?.commitWith(withOutputCallbacks(this.#outlet));
  }

  /**
   * Runs `work`, and returns the output that is still to be held. Output with appends is committed
   * first, so that a conflict fails this attempt, and the lane's next record reads the new version.
   */
  async collect(
    task: RunTask,
    work: (send: Send, cancel?: Cancel, append?: Append) => unknown,
  ): Promise<Result> {
    const output = await (this.#outlet as ResultsOutlet).collect(work);
    if (!output.hasAppends) {
      return output;
    }
    const sequence = this.#count++;
    while (task.generation === task.partitionState.generation) {
      const decidedCount = this.#decidedCount;
      const obstacle = await this.#commitAppends(task, output, sequence);
      if (obstacle === undefined || obstacle === "duplicate") {
        break;
      }
      if (obstacle !== "later") {
        throw obstacle;
      }
      // The commit without it begins meanwhile.
      await yieldToEventLoop(this.#clock);
      if (this.#run.signal.aborted || task.partitionState.signal.aborted) {
        // If the last commits fail, the appends ahead of it stay, and its turn never comes.
        await this.flush();
        if (this.#decidedCount === decidedCount) {
          throw new AttemptStopped();
        }
      }
    }
    return NO_RESULT;
  }

  /** From now on the next commit of the record's position takes it along. */
  hold(task: RunTask, output: Result): void {
    const { generation, partitionState: state, record } = task;
    if (output.bytes > 0 && generation === state.generation) {
      // Only a dead letter needs the record itself.
      const needsRecord = this.#run.bury !== undefined && !this.#letters.has(output);
      this.#hold(state, record.offset, output, needsRecord ? task : undefined);
    }
  }

  #hold(state: PartitionState, offset: Offset, output: Result, task?: RunTask): void {
    const held: HeldOutput = {
      output,
      bytes: output.bytes + (task?.bytes ?? 0),
      sequence: this.#count++,
      onRefused: async (obstacle) => {
        const error = refusedOutput(state, offset, obstacle);
        const letter = task && (await this.#run.bury?.(task, error));
        if (letter === undefined) {
          throw error;
        }
        state.results.remove(held);
        if (letter.bytes > 0) {
          this.#hold(state, offset, letter);
        }
      },
    };
    state.results.add(held);
    this.#journal?.commitSoon();
  }

  /**
   * Resolves when a commit has decided. If the run or the lease ends and a last commit fails, the
   * output stays held like any other: it is stored with the record's position, or neither is.
   */
  #commitAppends(
    task: RunTask,
    output: Result,
    sequence: number,
  ): Promise<OutputRefusal | undefined> {
    const { partitionState: state, record } = task;
    const { signal, unlink } = linkSignals([this.#run.signal, state.signal]);
    return new Promise((resolve) => {
      let isAwaited = true;
      const settle = (obstacle?: OutputRefusal): void => {
        isAwaited = false;
        unlink();
        resolve(obstacle);
      };
      const held: HeldOutput = {
        output,
        bytes: output.bytes,
        sequence,
        onStored: () => {
          this.#decidedCount += 1;
          settle();
        },
        onRefused: (obstacle) => {
          if (!isAwaited && obstacle !== "duplicate") {
            throw refusedOutput(state, record.offset, obstacle);
          }
          state.results.remove(held);
          this.#decidedCount += obstacle === "later" ? 0 : 1;
          task.isCommitting = obstacle === "duplicate";
          settle(obstacle);
        },
      };
      task.isCommitting = true;
      state.results.add(held);
      this.#journal?.commitSoon();
      const commitLast = (): void => void this.flush().then(() => settle());
      if (signal.aborted) {
        commitLast();
      } else {
        onAbort(signal, commitLast);
      }
    });
  }

  /** The run is over: commits what is held. Never rejects. */
  async flush(): Promise<void> {
    await this.#journal?.flush();
  }

  /** For dead letters, which are results as well. */
  prepare(topic: string, sources: readonly string[], group?: string): Promise<void> {
    return (this.#config.outlet ?? noOutlet).prepare(topic, sources, group);
  }

  /**
   * A transaction neither creates a topic nor raises its limit. A letter that needs either is written
   * outside it, before the position is committed; `DeadLetterTopic` counts a repeated one once.
   */
  async send(letter: DeadLetter): Promise<Result> {
    try {
      const output = await (this.#outlet as ResultsOutlet).collect((send) => send(letter), {
        isDeadLetter: true,
      });
      this.#letters.add(output);
      return output;
    } catch (error) {
      if (!isMillraceError(error) || !needsOutlet.has(error.code)) {
        throw error;
      }
      await (this.#config.outlet ?? noOutlet).send(letter);
      return NO_RESULT;
    }
  }
}
