// A steady stream of numbered records, with the latency and the place of each acknowledgement.

import { setTimeout as sleep } from "node:timers/promises";
import type { Millrace } from "millrace";
import { countRecords } from "./reading.js";

export interface SteadyLoadOptions {
  readonly topic: string;
  readonly recordsPerSecond: number;
  /** The pause between two bursts of sends. */
  readonly intervalMs: number;
  /** Shorter values are padded to this size. */
  readonly valueBytes?: number;
}

export class SteadyLoad {
  /** Receives the latencies of the records that are sent from now on. */
  latencies: number[] = [];
  readonly errors: string[] = [];
  /** The key of each acknowledged record, by `PARTITION@OFFSET`. */
  readonly acknowledged = new Map<string, string>();
  /** The records that were handed to the producer. */
  sent = 0;
  lastAcknowledgedAtMs = performance.now();
  /** Gets the records from now on. By default their keys spread them. */
  partition: number | undefined;
  readonly #client: Millrace;
  readonly #options: SteadyLoadOptions;
  readonly #loop: Promise<void>;
  #isRunning = true;

  constructor(client: Millrace, options: SteadyLoadOptions) {
    this.#client = client;
    this.#options = options;
    this.#loop = this.#run();
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#loop;
  }

  /** Reads the topic, and counts the acknowledged records that are not at their offsets. */
  async countLost(): Promise<number> {
    const { topic } = this.#options;
    let left = await countRecords(this.#client, topic);
    let lost = this.sent - this.errors.length;
    await using consumer = this.#client.consumer({ topics: topic, from: "earliest" });
    for await (const record of consumer) {
      const expected = this.acknowledged.get(`${record.partition}@${record.offset}`);
      lost -= Number(record.text()?.trimEnd() === expected);
      if (--left === 0) {
        break;
      }
    }
    return lost;
  }

  /** The rate does not depend on the responses, so a stall shows in every record that it delays. */
  async #run(): Promise<void> {
    const { intervalMs, recordsPerSecond, topic, valueBytes = 0 } = this.#options;
    await using producer = this.#client.producer({ acks: "all" });
    for (const startMs = performance.now(); this.#isRunning; await sleep(intervalMs)) {
      const { latencies } = this;
      const nowMs = performance.now();
      while (this.sent < ((nowMs - startMs) * recordsPerSecond) / 1000) {
        const key = String(this.sent++);
        const record = { topic, partition: this.partition, key, value: key.padEnd(valueBytes) };
        producer.send(record).then(
          ({ offset, partition }) => {
            this.lastAcknowledgedAtMs = performance.now();
            latencies.push(this.lastAcknowledgedAtMs - nowMs);
            this.acknowledged.set(`${partition}@${offset}`, key);
          },
          (error: unknown) => void this.errors.push(String(error)),
        );
      }
    }
  }
}
