// A compacted topic whose replicas clean at different times. Keys are deleted, replicas are copied
// and leaders change. No replica may end with a deleted key, and the tombstones must go.

import type { Admin } from "@millrace/client-admin";
import { Consumer } from "@millrace/client-consumer";
import { Producer } from "@millrace/client-producer";
import type { ServerRuntime } from "@millrace/runtime";
import type { Surroundings } from "../../harnesses/sim/workload.js";

const topic = "compacted";
const KEYS = 40;
/** The topic needs several responses to a follower. */
const VALUE_BYTES = 40_000;
const SEGMENT_BYTES = 100_000;
/** A round of each broker's log cleaner. */
const ROUND_MS = 16_000;
const POLL_MS = 250;

export interface CompactedTopicOptions {
  readonly surroundings: Surroundings;
  readonly runtime: ServerRuntime;
  readonly bootstrap: readonly string[];
  readonly admin: Admin;
}

export class CompactedTopic {
  readonly #options: CompactedTopicOptions;

  constructor(options: CompactedTopicOptions) {
    this.#options = options;
  }

  /** Needs three brokers. Returns what is wrong; never resolves while a tombstone stays. */
  async check(): Promise<string | undefined> {
    const { admin, surroundings } = this.#options;
    const deleted = await this.#fill();
    const [old = 0, cleaned = 0, copy = 0] = (await this.#partition()).replicas;
    // A new replica is all dirty, so it cleans at once. The old one stays below its ratio.
    await this.#move([old]);
    await this.#move([old, cleaned]);
    await surroundings.sleep((1 + surroundings.random.below(3)) * ROUND_MS);
    await admin.alterConfig("cluster", { set: { "replica.move.bytes.per.second": "100000" } });
    const copying = this.#move([cleaned, old, copy]);
    await surroundings.sleep(500 + surroundings.random.below(2_000));
    await this.#elect(cleaned);
    await admin.alterConfig("cluster", { delete: ["replica.move.bytes.per.second"] });
    await copying;
    const replicas = [copy, cleaned, old];
    for (const leader of replicas) {
      await this.#move([leader, ...replicas.filter((nodeId) => nodeId !== leader)]);
      await this.#elect(leader);
      let values = await this.#read();
      while (deleted.some((key) => values.get(key) === null)) {
        await surroundings.sleep(ROUND_MS);
        values = await this.#read();
      }
      const returned = deleted.filter((key) => values.has(key));
      if (returned.length > 0 || values.size !== KEYS + 1 - deleted.length) {
        return `${topic}: broker ${leader} has ${values.size} keys, with the deleted [${returned.join(" ")}]`;
      }
    }
    return undefined;
  }

  /** Leaves a clean log with a few tombstones behind it. Returns their keys. */
  async #fill(): Promise<string[]> {
    const { admin, bootstrap, runtime, surroundings } = this.#options;
    await admin.createTopic(topic, {
      replicationFactor: 3,
      config: {
        "cleanup.policy": "compact",
        "delete.retention.ms": 10_000,
        "min.insync.replicas": 1,
        "segment.bytes": SEGMENT_BYTES,
      },
    });
    const producer = new Producer({ runtime, bootstrap });
    const fill = async (keys: readonly string[]): Promise<void> => {
      for (const key of keys) {
        const value = runtime.random.fill(new Uint8Array(VALUE_BYTES));
        await producer.send({ topic, key, value });
      }
    };
    const keys = Array.from({ length: KEYS }, (_, index) => `key-${index}`);
    await fill(keys);
    await surroundings.sleep(ROUND_MS);
    const deleted = keys.filter((_, index) => index === 0 || surroundings.random.below(5) === 0);
    await producer.send(deleted.map((key) => ({ topic, key, value: null })));
    await fill(["other", "other", "other"]);
    await producer.close();
    return deleted;
  }

  async #partition() {
    const [partition] = (await this.#options.admin.describeTopic(topic)).partitions;
    return partition ?? { leaderId: -1, replicas: [], isr: [] };
  }

  async #move(replicas: number[]): Promise<void> {
    const { admin, surroundings } = this.#options;
    await admin.alterPartitionReassignments(topic, [{ partition: 0, replicas }]);
    for (;;) {
      const now = await this.#partition();
      if (now.replicas.length === replicas.length && now.isr.length === replicas.length) {
        return;
      }
      await surroundings.sleep(POLL_MS);
    }
  }

  async #elect(nodeId: number): Promise<void> {
    const { admin, surroundings } = this.#options;
    while ((await this.#partition()).leaderId !== nodeId) {
      await admin.electLeaders("preferred", { topics: [topic] });
      await surroundings.sleep(POLL_MS);
    }
  }

  /** Returns the size of each key's last value; null for a tombstone. */
  async #read(): Promise<Map<string | null, number | null>> {
    const { bootstrap, runtime } = this.#options;
    const values = new Map<string | null, number | null>();
    const consumer = new Consumer({ runtime, bootstrap, topics: [topic], from: "earliest" });
    for await (const record of consumer.records({ until: "end" })) {
      values.set(record.keyText(), record.value?.length ?? null);
    }
    await consumer.close();
    return values;
  }
}
