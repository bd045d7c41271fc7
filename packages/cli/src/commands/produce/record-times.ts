// The options of `produce` that delay records or let them expire.

import {
  Producer,
  type ProducerConstructorOptions,
  type ProducerRecord,
  type RecordMetadata,
  type SendOptions,
  type SentRecords,
} from "@millrace/client-producer";
import { type Command, Option } from "commander";
import { parseDeliverAt, parseDurationMs } from "../../parse.js";

export interface TimeOptions {
  readonly delay?: number;
  readonly deliverAt?: number;
  readonly ttl?: number;
}

export const addTimeOptions = (command: Command): Command =>
  command
    .option(
      "--delay <duration>",
      "deliver each record this much later: 30s, 2h, 7d",
      parseDurationMs,
    )
    .addOption(
      new Option(
        "--deliver-at <time>",
        "deliver the records at this time: 18:00, tomorrow 9:00, a date",
      )
        .argParser(parseDeliverAt)
        .conflicts("delay"),
    )
    .option(
      "--ttl <duration>",
      "consumers skip a record this long after its delivery",
      parseDurationMs,
    );

/** A producer that gives every record the times of the command line. */
class TimedProducer extends Producer {
  readonly #times: Partial<ProducerRecord>;

  constructor(options: ProducerConstructorOptions, { delay, deliverAt, ttl }: TimeOptions) {
    super(options);
    // A delayed record gets the time of its delivery, also if the input has a timestamp.
    const isDelayed = (delay ?? deliverAt) !== undefined;
    this.#times = {
      delayMs: delay,
      deliverAt,
      ttlMs: ttl,
      ...(isDelayed && { timestamp: undefined }),
    };
  }

  override send(records: readonly ProducerRecord[], options?: SendOptions): Promise<SentRecords>;
  override send(record: ProducerRecord, options?: SendOptions): Promise<RecordMetadata>;
  override send(
    input: ProducerRecord | readonly ProducerRecord[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords> {
    const timed = (record: ProducerRecord): ProducerRecord => ({ ...record, ...this.#times });
    return "topic" in input
      ? super.send(timed(input), options)
      : super.send(input.map(timed), options);
  }
}

export const createProducer = (
  options: ProducerConstructorOptions,
  times: TimeOptions,
): Producer =>
  (times.delay ?? times.deliverAt ?? times.ttl) === undefined
    ? new Producer(options)
    : new TimedProducer(options, times);
