// The arguments of an append, which keys, transactions and transactional runs share.

import type { ProducerRecord } from "./producer-record.js";

/** A record for a key's log, which supplies the topic and the key. */
export interface AppendedRecord<Value> extends Pick<ProducerRecord, "headers" | "timestamp"> {
  readonly value: Value;
}

/** The condition of an append. */
export interface Expectation {
  /** The version that the key must have: one from a read or an append, `"none"`, or `"any"` for no check. */
  readonly expect: string;
}

/** The result of `client.key`, as a transaction takes it. */
export interface AppendTarget<Value> {
  /** The key's own append, from which a transaction takes the type of its values. */
  append(
    records: AppendedRecord<Value> | readonly AppendedRecord<Value>[],
    options: Expectation,
  ): Promise<unknown>;
}

/** The options of an append in a transaction. */
export interface TransactionAppendOptions extends Expectation {
  /**
   * Your own name for the append, up to 256 bytes. If the keys have all ids of a transaction already,
   * it stores none of its records, and succeeds. If they have only some, it fails.
   */
  readonly appendId?: string | undefined;
}
