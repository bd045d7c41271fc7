// How a run gets its dead letters written, however long the broker is away or its disk is full.

import { type Backoff, underSignal } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { retry } from "@millrace/runtime";
import type { ConsumerRecord } from "../consumer-record.js";
import { FetchHealth, type FetchProblem } from "../partitions/contact.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { Delivery } from "../reading/delivery.js";
import { type DeadLetterProducer, deadLetter } from "./dead-letters.js";

/** A record that failed, with the state of its partition or its lock. */
interface FailedTask {
  readonly record: ConsumerRecord;
  readonly attempts: number;
  readonly partitionState: Pick<PartitionState, "deadLetters" | "isLeaving"> &
    Partial<Pick<PartitionState, "heldBy">>;
}

/** The longest pause between two attempts. */
const PAUSE_MS_MAX = 1_000;
/** The shortest one, although `retry.backoffMs` may be 0. */
const PAUSE_MS_MIN = 20;

/** After the end of its run, a dead letter that cannot be written is tried for this long. */
const AFTER_END_MS = 10_000;

const pauseMs = (backoff: Pick<Backoff, "delayMs">, count: number): number =>
  Math.min(Math.max(backoff.delayMs(count), PAUSE_MS_MIN), PAUSE_MS_MAX);

export interface DeadLetterOfficeOptions {
  readonly runtime: Pick<ClientRuntime, "clock" | "logger">;
  readonly delivery?: Pick<Delivery, "checkSession">;
  readonly outlet: Pick<DeadLetterProducer, "prepare" | "send">;
  readonly groupId: string | undefined;
  readonly backoff: Pick<Backoff, "delayMs">;
  /** Aborts when the run ends. */
  readonly signal: AbortSignalLike;
}

export class DeadLetterWriter {
  readonly #options: DeadLetterOfficeOptions;
  readonly #preparation = new FetchHealth();

  constructor(options: DeadLetterOfficeOptions) {
    this.#options = options;
  }

  /** Why there is no topic yet, if that keeps the run from reading. */
  trouble(nowMs: number): FetchProblem | undefined {
    return this.#preparation.trouble(nowMs);
  }

  /** Creates the topic, as soon as that is possible. @throws MillraceError why it never will be */
  async prepare(topic: string, sources: readonly string[]): Promise<void> {
    const { backoff, groupId, outlet, runtime, signal } = this.#options;
    const { clock, logger } = runtime;
    const work = { operation: "creating the dead-letter topic", topic };
    const retrying = (error: unknown): void => {
      if (this.#preparation.retrying(error, runtime, work) === 0) {
        const fields = { topic, error: String(error) };
        logger.warn(fields, "reading begins when the dead-letter topic can be created");
      }
    };
    await retry(
      {
        clock,
        signal,
        isOver: () => signal.aborted,
        pause: { delayMs: (count) => pauseMs(backoff, count) },
        // The code decides, because a call that has given up marks its own error as final.
        isRetriable: (error) => isMillraceError(error) && new MillraceError(error.code).retriable,
        report: { retrying, resolved: () => this.#preparation.succeeded() },
      },
      () => underSignal(outlet.prepare(topic, sources, groupId), signal),
    );
  }

  /**
   * Sends the record to its dead-letter topic, however long that takes, and resolves with what
   * `send` did. A run that is ending still writes the letter, as it still stores a success. The
   * result is undefined if the record was taken away, or if that last effort failed.
   */
  async bury(
    topic: string,
    task: FailedTask,
    error: unknown,
  ): Promise<{ readonly sent: unknown } | undefined> {
    const { backoff, delivery, groupId: group, outlet, runtime, signal } = this.#options;
    const { clock } = runtime;
    const { attempts, partitionState, record } = task;
    const letter = deadLetter(topic, record, { error, attempts, group, nowMs: clock.nowMs() });
    let giveUpAtMs = Number.POSITIVE_INFINITY;
    for (let count = 0; !partitionState.isLeaving && clock.monotonicMs() < giveUpAtMs; count++) {
      if (signal.aborted) {
        giveUpAtMs = Math.min(giveUpAtMs, clock.monotonicMs() + AFTER_END_MS);
      }
      delivery?.checkSession();
      // Otherwise another member may be at work on the record.
      if (partitionState.heldBy === undefined) {
        try {
          const sent = await outlet.send(letter);
          partitionState.deadLetters.succeeded();
          return { sent };
        } catch (problem) {
          // An operator can mend every cause, so the record waits and is never given up.
          const work = { operation: "writing a dead letter", topic, group };
          partitionState.deadLetters.retrying(problem, runtime, work);
        }
      }
      await clock.sleep(pauseMs(backoff, count));
    }
    if (!partitionState.isLeaving) {
      const { offset, partition } = record;
      runtime.logger.warn(
        { topic: record.topic, partition, offset },
        "the run ended before a failed record's dead letter could be written, so the record will be processed again",
      );
    }
    partitionState.deadLetters.succeeded();
    return undefined;
  }
}
