// Fills a topic and watches what a service makes of it, through kafkajs, which both brokers understand. Readers see committed records.

import { type LatencySummary, summarise } from "@millrace/tests/statistics";
import { type Consumer, Kafka, logLevel, type Producer } from "kafkajs";
import { pause, until } from "./pause.js";
import { createPayloads, markPayload, readMark } from "./payload.js";
import { evenSchedule } from "./schedule.js";

const RECORD_BYTES = 100;
const BATCH_RECORDS = 5_000;
const TIMEOUT_MS = 180_000;
const PARTITIONS = 4;

export interface ObserverOptions {
  /** `host:port` */
  readonly address: string;
  readonly from: string;
  readonly to: string;
}

export class Observer {
  /** Results seen so far. */
  count = 0;
  readonly #producer: Producer;
  readonly #consumer: Consumer;
  readonly #from: string;
  readonly #payloads = createPayloads("random", RECORD_BYTES);
  #onMark: (mark: number) => void = () => {};

  private constructor(producer: Producer, consumer: Consumer, from: string) {
    this.#producer = producer;
    this.#consumer = consumer;
    this.#from = from;
  }

  /** Creates both topics. */
  static async start({ address, from, to }: ObserverOptions): Promise<Observer> {
    const kafka = new Kafka({ brokers: [address], logLevel: logLevel.ERROR });
    const admin = kafka.admin();
    await admin.connect();
    await admin.createTopics({
      topics: [from, to].map((topic) => ({ topic, numPartitions: PARTITIONS })),
    });
    await admin.disconnect();
    const producer = kafka.producer({ allowAutoTopicCreation: false });
    const consumer = kafka.consumer({ groupId: "observer" });
    const observer = new Observer(producer, consumer, from);
    await Promise.all([producer.connect(), consumer.connect()]);
    await consumer.subscribe({ topics: [to], fromBeginning: true });
    await consumer.run({
      autoCommit: false,
      eachBatch: ({ batch }) => {
        for (const { value } of batch.messages) {
          observer.count++;
          observer.#onMark(value === null ? -1 : readMark(value));
        }
        return Promise.resolve();
      },
    });
    return observer;
  }

  /** Sends this many records, as fast as the broker takes them. */
  async fill(records: number): Promise<void> {
    for (let sent = 0; sent < records; sent += BATCH_RECORDS) {
      const count = Math.min(BATCH_RECORDS, records - sent);
      await this.#send(Array.from({ length: count }, () => -1));
    }
  }

  /** Resolves when the observer has seen this many results since it started. */
  async seen(records: number): Promise<void> {
    await until(() => this.count >= records, {
      timeoutMs: TIMEOUT_MS,
      what: () => `saw ${this.count} of ${records} results`,
    });
  }

  /** From when a record was due until its result was read. Each leaves at its time, whatever became of those before. */
  async latency(ratePerSecond: number, seconds: number): Promise<LatencySummary> {
    const schedule = evenSchedule(ratePerSecond, seconds);
    const latencies: number[] = [];
    const startedAt = performance.now();
    this.#onMark = (mark) => {
      if (mark >= 0) {
        latencies.push(performance.now() - startedAt - schedule.dueAtMs(mark));
      }
    };
    let sent = 0;
    while (sent < schedule.total) {
      const due = schedule.dueBy(performance.now() - startedAt);
      if (due > sent) {
        const marks = Array.from({ length: due - sent }, (_, index) => sent + index);
        sent = due;
        void this.#send(marks);
      }
      await pause(1);
    }
    await until(() => latencies.length >= sent, {
      timeoutMs: TIMEOUT_MS,
      what: () => `saw ${latencies.length} of ${sent} results`,
    });
    const summary = summarise(latencies);
    if (summary === undefined) {
      throw new Error("no record was sent");
    }
    return summary;
  }

  async stop(): Promise<void> {
    await Promise.all([this.#producer.disconnect(), this.#consumer.disconnect()]);
  }

  #send(marks: readonly number[]): Promise<unknown> {
    const messages = marks.map((mark, index) => {
      const payload = this.#payloads[index % this.#payloads.length] as Uint8Array;
      return {
        value: Buffer.from(markPayload(payload, mark)),
        partition: Math.max(0, mark + index) % PARTITIONS,
      };
    });
    return this.#producer.send({ topic: this.#from, acks: -1, messages });
  }
}
