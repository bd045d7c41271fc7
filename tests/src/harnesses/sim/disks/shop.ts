// The users of a seed: they send records, commit offsets and add jobs, and remember what was
// acknowledged.

import { silentLogger } from "@millrace/runtime";
import { defineQueue, Millrace } from "millrace";
import type { Cluster } from "../liveness/cluster.js";

export const PARTITIONS = [0, 1, 2];
const GROUP = "billing";
const mails = defineQueue<string>("mails");
const STEP_PAUSE_MS = 400;
const READ_TIMEOUT_MS = 60_000;

export class Shop {
  /** The values of the acknowledged records, and the data of the acknowledged jobs. */
  readonly acknowledged = new Set<string>();
  readonly #cluster: Cluster;
  readonly #client: Millrace;
  /** The time at which each user's last successful step began. */
  readonly #succeededMs = new Map<string, number>();
  #committedOffset = -1;
  #count = 0;
  /** Users wait while this is false. */
  isOpen = true;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#client = this.#connect("shop");
  }

  async start(): Promise<void> {
    const admin = this.#client.admin();
    const config = { "segment.bytes": 4096 };
    await admin.createTopic("orders", { partitions: PARTITIONS.length, config });
    await admin.createTopic("prices", { config: { ...config, "cleanup.policy": "compact" } });
    const producer = this.#client.producer();
    const queue = this.#client.queue(mails);
    for (const partition of PARTITIONS) {
      this.#repeat(`order ${partition}`, (value) =>
        producer.send({ topic: "orders", partition, value }),
      );
    }
    this.#repeat("price", (value) => producer.send({ topic: "prices", key: value, value }));
    this.#repeat("job", (value) => queue.add(value));
    this.#repeat("commit", async () => {
      const offset = this.#count;
      await admin.alterGroupOffsets(GROUP, [{ topic: "orders", partition: 0, offset }]);
      this.#committedOffset = offset;
      return null;
    });
  }

  /** Returns the users that have finished no step that began after this time. */
  waitingSince(sinceMs: number): string[] {
    return [...this.#succeededMs].flatMap(([user, atMs]) => (atMs < sinceMs ? [user] : []));
  }

  /** Returns what was acknowledged, and what a new client does not get. */
  async missing(): Promise<{ values: string[]; isCommitLost: boolean }> {
    const { simulation } = this.#cluster;
    const client = this.#connect("auditor");
    const found = new Set<string | null>();
    const read = async (): Promise<void> => {
      const consumer = client.consumer({ topics: ["orders", "prices"], from: "earliest" });
      for await (const record of consumer.records({ until: "end" })) {
        found.add(record.text());
      }
    };
    const timeout = simulation.sleep(READ_TIMEOUT_MS).then(() => {
      throw new Error("the records cannot be read");
    });
    timeout.catch(() => undefined);
    await Promise.race([read(), timeout]);
    const lacking = (): string[] => [...this.acknowledged].filter((value) => !found.has(value));
    void client
      .queue(mails)
      .work(({ data }) => void found.add(data), { concurrency: 50 })
      .catch(() => undefined);
    await this.#cluster.until("all jobs run", () => lacking().length === 0, 15_000).catch(() => {});
    const [committed] = await client.admin().listGroupOffsets(GROUP);
    simulation.node("auditor").crash();
    return { values: lacking(), isCommitLost: (committed?.offset ?? -1) < this.#committedOffset };
  }

  /** @param step resolves to null if it stores no value */
  #repeat(user: string, step: (value: string) => Promise<unknown>): void {
    const { simulation } = this.#cluster;
    const attempt = async (): Promise<void> => {
      const [value, atMs] = [`<${user} ${this.#count++}>`, simulation.nowMs];
      if ((await step(value)) !== null) {
        this.acknowledged.add(value);
      }
      this.#succeededMs.set(user, atMs);
    };
    const loop = async (): Promise<never> => {
      for (;;) {
        if (this.isOpen) {
          await attempt().catch(() => undefined);
        }
        // The users keep in step, so that their records share the frames of the commit journal.
        await simulation.sleep(STEP_PAUSE_MS - (simulation.nowMs % STEP_PAUSE_MS) + 1);
      }
    };
    this.#succeededMs.set(user, -1);
    void loop();
  }

  #connect(name: string): Millrace {
    const runtime = this.#cluster.simulation.node(name).runtime();
    return new Millrace({ runtime, logger: silentLogger, bootstrap: this.#cluster.urls });
  }
}
