// The decisions for the marker runner: which endings are due, and which are complete.

import type { Moment } from "@millrace/coordinator";
import type { CommandOf, TopicPartitions, TransactionDecision } from "./command.js";
import { record } from "./decision-parts.js";
import type { Transaction, TransactionState } from "./state.js";

const ENDINGS_WAIT_MS = 60_000;

export function endings(
  state: TransactionState,
  { after }: CommandOf<"endings">,
  at: Moment,
): TransactionDecision<"endings"> {
  const newest = state.news.get("newest") ?? -1;
  const untilMs = at.submittedMs + ENDINGS_WAIT_MS;
  if (newest <= after && at.monotonicMs < untilMs) {
    return { waitFor: state.news.changeOf("newest"), untilMs };
  }
  const due = [...state.endings].filter(([, offset]) => offset > after);
  return {
    answer: {
      newest: Math.max(newest, after),
      endings: due.map(([producerId, decidedAt]) => {
        const { epoch, keepsEpoch, partitions, wasCommitted } = state.transactions.get(
          producerId,
        ) as Transaction;
        return { producerId, epoch, keepsEpoch, isCommit: wasCommitted, decidedAt, partitions };
      }),
    },
  };
}

export function marked(
  { endings: unheard, transactions }: TransactionState,
  { decidedAt, producerId }: CommandOf<"marked">,
): TransactionDecision<"marked"> {
  const transaction = transactions.get(producerId);
  const isDue = transaction !== undefined && unheard.get(producerId) === decidedAt;
  const idle = { state: "idle", openedAtMs: 0, partitions: [] as readonly TopicPartitions[] };
  return {
    answer: undefined,
    records: isDue ? [record(producerId, { ...transaction, ...idle })] : [],
  };
}
