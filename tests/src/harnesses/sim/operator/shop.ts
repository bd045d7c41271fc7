// The application on the operator's cluster. Its first records are a month old, so a default
// retention would delete them, and it checks from outside what the cluster still has.

import { silentLogger } from "@millrace/runtime";
import type { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";

const AGE_MS = 30 * 86_400_000;
const PARTITIONS = 4;
const WRITE_EVERY_MS = 3_000;
/** A healthy cluster serves a client within this time, whatever is moving. */
const CALL_TIMEOUT_MS = 60_000;

const tiered = {
  "remote.storage.enable": "true",
  "local.retention.ms": "1000",
  "segment.ms": "20000",
};

export class Shop {
  readonly #simulation: Simulation;
  readonly #client: Millrace;
  /** The acknowledged values, by topic. */
  readonly #acknowledged = new Map<string, string[]>();
  #count = 0;
  #isWriting = false;

  constructor(simulation: Simulation, bootstrap: readonly string[]) {
    const runtime = { ...simulation.node("shop").runtime(), logger: silentLogger };
    this.#simulation = simulation;
    this.#client = new Millrace({ runtime, bootstrap: [...bootstrap] });
  }

  get acknowledgedCount(): number {
    return [...this.#acknowledged.values()].reduce((sum, { length }) => sum + length, 0);
  }

  async open(replicationFactor: number): Promise<void> {
    const topics = [
      { name: "ledger", replicationFactor },
      { name: "single", replicationFactor: 1 },
      { name: "tiered", replicationFactor, config: tiered },
    ];
    for (const { name, ...options } of topics) {
      await this.#client.admin().createTopic(name, { partitions: PARTITIONS, ...options });
      this.#acknowledged.set(name, []);
    }
    await this.writeEverywhere();
    // Retention counts from a record's arrival, so old timestamps would not do.
    this.#simulation.suspend(AGE_MS);
    this.#isWriting = true;
    void this.#keepWriting();
  }

  stopWriting(): void {
    this.#isWriting = false;
  }

  async #keepWriting(): Promise<void> {
    const topics = [...this.#acknowledged.keys()];
    const { random } = this.#simulation;
    while (this.#isWriting) {
      const topic = topics[random.below(topics.length)] as string;
      // A failed send promises nothing.
      this.#write(topic, random.below(PARTITIONS)).catch(() => undefined);
      await this.#simulation.sleep(WRITE_EVERY_MS);
    }
  }

  async #write(topic: string, partition: number): Promise<void> {
    const value = `${this.#count++} ${"x".repeat(2_000)}`;
    await this.#client.producer().send({ topic, partition, value });
    this.#acknowledged.get(topic)?.push(value);
  }

  /** @throws Error if a partition takes no record in time */
  async writeEverywhere(): Promise<void> {
    const writes = [...this.#acknowledged.keys()].flatMap((topic) =>
      Array.from({ length: PARTITIONS }, (_, partition) =>
        this.#inTime(this.#write(topic, partition), `${topic}-${partition} takes no record`),
      ),
    );
    await Promise.all(writes);
  }

  /** @throws Error if an acknowledged record cannot be read in time */
  async readEverything(): Promise<void> {
    for (const [topic, values] of this.#acknowledged) {
      const missing = new Set<string | null>(values);
      const { length } = values;
      const consumer = this.#client.consumer({ topics: topic, from: "earliest" });
      const read = async (): Promise<void> => {
        for await (const record of consumer) {
          if (missing.delete(record.text()) && missing.size === 0) {
            return;
          }
        }
      };
      const problem = (): string =>
        `${missing.size} of ${length} records of ${topic} cannot be read`;
      await this.#inTime(read(), problem).finally(() => consumer.close());
    }
  }

  async #inTime(work: Promise<void>, problem: string | (() => string)): Promise<void> {
    const isDone = await Promise.race([
      work.then(() => true),
      this.#simulation.sleep(CALL_TIMEOUT_MS),
    ]);
    if (isDone !== true) {
      throw new Error(typeof problem === "string" ? problem : problem());
    }
  }
}
