// The refusals, records and timers that all decisions are made of.

import type { TimerChange } from "@millrace/coordinator";
import type { ProducerId, TransactionRecord, WireErrorName } from "@millrace/protocol";
import type { TransactionCommand, TransactionName } from "./command.js";
import type { TransactionsConfig } from "./config.js";
import type { Transaction } from "./state.js";

/** A marker may have it, a transaction may not: nothing could fence that one. */
export const EPOCH_MAX = 32_767;

export const refused = (
  error: WireErrorName,
  message: string,
): { readonly error: WireErrorName; readonly message: string } => ({ error, message });

export const record = (producerId: ProducerId, body: Transaction | null): TransactionRecord => ({
  kind: "transaction",
  producerId,
  body,
});

/** A producer has one timer: its transaction is open for too long, or it is idle for too long. */
export const overdueAt = (
  name: TransactionName,
  atMs: number,
): TimerChange<TransactionCommand> => ({
  timer: `transaction/${name.producerId}`,
  atMs,
  command: { kind: "overdue", producerId: name.producerId, epoch: name.epoch },
});

/** How long a producer is remembered that does nothing. */
export const idleMsOf = (
  { idleMs, transactionalIdMs }: TransactionsConfig,
  { transactionalId }: Pick<Transaction, "transactionalId">,
): number => (transactionalId === null ? idleMs : transactionalIdMs);
