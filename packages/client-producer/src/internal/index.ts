/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { BrokerWarnings } from "../batches/broker-warnings.js";
export { type TakenRecord, takeRecord } from "../intake/taken-record.js";
export type { AroundSend } from "../transactions/held-records.js";
export { type StoredPartition, TransactionStore } from "../transactions/transaction-store.js";
