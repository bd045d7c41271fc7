// The decisions that register a transactional producer.

import type { Moment } from "@millrace/coordinator";
import type { ProducerId } from "@millrace/protocol";
import type { CommandOf, TransactionDecision, TransactionName } from "./command.js";
import { idleMsOf, overdueAt, record, refused } from "./decision-parts.js";
import type { Transaction, TransactionState } from "./state.js";

export const timeoutProblem = ({ config }: TransactionState, timeoutMs: number) =>
  timeoutMs < 1 || timeoutMs > config.timeoutMaxMs
    ? refused(
        "INVALID_TRANSACTION_TIMEOUT",
        `the timeout is ${timeoutMs} ms; 1 to ${config.timeoutMaxMs} are possible (transaction.max.timeout.ms)`,
      )
    : undefined;

export function register(
  state: TransactionState,
  { clientId, owner, producerId, timeoutMs }: CommandOf<"register">,
  at: Moment,
): TransactionDecision<"register"> {
  const problem = timeoutProblem(state, timeoutMs);
  if (problem !== undefined) {
    return problem;
  }
  const known = state.transactions.get(producerId);
  if (known !== undefined) {
    return { answer: { producerId, epoch: known.epoch } };
  }
  return created(state, { producerId, owner, clientId, timeoutMs }, at);
}

/**
 * Returns a transactional id that was never used. It can be evicted, so that invented ids cannot
 * block other clients.
 */
const firstUnused = ({ config, transactions }: TransactionState): ProducerId | undefined => {
  for (const [producerId, { epoch, state, transactionalId }] of transactions) {
    if (transactionalId !== null && state === "idle" && epoch === config.firstEpoch) {
      return producerId;
    }
  }
  return undefined;
};

/** Creates a new producer. */
export function created(
  state: TransactionState,
  {
    producerId,
    ...settings
  }: Pick<Transaction, "clientId" | "owner" | "timeoutMs"> &
    Partial<Pick<Transaction, "formerId" | "transactionalId">> &
    Pick<TransactionName, "producerId">,
  at: Moment,
): TransactionDecision<"register"> {
  const { config, transactions } = state;
  const isFull = transactions.size >= config.producersMax;
  const displaced = isFull ? firstUnused(state) : undefined;
  if (isFull && displaced === undefined) {
    return refused(
      "THROTTLING_QUOTA_EXCEEDED",
      `the coordinator knows ${transactions.size} producers of transactions already; try again later`,
    );
  }
  const body: Transaction = {
    epoch: config.firstEpoch,
    state: "idle",
    wasCommitted: false,
    openedAtMs: 0,
    partitions: [],
    transactionalId: null,
    keepsEpoch: false,
    formerId: null,
    ...settings,
  };
  const name = { producerId, epoch: body.epoch };
  return {
    answer: name,
    records: [
      ...(displaced === undefined ? [] : [record(displaced, null)]),
      record(producerId, body),
    ],
    timers: [overdueAt(name, at.monotonicMs + idleMsOf(config, body))],
  };
}
