/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { BrokerWarnings } from "../batches/broker-warnings.js";
export { argumentError } from "../batches/delivery-errors.js";
export { withCopiedBytes } from "../intake/copied-bytes.js";
export { RoundRobinPartitioner } from "../intake/partitioner.js";
export {
  IMPORTED,
  JOB,
  type TakenRecord,
  takeGuarded,
  takeRecord,
  UNIQUE,
} from "../intake/taken-record.js";
export type { AroundSend } from "../transactions/held-records.js";
export type { PreparedAppend } from "../transactions/key-appends.js";
export type { StoredPartition } from "../transactions/partition-writer.js";
export { TO_FIT } from "../transactions/store-options.js";
export { isOversized, oversizeProblem } from "../transactions/transaction-batches.js";
export { TransactionStore } from "../transactions/transaction-store.js";
