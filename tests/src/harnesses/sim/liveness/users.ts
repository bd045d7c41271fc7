// Every kind of user that the promise names. Each has a client of its own with the default options,
// repeats one small step on every partition, and reports when the step succeeds.

import { ClusterClient } from "@millrace/client-core";
import { SchemaRegistry } from "@millrace/client-schemas";
import { type ClientRuntime, type Logger, silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { brokerLog } from "../cluster/broker-log.js";
import { schemaWith } from "../everything/applications/schemas.js";
import type { Cluster } from "./cluster.js";
import type { Progress } from "./progress.js";

export const topics = ["orders", "jobs", "payments", "reminders"] as const;

const STEP_PAUSE_MS = 1_000;
/** Groups with different names have different coordinators. */
const GROUPS = ["billing", "shipping", "audit"];

export class Users {
  /** The values of `orders` that were acknowledged. */
  readonly acknowledged = new Set<string>();
  /** The offset after the last acknowledged record, for each partition of `orders`. */
  readonly ends: number[] = [];
  /** The values of `orders` that the first group has handled. */
  readonly handled = new Set<string | null>();
  /** The error that ended a consumer or a worker. */
  failure: string | undefined;
  readonly #cluster: Cluster;
  readonly #progress: Progress;
  readonly #log: ((line: string) => void) | undefined;
  readonly #partitions: readonly number[];
  #count = 0;
  #isStopped = false;

  constructor(cluster: Cluster, progress: Progress, log: ((line: string) => void) | undefined) {
    this.#cluster = cluster;
    this.#progress = progress;
    this.#log = log;
    this.#partitions = cluster.members.map((_, index) => index);
  }

  /** @param load the number of orders that go to each partition in one step */
  async start(load = 1): Promise<void> {
    const options = { partitions: this.#partitions.length, replicationFactor: 3 };
    await this.#cluster.command((admin) =>
      Promise.all(topics.map((topic) => admin.createTopic(topic, options))),
    );
    this.#produce(load);
    this.#consume();
    this.#work();
    this.#transact();
    this.#remind();
    this.#register();
    this.#administer();
  }

  /** Ends the loops that write. The consumers go on. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Creates, fills and deletes a topic, which takes the file operations that other users rarely need. */
  async useNewTopic(): Promise<void> {
    await using client = this.#client("trainee");
    const topic = `scratch-${this.#count++}`;
    await client
      .admin()
      .createTopic(topic, { partitions: this.#partitions.length, replicationFactor: 3 });
    const producer = client.producer();
    await Promise.all(
      this.#partitions.map((partition) => producer.send({ topic, partition, value: "note" })),
    );
    await client.admin().deleteTopic(topic);
  }

  #produce(load: number): void {
    const producer = this.#client("shop").producer();
    const send = async (partition: number): Promise<void> => {
      const value = `order-${this.#count++}`;
      const { offset } = await producer.send({ topic: "orders", partition, value });
      this.acknowledged.add(value);
      this.ends[partition] = Math.max(this.ends[partition] ?? 0, offset + 1);
    };
    for (const partition of this.#partitions) {
      this.#repeat(`a producer on partition ${partition}`, () =>
        Promise.all(Array.from({ length: load }, () => send(partition))),
      );
    }
  }

  #consume(): void {
    for (const group of GROUPS) {
      const consumer = this.#client(group).consumer({ group, topics: "orders", from: "earliest" });
      const arrived = this.#arrivals(`the group ${group}`);
      this.#watch(
        consumer.run((record) => {
          arrived(record.partition);
          if (group === GROUPS[0]) {
            this.handled.add(record.text());
          }
        }),
      );
      this.#repeat(`a commit of the group ${group}`, () => consumer.commit());
    }
  }

  #work(): void {
    const client = this.#client("worker");
    const producer = client.producer();
    const arrived = this.#arrivals("a queue");
    const worker = client.consumer({ group: "mailers", topics: "jobs", mode: "queue" });
    this.#watch(worker.run(({ partition }) => arrived(partition), { concurrency: 4 }));
    for (const partition of this.#partitions) {
      this.#repeat(`a new job on partition ${partition}`, () =>
        producer.send({ topic: "jobs", partition, value: "job" }),
      );
    }
  }

  #transact(): void {
    const client = this.#client("bank");
    this.#repeat("a transaction", () =>
      client.transaction((transaction) => {
        for (const partition of this.#partitions) {
          transaction.send({ topic: "payments", partition, value: "payment" });
        }
      }),
    );
    this.#read(client, "payments", "a reader of transactions");
  }

  #remind(): void {
    const client = this.#client("calendar");
    const producer = client.producer();
    for (const partition of this.#partitions) {
      this.#repeat(`a delayed send to partition ${partition}`, () =>
        producer.send({ topic: "reminders", partition, value: "reminder", delayMs: 200 }),
      );
    }
    this.#read(client, "reminders", "a reader of delayed records");
  }

  #register(): void {
    const { runtime, bootstrap } = this.#options("schemas");
    const registry = new SchemaRegistry(new ClusterClient({ runtime, bootstrap }));
    this.#repeat("the registry", () => {
      const name = `field${this.#count++}`;
      return registry.register(name, { schemaType: "AVRO", schema: schemaWith(name) });
    });
  }

  #administer(): void {
    const admin = this.#client("terraform").admin();
    this.#repeat("a list of all groups", () => admin.listGroups());
    this.#repeat("administration", () =>
      admin.alterConfig(
        { topic: "orders" },
        { set: { "retention.ms": String(1e9 + this.#count++) } },
      ),
    );
  }

  #read(client: Millrace, topic: string, user: string): void {
    const arrived = this.#arrivals(user);
    const consumer = client.consumer({ topics: topic, from: "earliest" });
    this.#watch(consumer.run(({ partition }) => arrived(partition)));
  }

  /** Returns the function that reports a record of a partition. */
  #arrivals(user: string): (partition: number) => void {
    const reports = this.#partitions.map((it) => this.#progress.of(`${user} on partition ${it}`));
    return (partition) => reports[partition]?.();
  }

  #repeat(user: string, step: () => Promise<unknown>): void {
    const succeeded = this.#progress.of(user);
    const loop = async (): Promise<void> => {
      while (!this.#isStopped) {
        await step().then(succeeded, (error: unknown) => this.#log?.(`${user}: ${String(error)}`));
        await this.#cluster.simulation.sleep(STEP_PAUSE_MS);
      }
    };
    this.#watch(loop());
  }

  #watch(work: Promise<unknown>): void {
    work.catch((error: unknown) => {
      this.failure ??= String(error);
    });
  }

  #client(name: string): Millrace {
    return new Millrace(this.#options(name));
  }

  #options(name: string): { runtime: ClientRuntime; logger: Logger; bootstrap: string[] } {
    const logger: Logger = this.#log === undefined ? silentLogger : brokerLog(name, this.#log);
    const runtime = this.#cluster.simulation.node(name).runtime({ logger });
    return { runtime, logger, bootstrap: this.#cluster.urls };
  }
}
