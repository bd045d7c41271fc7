// The decisions that open and end a transaction. Each producer is in one of four states:
//
//   idle        It has no transaction. The first partition that joins opens one.
//   open        Partitions join before they store its records, so the coordinator knows them all.
//   committing  The outcome is in the coordinator's log, and that record is the commit. The partitions
//   aborting    now get their markers, also after a failover. Then the producer is idle again.
//
// A transaction that stays open past its timeout is aborted.
//
// The producer's epoch rises with every transaction that ends. A delayed or repeated request thus meets
// the transaction that it was meant for, or none (KIP-890). Older clients of Kafka keep their epoch.
//
// Invariants:
//   1. An outcome never changes. `ended` asserts that it decides no transaction twice.
//   2. The next transaction opens only when all markers are written, because a late marker would end it
//      too. `join` asserts that an idle producer has no partitions left.

import type { Moment, TimerChange } from "@millrace/coordinator";
import type { ProducerId, TransactionRecord, WireErrorName } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import type {
  CommandOf,
  TransactionCommand,
  TransactionDecision,
  TransactionName,
} from "./command.js";
import { EPOCH_MAX, idleMsOf, overdueAt, record, refused } from "./decision-parts.js";
import { partitionsMissing, unionOf } from "./partitions.js";
import { isEnding, type Transaction, type TransactionState } from "./state.js";

/**
 * The result is undefined when there is none, or another principal owns it. An id that is used up
 * has no transactional id any more.
 */
function ownTransaction(
  { transactions }: TransactionState,
  { owner, producerId, transactionalId }: CommandOf<"join" | "end" | "renew">,
): Transaction | undefined {
  const transaction = transactions.get(producerId);
  const known = transaction?.transactionalId ?? null;
  const isOther = transactionalId !== undefined && known !== null && known !== transactionalId;
  return transaction?.owner === owner && !isOther ? transaction : undefined;
}

export function join(
  state: TransactionState,
  command: CommandOf<"join">,
  at: Moment,
): TransactionDecision<"join"> {
  const { isAnnounced = false, producerId, epoch, partitions } = command;
  const transaction = ownTransaction(state, command);
  if (transaction === undefined) {
    return unknownProducer(producerId);
  }
  if (epoch !== transaction.epoch || epoch === EPOCH_MAX) {
    return otherEpoch({ producerId, epoch }, transaction);
  }
  if (isEnding(transaction)) {
    return afterEnding(state, producerId, at);
  }
  const missing = partitionsMissing(transaction.partitions, partitions);
  if (missing.length === 0) {
    return { answer: undefined };
  }
  if (transaction.keepsEpoch && !isAnnounced) {
    // It may belong to a transaction that has ended: the epoch does not tell.
    return refused("INVALID_TXN_STATE", "the client did not add this partition to its transaction");
  }
  const isNew = transaction.state === "idle";
  assertInvariant(
    !isNew || transaction.partitions.length === 0,
    "an idle producer has no partitions",
    producerId,
  );
  const opened: Transaction = {
    ...transaction,
    state: "open",
    keepsEpoch: isAnnounced,
    openedAtMs: isNew ? at.nowMs : transaction.openedAtMs,
    partitions: unionOf(transaction.partitions, missing),
  };
  return {
    answer: undefined,
    records: [record(producerId, opened)],
    timers: isNew
      ? [overdueAt({ producerId, epoch }, at.monotonicMs + transaction.timeoutMs)]
      : undefined,
  };
}

export function end(
  state: TransactionState,
  command: CommandOf<"end">,
  at: Moment,
): TransactionDecision<"end"> {
  const { producerId, epoch, isCommit } = command;
  const transaction = ownTransaction(state, command);
  if (transaction === undefined) {
    return unknownProducer(producerId);
  }
  const hasEnded = transaction.keepsEpoch
    ? epoch === transaction.epoch && transaction.state !== "open"
    : epoch === transaction.epoch - 1;
  if (hasEnded) {
    return endAgain(transaction, isCommit);
  }
  if (epoch !== transaction.epoch || epoch === EPOCH_MAX) {
    return otherEpoch({ producerId, epoch }, transaction);
  }
  // Kafka's clients may not commit nothing. Those that keep their epoch may not abort it either.
  const needsOpen =
    command.keepsEpoch === true || (command.transactionalId !== undefined && isCommit);
  if (needsOpen && transaction.state === "idle") {
    return refused("INVALID_TXN_STATE", "no transaction is open");
  }
  const keepsEpoch = transaction.keepsEpoch || command.keepsEpoch === true;
  return isEnding(transaction)
    ? afterEnding(state, producerId, at)
    : {
        answer: { nextEpoch: keepsEpoch ? epoch : nextEpoch(epoch + 1) },
        ...ended(state, { producerId, isCommit, keepsEpoch }, at),
      };
}

const nextEpoch = (epoch: number): number | null => (epoch === EPOCH_MAX ? null : epoch);

/** The transaction has ended: by the same request, whose answer was lost, or by its timeout. */
function endAgain(
  { epoch, wasCommitted }: Transaction,
  isCommit: boolean,
): TransactionDecision<"end"> {
  if (wasCommitted === isCommit) {
    return { answer: { nextEpoch: nextEpoch(epoch) } };
  }
  return isCommit
    ? refused("TRANSACTION_ABORTABLE", "the transaction was rolled back; run it again")
    : refused("INVALID_TXN_STATE", "the transaction is committed");
}

/**
 * This applies even if nothing was written: a request in flight must not reopen the transaction. A
 * producer whose transaction is aborted without its request always gets a new epoch.
 */
