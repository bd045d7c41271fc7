// The output of the handlers of a transactional run. It is held beside their partition until a
// commit takes it along with the position.

import { isMillraceError } from "@millrace/protocol";
import type { Cancel, Send } from "../attempts/record-handler.js";
import type { ConsumerConfig } from "../consumer-config.js";
import { NO_RESULT, type Result } from "../partitions/held-results.js";
import { type DeadLetter, noOutlet } from "./dead-letters.js";
import type { GroupJournal } from "./group-journal.js";
import type { ResultsOutlet } from "./results-outlet.js";
import type { RunTask } from "./run-task.js";

/** Results that wait for their commit, in memory. Beyond that no handler starts. */
const HELD_BYTES_MAX = 16 * 1024 * 1024;

const needsOutlet: ReadonlySet<string> = new Set([
  "RECORD_TOO_LARGE",
  "BUFFER_FULL",
  "UNKNOWN_TOPIC_OR_PARTITION",
]);

export interface RunResultsOptions {
  readonly journal: GroupJournal | undefined;
  readonly config: Pick<ConsumerConfig, "group" | "isolation" | "outlet">;
}

export class RunResults {
  readonly #journal: GroupJournal | undefined;
  readonly #config: RunResultsOptions["config"];
  #outlet: ResultsOutlet | undefined;

  constructor({ config, journal }: RunResultsOptions) {
    this.#journal = journal;
    this.#config = config;
  }

  /** The next commit makes room. */
  get isFull(): boolean {
    return (this.#journal?.heldBytes ?? 0) >= HELD_BYTES_MAX;
  }

  /**
   * Call it before the first record.
   * @throws MillraceError `INVALID_CONFIG_VALUE` for a consumer whose runs cannot be transactional
   */
  async begin(): Promise<void> {
    const { group, isolation, outlet = noOutlet } = this.#config;
    const reader = { groupId: group?.id, autoCommit: group?.autoCommit, isolation };
    this.#outlet = await (outlet.results?.(reader) ?? noOutlet.results());
    this.#journal?.commitWith(this.#outlet);
  }

  /** Runs `work`, and returns the output that it has sent. */
  collect(work: (send: Send, cancel?: Cancel) => unknown): Promise<Result> {
    return (this.#outlet as ResultsOutlet).collect(work);
  }

  /** From now on the next commit of the record's position takes it along. */
  hold({ generation, partitionState }: RunTask, result: Result): void {
    if (result.bytes > 0 && generation === partitionState.generation) {
      partitionState.results.add(result);
      this.#journal?.commitSoon();
    }
  }

  /** The run is over: commits what is held. Never rejects. */
  async flush(): Promise<void> {
    await this.#journal?.flush();
  }

  /** For dead letters, which are results as well. */
  prepare(topic: string, sources: readonly string[]): Promise<void> {
    return (this.#config.outlet ?? noOutlet).prepare(topic, sources);
  }

  /**
   * A transaction neither compresses nor creates topics. A letter that needs either is written
   * outside it, before the position is committed; `DeadLetterTopic` counts a repeated one once.
   */
  async send(letter: DeadLetter): Promise<Result> {
    try {
      return await (this.#outlet as ResultsOutlet).collect((send) => send(letter), {
        isDeadLetter: true,
      });
    } catch (error) {
      if (!isMillraceError(error) || !needsOutlet.has(error.code)) {
        throw error;
      }
      await (this.#config.outlet ?? noOutlet).send(letter);
      return NO_RESULT;
    }
  }
}
