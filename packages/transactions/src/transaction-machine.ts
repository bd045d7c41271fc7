// Transactions as a state machine for `@millrace/coordinator`: which function decides which
// command.

import type { Moment, StateMachine } from "@millrace/coordinator";
import {
  decodeTransactionRecord,
  encodeTransactionRecord,
  type TransactionRecord,
} from "@millrace/protocol";
import type {
  CommandKind,
  CommandOf,
  TransactionAnswer,
  TransactionCommand,
  TransactionDecision,
} from "./command.js";
import { type TransactionsConfig, transactionsConfigDefaults } from "./config.js";
import { abort, disconnected, end, join, lead, overdue, renew } from "./decisions.js";
import { list } from "./listing.js";
import { endings, marked } from "./marker-decisions.js";
import { register } from "./producers.js";
import { applyRecord, createState, type TransactionState } from "./state.js";
import { takeOver } from "./transactional-ids.js";

export type TransactionMachine = StateMachine<
  TransactionState,
  TransactionCommand,
  TransactionAnswer,
  TransactionRecord
>;

type Deciders = {
  readonly [K in CommandKind]: (
    state: TransactionState,
    command: CommandOf<K>,
    at: Moment,
  ) => TransactionDecision<K>;
};

const deciders: Deciders = {
  register,
  takeOver,
  join,
  end,
  renew,
  abort,
  list,
  disconnected,
  endings,
  marked,
  overdue,
};

export const createTransactionMachine = (
  config: Partial<TransactionsConfig> = {},
): TransactionMachine => ({
  notLeader: "NOT_COORDINATOR",
  codec: { encode: encodeTransactionRecord, decode: decodeTransactionRecord },
  create: (store) => createState(store, withDefaults(config)),
  decide(state, command, at) {
    const decide = deciders[command.kind] as (
      ...args: readonly [TransactionState, TransactionCommand, Moment]
    ) => TransactionDecision<CommandKind>;
    return decide(state, command, at) as ReturnType<TransactionMachine["decide"]>;
  },
  apply: applyRecord,
  lead,
});

/** Keeps the getters, with which a broker's configuration follows the cluster's. */
const withDefaults = (config: Partial<TransactionsConfig>): TransactionsConfig =>
  Object.defineProperties(
    { ...transactionsConfigDefaults },
    Object.getOwnPropertyDescriptors(config),
  );
