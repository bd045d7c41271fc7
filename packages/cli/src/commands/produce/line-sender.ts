// Sends the records of an input, with a bound on how many wait for their acknowledgement. It keeps
// the outcome of every line, so that a failed run can be continued without duplicates or gaps.

import type { TopicMetadata } from "@millrace/client-core";
import type { Producer } from "@millrace/client-producer";
import { isMillraceError } from "@millrace/protocol";
import type { ByteRecord, InputRecord } from "./input/input-line.js";

const IN_FLIGHT_MAX = 16_000;
const IN_FLIGHT_BYTES_MAX = 8 * 1024 * 1024;
/** More than the framing of a batch with one record, and of one header. */
const BATCH_FRAMING_BYTES = 128;
const HEADER_FRAMING_BYTES = 10;

/** The items of a JSON array can share a line, so a report counts them instead. */
export type InputUnit = "line" | "item";

export interface FailedLine {
  readonly line: number;
  /** The number of its line or item, from 1. */
  readonly position: number;
  readonly error: unknown;
  /** False: the record may be stored all the same. */
  readonly isDefinite: boolean;
}

function sizeOf({ headers, key, recordId, value }: ByteRecord): number {
  const idBytes = recordId === undefined ? 0 : HEADER_FRAMING_BYTES + Buffer.byteLength(recordId);
  return headers.reduce(
    (bytes, header) =>
      bytes + HEADER_FRAMING_BYTES + Buffer.byteLength(header.key) + (header.value?.length ?? 0),
    (key?.length ?? 0) + (value?.length ?? 0) + idBytes,
  );
}

export class LineSender {
  readonly #producer: Producer;
  readonly #topic: TopicMetadata;
  readonly unit: InputUnit;
  readonly perPartition = new Map<number, number>();
  readonly failures: FailedLine[] = [];
  #inFlightBytes = 0;
  #onDecided: (() => void) | undefined;
  handedIn = 0;
  acknowledged = 0;
  /** The acknowledged records whose ids the topic had. */
  duplicates = 0;
  unchecked = 0;
  /** The line or item of the last record that was handed to the producer. */
  lastPosition = 0;

  constructor(producer: Producer, topic: TopicMetadata, unit: InputUnit) {
    this.unit = unit;
    this.#producer = producer;
    this.#topic = topic;
  }

  get inFlight(): number {
    return this.handedIn - this.acknowledged - this.failures.length;
  }

  /** Sends a record, unless an earlier one has failed. Waits while too much is in flight. */
  async add(input: InputRecord): Promise<void> {
    if (this.failures.length > 0) {
      return;
    }
    const bytes = sizeOf(input.record);
    this.#send(input, bytes);
    const { maxMessageBytes, partitions } = this.#topic;
    const mayBeRefused =
      bytes + BATCH_FRAMING_BYTES > maxMessageBytes ||
      (input.record.partition ?? 0) >= partitions.length;
    if (mayBeRefused) {
      // No later line is sent before this one is decided, so a refusal leaves no gap.
      await this.finish();
    } else if (this.inFlight >= IN_FLIGHT_MAX || this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX) {
      await this.#until(
        () => this.inFlight <= IN_FLIGHT_MAX / 2 && this.#inFlightBytes <= IN_FLIGHT_BYTES_MAX / 2,
      );
    }
  }

  /** Waits until every record is acknowledged or has failed. */
  finish(): Promise<void> {
    return this.#until(() => this.inFlight === 0);
  }

  #until(isDone: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#onDecided = () => {
        if (isDone()) {
          this.#onDecided = undefined;
          resolve();
        }
      };
      this.#onDecided();
    });
  }

  #send({ line, record }: InputRecord, bytes: number): void {
    this.handedIn += 1;
    const position = this.unit === "line" ? line : this.handedIn;
    this.lastPosition = position;
    this.#inFlightBytes += bytes;
    this.#producer.send(record).then(
      ({ duplicate, partition, unchecked }) => {
        this.perPartition.set(partition, (this.perPartition.get(partition) ?? 0) + 1);
        this.acknowledged += 1;
        this.duplicates += duplicate ? 1 : 0;
        this.unchecked += unchecked ? 1 : 0;
        this.#decided(bytes);
      },
      (error: unknown) => {
        const isDefinite = isMillraceError(error) && error.details["definite"] === true;
        this.failures.push({ line, position, error, isDefinite });
        this.#decided(bytes);
      },
    );
  }

  #decided(bytes: number): void {
    this.#inFlightBytes -= bytes;
    this.#onDecided?.();
  }
}
