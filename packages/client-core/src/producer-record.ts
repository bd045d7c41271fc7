// The record that a user passes to a producer or a transaction.

import type { TimestampMs } from "@millrace/protocol";
import type { Duration } from "./internal/duration-rule.js";

/**
 * A record to send. Strings are encoded as UTF-8. Do not change bytes until `send` has settled,
 * because they are copied only when the record enters a batch.
 */
export interface ProducerRecord {
  /** The name of an existing topic. */
  readonly topic: string;
  /** Records of one key share a partition, and so keep their order. Default null. */
  readonly key?: Uint8Array | string | null | undefined;
  /** null is a tombstone: on a compacted topic it deletes the key. */
  readonly value: Uint8Array | string | null;
  /**
   * Your own name for the record, up to 256 bytes. The topic stores an id once within its
   * `deduplication.window.ms`, an hour by default. A record without a key is placed by its id.
   */
  readonly recordId?: string | undefined;
  /** Overrides the partitioner. */
  readonly partition?: number | undefined;
  /** Headers keep their order, and a key may repeat. */
  readonly headers?:
    | readonly { readonly key: string; readonly value: Uint8Array | string | null }[]
    | undefined;
  /** Milliseconds since 1970. Default: when `send` was called. */
  readonly timestamp?: TimestampMs | undefined;
  /**
   * Delays the record until this time, up to 366 days ahead: a `Date`, or milliseconds since 1970.
   * The broker stores it at once, and appends it to the topic when its own clock reaches that time.
   */
  readonly deliverAt?: TimestampMs | Date | undefined;
  /** Like `deliverAt`, in milliseconds from when the broker has the record. */
  readonly delayMs?: Duration | undefined;
  /**
   * Debounces a delayed record with a `recordId`. The record replaces the waiting one with that id,
   * and is delivered whatever the topic has stored under that id before.
   */
  readonly replace?: boolean | undefined;
  /**
   * Consumers skip the record this many milliseconds after it was sent, or was delivered if it is
   * delayed.
   */
  readonly ttlMs?: Duration | undefined;
}

/**
 * Returns the record's `recordId`, unless it is a record that was read. Such a record has an
 * offset, and its class gives it the id that another sender chose.
 */
export function ownRecordId(record: Pick<ProducerRecord, "recordId">): string | undefined {
  const { recordId } = record;
  const isInherited =
    recordId !== undefined && "offset" in record && !Object.hasOwn(record, "recordId");
  return isInherited ? undefined : recordId;
}
