// The broker's interface to the transactions of one shard. Requests in, answers out, and markers to
// the partitions.

import type { Companion, Coordinator, Shard } from "@millrace/coordinator";
import { isMillraceError } from "@millrace/protocol";
import type { Clock, Logger } from "@millrace/runtime";
import type {
  AnswerOf,
  CommandKind,
  CommandOf,
  TransactionAnswer,
  TransactionCommand,
} from "./command.js";
import type { TransactionsConfig } from "./config.js";
import { MarkerRunner, type WriteMarker } from "./marker-runner.js";
import type { TransactionState } from "./state.js";
import { createTransactionMachine, type TransactionMachine } from "./transaction-machine.js";

export interface TransactionCoordinatorOptions {
  /** Not loaded yet. */
  readonly shard: Shard;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly writeMarker: WriteMarker;
  /** Called for each open transaction that is rolled back because it is overdue. */
  readonly onTimeout?: (() => void) | undefined;
  readonly config?: Partial<TransactionsConfig> | undefined;
  /** Default: `createTransactionMachine`. Tests plant bugs here. */
  readonly machine?: TransactionMachine | undefined;
}

/** No client awaits the command of a timer, so only the log can tell why a transaction ended. */
function reportingTimeouts(
  machine: TransactionMachine,
  { logger, onTimeout }: TransactionCoordinatorOptions,
): TransactionMachine {
  const decide: TransactionMachine["decide"] = (state, command, at) => {
    if (command.kind === "overdue") {
      const { epoch, producerId } = command;
      const transaction = state.transactions.get(producerId);
      if (transaction?.state === "open" && transaction.epoch === epoch) {
        const { clientId, timeoutMs, transactionalId } = transaction;
        logger.warn(
          { producerId, transactionalId, clientId, timeoutMs },
          "rolling back a transaction: its timeout has passed, or its client has disconnected",
        );
        onTimeout?.();
      }
    }
    return machine.decide(state, command, at);
  };
  return { ...machine, decide };
}

export class TransactionCoordinator {
  readonly #transactions: Coordinator<TransactionState, TransactionCommand, TransactionAnswer>;
  readonly #markers: MarkerRunner;

  constructor(options: TransactionCoordinatorOptions) {
    const { clock, config, logger, machine, shard, writeMarker } = options;
    this.#transactions = shard.host(
      reportingTimeouts(machine ?? createTransactionMachine(config), options),
    );
    this.#markers = new MarkerRunner({
      transactions: this.#transactions,
      clock,
      logger,
      write: writeMarker,
    });
  }

  /**
   * Tells partitions how their transactions ended, until `stop`. Call it when the shard has loaded.
   */
  run(): Promise<void> {
    return this.#markers.run();
  }

  stop(): void {
    this.#markers.stop();
  }

  /**
   * Resolves when the command's decision is committed. @throws MillraceError as the command
   * decides, and as `Shard` does
   */
  submit<K extends CommandKind>(command: CommandOf<K>): Promise<AnswerOf<K>> {
    return this.#transactions.submit(command as TransactionCommand) as Promise<AnswerOf<K>>;
  }

  /**
   * Commits the transaction and the positions of a group, or neither.
   * @throws MillraceError as `submit`. When the group refuses permanently, the transaction is
   *   aborted.
   */
  async commitWith(
    command: CommandOf<"end">,
    positions: () => Companion,
  ): Promise<AnswerOf<"end">> {
    try {
      const answer = await this.#transactions.submit(command, positions());
      return answer as AnswerOf<"end">;
    } catch (error) {
      if (!isMillraceError(error) || !error.retriable) {
        // If this fails, too, the client or the timeout ends it.
        await this.submit<"end">({ ...command, isCommit: false }).catch(() => undefined);
      }
      throw error;
    }
  }
}