export function ended(
  { config, transactions }: TransactionState,
  {
    producerId,
    isCommit = false,
    keepsEpoch = false,
  }: {
    readonly producerId: ProducerId;
    readonly isCommit?: boolean;
    readonly keepsEpoch?: boolean;
  },
  at: Moment,
): {
  readonly records: readonly TransactionRecord[];
  readonly timers: readonly TimerChange<TransactionCommand>[];
} {
  const transaction = transactions.get(producerId) as Transaction;
  assertInvariant(!isEnding(transaction), "a transaction is decided once", producerId);
  const isEmpty = transaction.partitions.length === 0;
  const epoch = keepsEpoch ? transaction.epoch : transaction.epoch + 1;
  const state = isEmpty ? "idle" : isCommit ? "committing" : "aborting";
  return {
    records: [
      record(producerId, { ...transaction, epoch, keepsEpoch, state, wasCommitted: isCommit }),
    ],
    timers: [overdueAt({ producerId, epoch }, at.monotonicMs + idleMsOf(config, transaction))],
  };
}

export function abort(
  state: TransactionState,
  { producerId, epoch }: CommandOf<"abort">,
  at: Moment,
): TransactionDecision<"abort"> {
  const transaction = state.transactions.get(producerId);
  if (transaction === undefined) {
    return unknownProducer(producerId);
  }
  if (epoch === transaction.epoch - 1 && !transaction.wasCommitted) {
    return { answer: undefined };
  }
  return epoch === transaction.epoch && transaction.state === "open"
    ? { answer: undefined, ...ended(state, { producerId }, at) }
    : refused("INVALID_TXN_STATE", "the transaction has ended already");
}

/** Renewals keep a transaction open for the longest timeout that its producer could have asked for. */
export function renew(
  state: TransactionState,
  command: CommandOf<"renew">,
  at: Moment,
): TransactionDecision<"renew"> {
  const { producerId, epoch } = command;
  const transaction = ownTransaction(state, command);
  if (transaction === undefined) {
    return unknownProducer(producerId);
  }
  if (epoch !== transaction.epoch || transaction.state !== "open") {
    return { answer: undefined };
  }
  const leftMs = Math.max(0, transaction.openedAtMs + state.config.timeoutMaxMs - at.nowMs);
  const atMs = at.monotonicMs + Math.min(transaction.timeoutMs, leftMs);
  return { answer: undefined, timers: [overdueAt({ producerId, epoch }, atMs)] };
}

export function disconnected(
  { config, transactions }: TransactionState,
  { producerIds }: CommandOf<"disconnected">,
  at: Moment,
): TransactionDecision<"disconnected"> {
  const open = producerIds.flatMap((producerId) => {
    const transaction = transactions.get(producerId);
    return transaction?.state === "open" ? [{ producerId, epoch: transaction.epoch }] : [];
  });
  const atMs = at.monotonicMs + config.disconnectGraceMs;
  return { answer: undefined, timers: open.map((name) => overdueAt(name, atMs)) };
}

export function overdue(
  state: TransactionState,
  { producerId, epoch }: CommandOf<"overdue">,
  at: Moment,
): TransactionDecision<"overdue"> {
  const transaction = state.transactions.get(producerId);
  if (transaction?.epoch !== epoch) {
    return { answer: undefined };
  }
  if (isEnding(transaction)) {
    // Some partition cannot be told, and the coordinator has to remember what.
    const atMs = at.monotonicMs + state.config.idleMs;
    return { answer: undefined, timers: [overdueAt({ producerId, epoch }, atMs)] };
  }
  return transaction.state === "open"
    ? { answer: undefined, ...ended(state, { producerId }, at) }
    : { answer: undefined, records: [record(producerId, null)], mayUseReserve: true };
}

/**
 * A new leader does not know how long the transactions of the former one were open: each gets its
 * whole time again.
 */
export function lead(
  { config, transactions }: TransactionState,
  at: Moment,
): { readonly answer: undefined; readonly timers: readonly TimerChange<TransactionCommand>[] } {
  const timers = [...transactions].map(([producerId, transaction]) => {
    const { epoch, state, timeoutMs } = transaction;
    const remainingMs = state === "open" ? timeoutMs : idleMsOf(config, transaction);
    return overdueAt({ producerId, epoch }, at.monotonicMs + remainingMs);
  });
  return { answer: undefined, timers };
}

/**
 * The next transaction begins when all partitions know how this one ended: their markers would end
 * it, too.
 */
export function afterEnding(
  { config, transactions }: TransactionState,
  producerId: ProducerId,
  at: Moment,
):
  | { readonly waitFor: string; readonly untilMs: number }
  | { readonly error: WireErrorName; readonly message: string } {
  const untilMs = at.submittedMs + config.joinWaitMs;
  return at.monotonicMs < untilMs
    ? { waitFor: transactions.changeOf(producerId), untilMs }
    : refused("CONCURRENT_TRANSACTIONS", "some partitions do not know yet how the last one ended");
}

const unknownProducer = (producerId: ProducerId) =>
  refused(
    "INVALID_PRODUCER_ID_MAPPING",
    `the coordinator does not know the producer ${producerId}, or no longer; ask for a new producer id`,
  );

const otherEpoch = ({ producerId, epoch }: TransactionName, transaction: Transaction) =>
  refused(
    "INVALID_PRODUCER_EPOCH",
    epoch === EPOCH_MAX
      ? `the id ${producerId} is used up; ask for a new producer id`
      : `producer ${producerId} has epoch ${transaction.epoch}, the request ${epoch}: that transaction has ended`,
  );
