// Records with a `ttlMs` carry their expiry in a header. A consumer skips one only when its own clock
// and the brokers' have both passed it.

import {
  EXPIRY_HEADER,
  mayHaveHeader,
  type Offset,
  readRecordHeader,
  type TimestampMs,
  type TopicPartition,
} from "@millrace/protocol";
import type { AbortSignalLike, Clock } from "@millrace/runtime";
import { ExpiryReports, type ReportingClient } from "./expiry-reports.js";

/** A record that the consumer skipped, or sent to its dead-letter topic, because it had expired. */
export interface ExpiredRecord extends TopicPartition {
  readonly offset: Offset;
  /** Milliseconds since 1970. */
  readonly expiredAt: TimestampMs;
}

/**
 * Returns the expiry among the encoded headers from `start` to `end`; undefined if they have none.
 * @throws ProtocolError `CORRUPT_MESSAGE`
 */
export function expiryIn(
  bytes: Uint8Array,
  start: number,
  end: number,
  offset: Offset,
): TimestampMs | undefined {
  if (!mayHaveHeader(EXPIRY_HEADER, bytes, start, end)) {
    return undefined;
  }
  const text = readRecordHeader({ bytes, start, end, offset }, EXPIRY_HEADER) ?? "";
  return /^\d{1,16}$/.test(text) ? Number(text) : undefined;
}

interface Expiring extends TopicPartition {
  readonly offset: Offset;
  readonly expiresAt: TimestampMs | undefined;
}

/** Finds and counts the expired records of one consumer. */
export class Expiry {
  count = 0;
  readonly reports: ExpiryReports;
  readonly #reportedTo = new Map<string, Offset>();
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #brokerClock: ReportingClient["brokerClock"];
  readonly #onExpired: (record: ExpiredRecord) => void;

  constructor(client: ReportingClient, onExpired: (record: ExpiredRecord) => void) {
    this.reports = new ExpiryReports(client);
    this.#clock = client.runtime.clock;
    this.#brokerClock = client.brokerClock;
    this.#onExpired = onExpired;
  }

  hasExpired({ expiresAt }: Expiring): boolean {
    if (expiresAt === undefined) {
      return false;
    }
    const nowMs = this.#clock.nowMs();
    if (expiresAt > nowMs) {
      return false;
    }
    return expiresAt <= nowMs + Math.min(0, this.#brokerClock?.aheadMs() ?? 0) && !this.lacksTime;
  }

  /** Whether the brokers' time is unknown after a jump of the client's clock. No record expires meanwhile. */
  get lacksTime(): boolean {
    return this.#brokerClock?.isStale === true;
  }

  /** Whether only the brokers' time can tell if the record has expired, and `lacksTime` holds. */
  isInDoubt({ expiresAt }: Expiring): boolean {
    return expiresAt !== undefined && expiresAt <= this.#clock.nowMs() && this.lacksTime;
  }

  /** Resolves when `lacksTime` ends, or the signal aborts. */
  async whenTimeIsKnown(signal: AbortSignalLike | undefined): Promise<void> {
    await this.#brokerClock?.whenFresh(signal);
  }

  /** Counts a record that is not handed out. */
  report({ expiresAt = -1, offset, partition, topic }: Expiring): void {
    this.count += 1;
    this.reports.add(topic);
    this.#onExpired({ topic, partition, offset, expiredAt: expiresAt });
  }

  /**
   * Like `report`, for records in the order of their offsets, which a reader may pass repeatedly.
   */
  reportOnce(record: Expiring): void {
    const key = `${record.topic}-${record.partition}`;
    if (record.offset > (this.#reportedTo.get(key) ?? -1)) {
      this.#reportedTo.set(key, record.offset);
      this.report(record);
    }
  }
}

/** Returns the cause that the dead letter of an expired record names. */
export const expiredError = ({ expiresAt = 0 }: Expiring): Error =>
  new Error(`the record expired at ${new Date(expiresAt).toISOString()}`);
