// The configuration of transactions. Kafka's configuration keys are in the comments.

import type { ProducerEpoch } from "@millrace/protocol";

export interface TransactionsConfig {
  /** `transaction.max.timeout.ms`: clients may ask for less. */
  readonly timeoutMaxMs: number;
  /** An open transaction whose client lost its connection is rolled back after this time. */
  readonly disconnectGraceMs: number;
  /** A producer without a transaction is forgotten after this time. */
  readonly idleMs: number;
  /**
   * `transactional.id.expiration.ms`: the same for one with a transactional id, since its client
   * cannot ask for another.
   */
  readonly transactionalIdMs: number;
  /**
   * How long the next transaction of a producer may wait until all partitions know how the last one
   * ended.
   */
  readonly joinWaitMs: number;
  /** Producers that one coordinator remembers. It bounds what clients can fill. */
  readonly producersMax: number;
  /** The epoch of a new producer. Tests begin near the end, because ids change there. */
  readonly firstEpoch: ProducerEpoch;
}

export const transactionsConfigDefaults: TransactionsConfig = {
  timeoutMaxMs: 900_000,
  disconnectGraceMs: 2_000,
  idleMs: 3_600_000,
  transactionalIdMs: 604_800_000,
  joinWaitMs: 5_000,
  producersMax: 100_000,
  firstEpoch: 0,
};
