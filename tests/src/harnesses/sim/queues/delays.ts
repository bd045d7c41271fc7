// Sends delayed records, alone and in transactions, and cancels some. Then it compares what
// arrived.

import type { Admin } from "@millrace/client-admin";
import { Consumer } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { isDefinite, LateTransactions, Producer } from "@millrace/client-producer";
import type { Simulation } from "@millrace/simulation";

export const REMINDERS = "reminders";

const DELAY_MS_MAX = 8_000;

export interface DelaysOptions {
  readonly simulation: Simulation;
  readonly client: ClusterClient;
  readonly admin: Admin;
  /** Returns the latest time that the clock of any broker has shown. */
  readonly latestBrokerTime: () => number;
}

export class Delays {
  problem: string | undefined;
  readonly #options: DelaysOptions;
  /** How often each record must arrive; undefined where a lost response leaves it open. */
  readonly #expected = new Map<string, 0 | 1 | undefined>();
  readonly #arrived = new Map<string, number>();
  readonly #reader: Consumer;

  constructor(options: DelaysOptions) {
    this.#options = options;
    // This reader also sees what a transaction has rolled back, as Kafka's clients do by default.
    const { client } = options;
    this.#reader = new Consumer({
      client,
      topics: REMINDERS,
      from: "earliest",
      isolation: "uncommitted",
    });
    this.#read().catch((error: unknown) => {
      this.problem ??= `the reader ended: ${String(error)}`;
    });
  }

  get count(): number {
    return this.#arrived.size;
  }

  /** Resolves when the fate of every record is known, or known to be open. */
  async send(untilMs: number): Promise<void> {
    const { client, simulation } = this.#options;
    const { random } = simulation;
    const producer = new Producer({ client, deliveryTimeoutMs: 600_000, maxBlockMs: 600_000 });
    const transactions = new LateTransactions(client);
    const sent: Promise<void>[] = [];
    for (let number = 0; simulation.nowMs < untilMs; number++) {
      const deliverAt = Math.ceil(client.runtime.clock.nowMs()) + random.below(DELAY_MS_MAX);
      const value = `${number} ${deliverAt}`;
      const record = { topic: REMINDERS, key: String(random.below(10)), value, deliverAt };
      const stored =
        random.below(10) === 0
          ? transactions.run((transaction) => transaction.send(record)).then(() => 1 as const)
          : producer.send(record).then(({ id = "" }) => this.#cancelSome(id));
      const known = stored.catch((error: unknown) =>
        isDefinite(error) ? (0 as const) : undefined,
      );
      sent.push(known.then((count) => void this.#expected.set(value, count)));
      await simulation.sleep(random.below(120));
    }
    await Promise.all(sent);
    await producer.close();
  }

  /** Returns the records that have not arrived as often as they must. */
  differences(): string[] {
    return [...this.#expected].flatMap(([value, expected]) => {
      const count = this.#arrived.get(value) ?? 0;
      return count === (expected ?? Math.min(count, 1))
        ? []
        : `"${value}" arrived ${count} times, not ${expected}`;
    });
  }

  stop(): Promise<void> {
    return this.#reader.close();
  }

  async #cancelSome(id: string): Promise<0 | 1 | undefined> {
    const { admin, simulation } = this.#options;
    if (simulation.random.below(4) > 0) {
      return 1;
    }
    await simulation.sleep(simulation.random.below(DELAY_MS_MAX));
    return await admin.scheduled.cancel(id).then(
      (isCancelled) => (isCancelled ? 0 : 1),
      () => undefined,
    );
  }

  async #read(): Promise<void> {
    for await (const record of this.#reader) {
      const value = record.text() ?? "";
      this.#arrived.set(value, (this.#arrived.get(value) ?? 0) + 1);
      const earlyMs = Number(value.split(" ")[1]) - this.#options.latestBrokerTime();
      if (earlyMs > 0) {
        this.problem ??= `"${value}" arrived ${earlyMs} ms early`;
      }
    }
  }
}
