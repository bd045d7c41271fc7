// The commands of a transaction coordinator, and their responses.

import type { Decision } from "@millrace/coordinator";
import type {
  Offset,
  ProducerEpoch,
  ProducerId,
  TransactionRecord,
  TransactionRecordBody,
} from "@millrace/protocol";

/**
 * A transaction is known by the producer that writes it, and by its epoch: each has another one.
 */
export interface TransactionName {
  readonly producerId: ProducerId;
  readonly epoch: ProducerEpoch;
}

export type TopicPartitions = TransactionRecordBody["partitions"][number];

/** A transaction that has ended, and the markers that its partitions need. */
export interface Ending {
  readonly producerId: ProducerId;
  /**
   * The markers' epoch: one more than the transaction's, so that none of its records can follow
   * them.
   */
  readonly epoch: ProducerEpoch;
  /** But for clients that have one epoch for all transactions. */
  readonly keepsEpoch: boolean;
  readonly isCommit: boolean;
  /** The offset of the record that decided it. */
  readonly decidedAt: Offset;
  readonly partitions: readonly TopicPartitions[];
}

/** One that has not ended in each of its partitions. */
export interface ListedTransaction extends Omit<TransactionRecordBody, "epoch"> {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
}

interface Owned {
  /** The principal that asks. The producer is hidden from all other principals. */
  readonly owner: string;
  /** The fields are those that a Kafka client sends. */
  readonly transactionalId?: string | undefined;
}

interface Exchanges {
  /** `producerId` is an unused id. The response is the name of its first transaction. */
  readonly register: [
    {
      readonly producerId: ProducerId;
      readonly timeoutMs: number;
      /** The name that the user gave the client. */
      readonly clientId: string | null;
    } & Owned,
    TransactionName,
  ];
  /**
   * For a starting Kafka client: fences the previous owner of its transactional id, and aborts that
   * owner's open transaction. The response is the name of its first transaction.
   */
  readonly takeOver: [
    {
      readonly transactionalId: string;
      /** An unused id, in case one is needed. */
      readonly newId: ProducerId;
      /**
       * The client's current id and epoch when it only needs a new epoch; null when it restarted.
       */
      readonly former: TransactionName | null;
      /** null: as before. */
      readonly timeoutMs: number | null;
      readonly clientId: string | null;
    } & Owned,
    TransactionName,
  ];
  /**
   * Partitions that are about to store records of the transaction. They may do so once the response
   * is there.
   */
  readonly join: [
    TransactionName &
      Owned & {
        readonly partitions: readonly TopicPartitions[];
        /**
         * The client itself announces the partition, before it writes: it has one epoch for all its
         * transactions.
         */
        readonly isAnnounced?: boolean;
      },
    undefined,
  ];
  /**
   * Commits or rolls back. The same call may be repeated until its response arrives. `nextEpoch`:
   * of the producer's next transaction; null: it needs a new id.
   */
  readonly end: [
    TransactionName &
      Owned & {
        readonly isCommit: boolean;
        /** The client cannot be told another epoch. */
        readonly keepsEpoch?: boolean;
      },
    { readonly nextEpoch: ProducerEpoch | null },
  ];
  /** Starts the timeout again, if the transaction is open. */
  readonly renew: [TransactionName & Owned, undefined];
  /** For operators: aborts an open transaction of any producer. */
  readonly abort: [TransactionName, undefined];
  /**
   * The oldest first. `transactionalId`: that of one client, also when none of its transactions is
   * open. `producers`: only theirs, each by its id or its transactional id; none: of all.
   */
  readonly list: [
    {
      readonly transactionalId?: string;
      readonly producers?: readonly string[] | ReadonlySet<string>;
      /** Lists every transactional id instead, with or without a transaction. */
      readonly allIds?: boolean;
    },
    readonly ListedTransaction[],
  ];
  /** The client of these producers lost its connection. */
  readonly disconnected: [{ readonly producerIds: readonly ProducerId[] }, undefined];
  /** Waits for transactions that ended behind the offset `after`. None: ask again. */
  readonly endings: [
    { readonly after: Offset },
    { readonly newest: Offset; readonly endings: readonly Ending[] },
  ];
  /** All partitions have the marker of this ending. */
  readonly marked: [Pick<Ending, "producerId" | "decidedAt">, undefined];
  /** A timer: the transaction is open for too long, or the producer idle. */
  readonly overdue: [TransactionName, undefined];
}

export type CommandKind = keyof Exchanges;
export type CommandOf<K extends CommandKind> = { readonly kind: K } & Exchanges[K][0];
export type AnswerOf<K extends CommandKind> = Exchanges[K][1];
export type TransactionCommand = { [K in CommandKind]: CommandOf<K> }[CommandKind];
export type TransactionAnswer = AnswerOf<CommandKind>;
export type TransactionDecision<K extends CommandKind> = Decision<
  AnswerOf<K>,
  TransactionRecord,
  TransactionCommand
>;
