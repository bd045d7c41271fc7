// Tells the partitions of each transaction how it ended, again and again until all of them know.

import type { Coordinator } from "@millrace/coordinator";
import type { Offset, TopicId } from "@millrace/protocol";
import type { Clock, Logger } from "@millrace/runtime";
import { retry } from "@millrace/runtime";
import type { AnswerOf, Ending, TransactionAnswer, TransactionCommand } from "./command.js";
import type { TransactionState } from "./state.js";

const backoff = { delayMs: (failureCount: number) => Math.min(100 * 2 ** failureCount, 2_000) };

/** The marker that a partition writes behind the records of a transaction. */
export type Marker = Omit<Ending, "partitions">;

/**
 * Writes the marker to the partition, durably. May be called again with the same marker, also long
 * after: the partition leaves out what it has. It also resolves when the partition was deleted; any
 * rejection means that the caller must retry.
 */
export type WriteMarker = (
  partition: { readonly topicId: TopicId; readonly partition: number },
  marker: Marker,
) => Promise<void>;

export interface MarkerRunnerOptions {
  readonly transactions: Coordinator<TransactionState, TransactionCommand, TransactionAnswer>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly write: WriteMarker;
}

export class MarkerRunner {
  readonly #options: MarkerRunnerOptions;
  #isStopped = false;

  constructor(options: MarkerRunnerOptions) {
    this.#options = options;
  }

  /** Begins with all that the former leader left. Resolves after `stop`. */
  async run(): Promise<void> {
    let after: Offset = -1;
    while (!this.#isStopped) {
      const answer = await this.#untilDone(
        () =>
          this.#options.transactions.submit({ kind: "endings", after }) as Promise<
            AnswerOf<"endings">
          >,
      );
      for (const ending of answer?.endings ?? []) {
        void this.#tell(ending);
      }
      after = answer?.newest ?? after;
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #tell({ partitions, ...marker }: Ending): Promise<void> {
    const { transactions, write } = this.#options;
    const all = partitions.flatMap((topic) =>
      topic.partitions.map((partition) => ({ topicId: topic.topicId, partition })),
    );
    await Promise.all(all.map((each) => this.#untilDone(() => write(each, marker))));
    const { decidedAt, producerId } = marker;
    await this.#untilDone(() => transactions.submit({ kind: "marked", producerId, decidedAt }));
  }

  /** Undefined when the runner was stopped before. */
  #untilDone<T>(work: () => Promise<T>): Promise<T | undefined> {
    const { clock, logger } = this.#options;
    // The writer reports a lasting failure, because it knows the partition's name.
    const retrying = (error: unknown): void =>
      logger.debug({ error }, "a partition does not know yet how a transaction ended");
    const isOver = (): boolean => this.#isStopped;
    return retry({ clock, isOver, pause: backoff, report: { retrying } }, work);
  }
}
