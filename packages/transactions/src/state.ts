// The state of a transaction coordinator, and the change that each record makes.

import type { Place, Store, StoreMap } from "@millrace/coordinator";
import type {
  Offset,
  ProducerId,
  TransactionRecord,
  TransactionRecordBody,
} from "@millrace/protocol";
import type { TransactionsConfig } from "./config.js";

/** A producer with its transaction, the open one or the last. */
export type Transaction = TransactionRecordBody;

export interface TransactionState {
  readonly config: TransactionsConfig;
  readonly transactions: StoreMap<ProducerId, Transaction>;
  /** The producer that has a transactional id now. */
  readonly transactionalIds: StoreMap<string, ProducerId>;
  /**
   * Ended transactions whose markers are not all written, each with the offset of the record that
   * decided it.
   */
  readonly endings: StoreMap<ProducerId, Offset>;
  /** The offset of the last such record; one entry. */
  readonly news: StoreMap<"newest", Offset>;
}

export const createState = (store: Store, config: TransactionsConfig): TransactionState => ({
  config,
  transactions: store.map("transactions"),
  transactionalIds: store.map("transactional ids"),
  endings: store.map("endings"),
  news: store.map("news"),
});

export const isEnding = ({ state }: Pick<Transaction, "state">): boolean =>
  state === "committing" || state === "aborting";

export function applyRecord(
  { endings, news, transactionalIds, transactions }: TransactionState,
  { producerId, body }: TransactionRecord,
  { offset }: Place,
): void {
  const former = transactions.get(producerId)?.transactionalId ?? null;
  if (former !== null && transactionalIds.get(former) === producerId) {
    transactionalIds.delete(former);
  }
  if (body !== null && body.transactionalId !== null) {
    transactionalIds.set(body.transactionalId, producerId);
  }
  if (body === null) {
    transactions.delete(producerId);
  } else {
    transactions.set(producerId, body);
  }
  if (body !== null && isEnding(body)) {
    endings.set(producerId, offset);
    news.set("newest", offset);
  } else {
    endings.delete(producerId);
  }
}
