// Several test brokers as one cluster. Each is a TestBroker with faults of its own; here are the
// things that concern all of them.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import { nodeClock } from "@millrace/runtime/node";
import type {
  ConfigValue,
  ConsumerRecord,
  Duration,
  Millrace,
  QueueDefinition,
  Topic,
  TopicSettings,
  TypedRecord,
} from "millrace";
import { type DefaultObjectStore, defaultObjectStore } from "./default-object-store.js";
import { type DrainOptions, drainQueue } from "./drain-queue.js";
import { readTopic, readTypedTopic } from "./read-topic.js";
import { TestBroker, type TestClientOptions } from "./test-broker.js";
import type { TestBrokerOptions } from "./test-broker-options.js";
import { TestTime } from "./test-time.js";

/** The options of a test cluster; all are optional. */
export interface TestClusterOptions<Setting = string>
  extends Pick<
    TestBrokerOptions<Setting>,
    "topics" | "config" | "logger" | "dataDirectory" | "startAt"
  > {
  /**
   * How many. Default 3: new topics then have a replica on each, and records survive the loss of
   * any of them.
   */
  readonly brokers?: number;
}

const SECRET = "all-brokers-live-in-one-process";
/** How often the cluster is asked for what a test waits for. */
const LOOK_MS = 20;

/** Brokers of one cluster in this process; `createTestCluster` makes one. */
export class TestCluster implements AsyncDisposable {
  /** The cluster's brokers, also the stopped ones. */
  readonly brokers: readonly TestBroker[];
  /** The addresses of all brokers: a client may bootstrap from any of them. */
  readonly urls: readonly string[];
  readonly #clients = new Set<Millrace>();
  readonly #own: Millrace;
  readonly #createdTopics = new Set<string>();
  readonly #store: DefaultObjectStore;
  readonly #time: TestTime;
  #closing: Promise<void> | undefined;

  private constructor(brokers: readonly TestBroker[], store: DefaultObjectStore, time: TestTime) {
    this.#time = time;
    this.#store = store;
    this.brokers = brokers;
    this.urls = brokers.map(({ url }) => url);
    this.#own = this.client();
  }

