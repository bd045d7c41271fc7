// Transactional ids: the names by which Kafka's clients take over from a former instance of
// themselves. All producer ids that a transactional id ever has are coordinated where the
// transactional id is.

import type { Moment } from "@millrace/coordinator";
import type { CommandOf, TransactionDecision, TransactionName } from "./command.js";
import { EPOCH_MAX, overdueAt, record, refused } from "./decision-parts.js";
import { afterEnding, ended } from "./decisions.js";
import { created, timeoutProblem } from "./producers.js";
import { isEnding, type Transaction, type TransactionState } from "./state.js";

export function takeOver(
  state: TransactionState,
  command: CommandOf<"takeOver">,
  at: Moment,
): TransactionDecision<"takeOver"> {
  const { clientId, former, newId, owner, transactionalId } = command;
  const producerId = state.transactionalIds.get(transactionalId);
  const transaction = producerId === undefined ? undefined : state.transactions.get(producerId);
  const timeoutMs = command.timeoutMs ?? transaction?.timeoutMs ?? state.config.timeoutMaxMs;
  const problem = timeoutProblem(state, timeoutMs);
  if (problem !== undefined) {
    return problem;
  }
  if (producerId === undefined || transaction === undefined) {
    return created(state, { producerId: newId, transactionalId, owner, clientId, timeoutMs }, at);
  }
  if (transaction.owner !== owner) {
    return refused(
      "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
      `the transactional id ${transactionalId} belongs to another user`,
    );
  }
  const name = { producerId, epoch: transaction.epoch };
  if (former !== null && isAnsweredAgain(state, former, name)) {
    return { answer: name };
  }
  if (former !== null && (former.producerId !== producerId || former.epoch !== name.epoch)) {
    return refused(
      "PRODUCER_FENCED",
      `another client with the transactional id ${transactionalId} took over`,
    );
  }
  if (isEnding(transaction)) {
    return afterEnding(state, producerId, at);
  }
  if (transaction.state === "open") {
    const untilMs = at.submittedMs + state.config.joinWaitMs;
    const waitFor = state.transactions.changeOf(producerId);
    return { ...ended(state, { producerId }, at), waitFor, untilMs };
  }
  // The epoch behind the last one stays free when another client takes over: it answers repeated
  // requests of the former one.
  const epoch = name.epoch + (former === null ? 2 : 1);
  const settings = { owner, clientId, timeoutMs, transactionalId };
  if (epoch < EPOCH_MAX) {
    const body = { ...transaction, ...settings, epoch, keepsEpoch: false };
    return {
      answer: { producerId, epoch },
      records: [record(producerId, body)],
      timers: [overdueAt({ producerId, epoch }, at.monotonicMs + state.config.transactionalIdMs)],
    };
  }
  const formerId = former === null ? null : producerId;
  return withNewId(state, { ...settings, producerId: newId, formerId }, at);
}

/** The same client asked before, and the response was lost. */
function isAnsweredAgain(
  { config, transactions }: TransactionState,
  former: TransactionName,
  { epoch, producerId }: TransactionName,
): boolean {
  return former.producerId === producerId
    ? former.epoch === epoch - 1
    : former.producerId === transactions.get(producerId)?.formerId && epoch === config.firstEpoch;
}

/**
 * The epochs of the old id are used up. The previous producer id is remembered for a while, and
 * cannot write.
 */
function withNewId(
  state: TransactionState,
  producer: Parameters<typeof created>[1],
  at: Moment,
): TransactionDecision<"takeOver"> {
  const oldId = state.transactionalIds.get(producer.transactionalId ?? "") as number;
  const old = state.transactions.get(oldId) as Transaction;
  const decision = created(state, producer, at);
  if ("error" in decision) {
    return decision;
  }
  const usedUp = { ...old, epoch: EPOCH_MAX, transactionalId: null };
  const timer = overdueAt(
    { producerId: oldId, epoch: EPOCH_MAX },
    at.monotonicMs + state.config.idleMs,
  );
  return {
    ...decision,
    records: [record(oldId, usedUp), ...(decision.records ?? [])],
    timers: [timer, ...(decision.timers ?? [])],
  };
}
