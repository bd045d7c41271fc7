// Moves a record's times if the sender's clock is behind the brokers'. That is known only with the
// topic's metadata, and so after the record was taken.

import { EXPIRY_HEADER } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import type { TakenRecord } from "./taken-record.js";

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

/** Changes the record, which the producer owns. A second call replaces the changes of the first. */
export function correctSlowClock(
  record: Writable<TakenRecord>,
  brokerClock: ClusterPort["brokerClock"],
): void {
  const { addedAtMs, expiresAtMs } = record;
  if (brokerClock === undefined) {
    return;
  }
  if (addedAtMs !== undefined) {
    record.timestamp = Math.max(addedAtMs, brokerClock.timestampFor(addedAtMs));
  }
  const lagMs = expiresAtMs === undefined ? 0 : brokerClock.aheadMs();
  if (expiresAtMs !== undefined && lagMs > 0) {
    const value = String(Math.min(expiresAtMs + lagMs, Number.MAX_SAFE_INTEGER));
    const others = (record.headers ?? []).filter(({ key }) => key !== EXPIRY_HEADER);
    record.headers = [...others, { key: EXPIRY_HEADER, value }];
  }
}

/** Whether the record's times cannot be corrected until the brokers' time has been read again. */
export const awaitsClock = (
  { addedAtMs, expiresAtMs }: TakenRecord,
  brokerClock: ClusterPort["brokerClock"],
): boolean => (addedAtMs ?? expiresAtMs) !== undefined && brokerClock?.isStale === true;