  /** See `createTestCluster`. */
  static async start(options: TestClusterOptions<ConfigValue>): Promise<TestCluster> {
    const { brokers: count = 3, topics = [], ...rest } = options;
    if (!Number.isInteger(count) || count < 1) {
      throw new MillraceError(
        "INVALID_ARGUMENT",
        `brokers: expected a number from 1 on, got ${count}`,
      );
    }
    // The addresses that each broker gets at its next start. The first broker bootstraps the
    // cluster, since it knows no other.
    const join: string[] = [];
    // The cluster gives each of them its id.
    const member = { clusterSecret: SECRET, clampReplication: false, nodeId: undefined, join };
    const store = await defaultObjectStore(options);
    const time = new TestTime(options.startAt);
    const start = (): Promise<TestBroker> =>
      TestBroker.start({ ...rest, config: store.config }, member, time);
    const first = await start().catch(async (error: unknown) => {
      await store.remove();
      throw error;
    });
    join.push(first.url);
    const joining = Array.from({ length: count - 1 }, start);
    const outcomes = await Promise.allSettled(joining);
    const others = outcomes.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
    join.push(...others.map(({ url }) => url));
    const cluster = new TestCluster([first, ...others], store, time);
    try {
      await Promise.all(joining);
      for (const topic of topics) {
        const { name, ...settings } = typeof topic === "string" ? { name: topic } : topic;
        await cluster.createTopic(name, settings);
      }
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** A client of the cluster, closed with it. @throws MillraceError `CLOSED` */
  client(options: TestClientOptions = {}): Millrace {
    if (this.#closing !== undefined) {
      throw new MillraceError("CLOSED", "the test cluster is closed");
    }
    const client = this.#time.client({ ...options, bootstrap: [...this.urls] });
    this.#clients.add(client);
    return client;
  }

  /**
   * Creates a topic.
   * @throws MillraceError `TOPIC_ALREADY_EXISTS`, `INVALID_TOPIC_EXCEPTION`, `INVALID_CONFIG`, ...
   */
  async createTopic(name: string, settings: TopicSettings = {}): Promise<void> {
    try {
      await this.#own.admin().createTopic(name, settings);
    } catch (error) {
      // On a busy machine a response can be lost, and the repeated request finds its own topic.
      const mayBeOwn = isMillraceError(error) && error.details["mayBeOwn"] === true;
      if (!mayBeOwn || this.#createdTopics.has(name)) {
        throw error;
      }
    }
    this.#createdTopics.add(name);
  }

  /** The decoded records of a typed topic. @throws MillraceError `INVALID_RECORD` */
  records<KeyIn, Key, ValueIn, Value>(
    topic: Topic<KeyIn, Key, ValueIn, Value>,
  ): Promise<TypedRecord<Key, Value>[]>;
  /**
   * All records of a topic as it is now: by partition, then by offset.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`
   */
  records(topic: string): Promise<ConsumerRecord[]>;
  async records(topic: string | Topic<unknown, unknown, unknown, unknown>): Promise<unknown[]> {
    const client = this.#own;
    return await (typeof topic === "object"
      ? readTypedTopic(client, topic)
      : readTopic(client, topic));
  }

  /**
   * Resolves when the queue has no waiting, running or retrying job. It skips each backoff, so a
   * failing job uses all its attempts. It suspends a rate limit that is too slow for its timeout.
   * Delayed jobs stay, and the time does not move.
   * @throws MillraceError `REQUEST_TIMED_OUT`
   */
  async drain<In, Out>(
    definition: QueueDefinition<In, Out>,
    options: DrainOptions = {},
  ): Promise<void> {
    await drainQueue(this.#own, definition, options);
  }

  /**
   * The broker that leads a partition; waits for one.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`
   */
  async leader(topic: string, partition = 0): Promise<TestBroker> {
    for (;;) {
      const { partitions } = await this.#own.admin().describeTopic(topic);
      const description = partitions[partition];
      if (description === undefined) {
        throw new MillraceError(
          "UNKNOWN_TOPIC_OR_PARTITION",
          `${topic} has no partition ${partition}`,
        );
      }
      const leader = this.brokers.find(({ nodeId }) => nodeId === description.leaderId);
      if (leader !== undefined) {
        return leader;
      }
      await pause();
    }
  }

  /**
   * Resolves when every replica of the topic is in sync: the next broker may go.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`
   */
  async inSync(topic: string): Promise<void> {
    for (;;) {
      const { partitions } = await this.#own.admin().describeTopic(topic);
      if (partitions.every(({ isr, replicas }) => isr.length === replicas.length)) {
        return;
      }
      await pause();
    }
  }

  /** Advances the time that all brokers share. See `TestBroker.advance`. */
  advance(ms: Duration): Promise<void> {
    return this.#time.advance(ms);
  }

  /** Ends every fault of every broker. Those that are down stay so. */
  heal(): void {
    for (const broker of this.brokers) {
      broker.heal();
    }
  }

  /** Heals, closes its clients, stops the brokers, and removes their files. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.heal();
    const closing = Promise.allSettled(
      [...this.#clients].map((client) => client.close({ abortAfterMs: CLIENTS_GRACE_MS })),
    );
    // A client may still hold records for a broker that is down.
    await Promise.race([closing, pause(CLIENTS_GRACE_MS)]);
    // A controlled shutdown would time out, because no other broker takes over.
    await Promise.all(this.brokers.map((broker) => broker.kill()));
    await Promise.all(this.brokers.map((broker) => broker.close()));
    await this.#store.remove();
  }
}

/** How long `close()` waits for clients. */
const CLIENTS_GRACE_MS = 2_000;

const pause = (ms = LOOK_MS): Promise<void> => nodeClock.sleep(ms);

/**
 * Starts a cluster of real brokers in this process, on free loopback ports, with their files in
 * memory. `await using cluster = await createTestCluster({ topics: ["orders"] })`
 * @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG`, `INVALID_TOPIC_EXCEPTION`
 */
export function createTestCluster(
  options: TestClusterOptions<ConfigValue> = {},
): Promise<TestCluster> {
  return TestCluster.start(options);
}
