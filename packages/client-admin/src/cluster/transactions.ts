// Transactions that are open: readers of committed records wait behind them.

import {
  integerFrom,
  listOf,
  type OptionTable,
  objectOf,
  optional,
  readArgument,
  textOf,
} from "@millrace/client-core";
import type { ProducerEpoch, ProducerId, TimestampMs } from "@millrace/protocol";
import { callOptions } from "../arguments.js";
import { type AdminContext, askAny, type CallOptions, call } from "../calls/call.js";
import { readCallOptions } from "../calls/call-options.js";
import { askCoordinators } from "../calls/coordinators.js";
import { named, type TopicPartitions, topicNames } from "../topics/topic-names.js";

/** The unique name of a transaction. */
export interface TransactionName {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
}

/** A transaction that has not ended in each of its partitions. */
export interface TransactionListing extends TransactionName {
  /** `"open"`, or `"committing"` or `"aborting"` while markers are written to the partitions. */
  readonly state: string;
  readonly openedAtMs: TimestampMs;
  /** An open one is rolled back after this time. */
  readonly timeoutMs: number;
  /** The user that it belongs to. */
  readonly owner: string;
  /** The name that the user gave the client; null: none. */
  readonly clientId: string | null;
  /** The `transactional.id` of a Kafka client; otherwise null. */
  readonly transactionalId: string | null;
  /** Those that it writes to. */
  readonly partitions: readonly TopicPartitions[];
}

/** Options of `transactions.list()`. */
export interface ListTransactionsOptions extends CallOptions {
  /**
   * Only those of these producers, each by its id (as a string) or its transactional id. Default:
   * of all.
   */
  readonly producers?: readonly string[] | undefined;
}

const listTransactionsOptions = {
  ...callOptions,
  producers: optional(listOf(textOf("the id of a producer"))),
} satisfies OptionTable<ListTransactionsOptions>;

const epochMax = 32_767;
const transactionName = objectOf<TransactionName>({
  producerId: integerFrom(0, Number.MAX_SAFE_INTEGER),
  producerEpoch: integerFrom(0, epochMax),
});

/** Lists and aborts open transactions. */
export class TransactionAdmin {
  readonly #context: () => AdminContext;

  constructor(context: () => AdminContext) {
    this.#context = context;
  }

  /** Lists open transactions, oldest first; at most 1,000 per broker. */
  async list(options: ListTransactionsOptions = {}): Promise<readonly TransactionListing[]> {
    const context = this.#context();
    const { client } = context;
    const { producers = [], ...rest } = readCallOptions(context, options, listTransactionsOptions);
    return call(context, rest, async (attempt) => {
      const lists = await askCoordinators(context, attempt, (nodeId) =>
        client.request({ nodeId }, "listTransactions", { producers }, attempt),
      );
      const all = lists.flatMap(({ body }) => body.transactions);
      const names = await topicNames(
        context,
        all.flatMap(({ partitions }) => partitions),
        attempt,
      );
      return all
        .map((each) => ({ ...each, partitions: named(each.partitions, names) }))
        .sort((one, other) => one.openedAtMs - other.openedAtMs);
    });
  }

  /**
   * Aborts an open transaction. Its producer gets an error at its next request.
   * @throws MillraceError `INVALID_TXN_STATE` when it has ended, `INVALID_PRODUCER_ID_MAPPING` when
   *   there is none, ...
   */
  async abort(transaction: TransactionName, options: CallOptions = {}): Promise<void> {
    // An item from `list` is accepted too.
    const { producerEpoch, producerId } = transaction ?? {};
    const request = readArgument({ producerEpoch, producerId }, "transaction", transactionName);
    const context = this.#context();
    const given = readCallOptions(context, options, callOptions);
    await askAny(context, "abortTransaction", request, given);
  }
}
