/**
 * Transactions as a pure state machine: epochs, the partitions that join, and how each transaction
 * ends.
 * @packageDocumentation
 */

export type {
  AnswerOf,
  CommandKind,
  CommandOf,
  ListedTransaction,
  TopicPartitions,
  TransactionCommand,
  TransactionName,
} from "./command.js";
export { type TransactionsConfig, transactionsConfigDefaults } from "./config.js";
export { EPOCH_MAX } from "./decision-parts.js";
export { oldest } from "./listing.js";
export type { Marker } from "./marker-runner.js";
export { TransactionCoordinator } from "./transaction-coordinator.js";
export { createTransactionMachine, type TransactionMachine } from "./transaction-machine.js";
