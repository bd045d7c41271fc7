// The broker a test holds: start, clients, faults, kill, restart, close. Real code over real
// sockets; only the files and the faults are arranged. Nothing is global: any number of brokers
// live side by side.

import { MillraceError } from "@millrace/protocol";
import { Mutex, type ServerRuntime, silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import type { NodeConfig } from "@millrace/server";
import type {
  ConfigValue,
  ConsumerRecord,
  Duration,
  Millrace,
  MillraceOptions,
  QueueDefinition,
  Topic,
  TopicSettings,
  TypedRecord,
} from "millrace";
import { type BrokerFiles, memoryFiles, temporaryFiles } from "./broker-files.js";
import { BrokerLife } from "./broker-life.js";
import { type DefaultObjectStore, defaultObjectStore } from "./default-object-store.js";
import { type DrainOptions, drainQueue } from "./drain-queue.js";
import { Faults } from "./faults.js";
import { readTopic, readTypedTopic } from "./read-topic.js";
import { nodeConfig, type TestBrokerOptions } from "./test-broker-options.js";
import { TestTime } from "./test-time.js";

/** Like the SDK's own, without the address. The logger is silent unless one is given. */
export type TestClientOptions = Omit<MillraceOptions, "bootstrap">;

/** How a broker is restarted. */
export interface RestartOptions {
  /**
   * Power is lost instead of the broker being stopped: what was written but not synced is gone.
   * Only with files in memory. Default false.
   */
  readonly loseUnsynced?: boolean;
  /**
   * It gets an empty disk. In a cluster it gets everything back from the others; alone it founds a
   * new cluster. Default false.
   */
  readonly wipe?: boolean;
}

/** How long `close()` waits for clients whose broker is gone. */
const ORPHANS_GRACE_MS = 500;
/** A handler that waits for its signal must not outlast a test runner's time limit. */
const ABORT_AFTER_MS = 3_000;

/** The options that make a broker a member of a cluster. */
export type ClusterMember = Pick<
  NodeConfig,
  "clusterSecret" | "join" | "clampReplication" | "nodeId"
>;

interface Parts {
  readonly runtime: ServerRuntime;
  readonly files: BrokerFiles;
  readonly store: DefaultObjectStore;
  readonly faults: Faults;
  readonly time: TestTime;
  readonly config: NodeConfig;
}

/** A broker in this process; `createTestBroker` makes one. */
export class TestBroker implements AsyncDisposable {
  /** `ws://127.0.0.1:PORT`; the same for as long as this object lives. */
  readonly url: string;
  /** The port of both protocols. */
  readonly port: number;
  /**
   * `127.0.0.1:PORT`: for clients that speak Kafka's protocol. Topics come into being when such a
   * client asks for them.
   */
  readonly kafka: string;
  readonly #parts: Parts;
  readonly #clients = new Set<Millrace>();
  #life: BrokerLife;
  #own: Millrace | undefined;
  /** Starts, stops and kills happen one after the other. */
  readonly #mutex = new Mutex();
  #closing: Promise<void> | undefined;

  private constructor(parts: Parts, life: BrokerLife) {
    this.#life = life;
    this.url = life.node.url;
    this.port = life.node.port;
    this.kafka = `127.0.0.1:${this.port}`;
    this.#parts = { ...parts, config: { ...parts.config, port: life.node.port } };
  }

  /** See `createTestBroker`. A broker of a cluster gets `member`, and the cluster's `time`. */
  static async start(
    options: TestBrokerOptions<ConfigValue>,
    member: ClusterMember = {},
    time: TestTime = new TestTime(options.startAt),
  ): Promise<TestBroker> {
    const runtime = createNodeRuntime({ logger: options.logger ?? silentLogger });
    const files =
      options.dataDirectory === "temporary"
        ? await temporaryFiles(runtime)
        : memoryFiles({ ...runtime, clock: time.clockOver(runtime.clock) });
    const store = await defaultObjectStore(options);
    try {
      const config = { ...nodeConfig({ ...options, config: store.config }, files.path), ...member };
      const parts = { runtime, files, store, faults: new Faults(options.faults), time, config };
      return new TestBroker(parts, await BrokerLife.begin(parts));
    } catch (error) {
      await Promise.all([files.remove(), store.remove()]);
      throw error;
    }
  }

  /** False between `kill()` and `restart()`, after a failed sync, and after `close()`. */
  get isRunning(): boolean {
    return this.#life.isServing;
  }

  /** As `partitions describe` and `leaderId` name it. */
  get nodeId(): number {
    return this.#life.node.nodeId;
  }

  /** The directory of the log; `/data` when files are in memory. */
  get dataDirectory(): string {
    return this.#parts.files.path;
  }

  /**
   * Resolves when the broker of this moment stopped by itself (its disk failed), after it did.
   * Never rejects.
   */
  get failed(): Promise<Error> {
    return this.#life.node.failed;
  }

  /**
   * A client of this broker, closed with it.
   * @throws MillraceError `CLOSED`
   */
  client(options: TestClientOptions = {}): Millrace {
    this.#checkOpen();
    const client = this.#parts.time.client({ ...options, bootstrap: this.url });
    this.#clients.add(client);
    return client;
  }

  /**
   * Creates a topic.
   * @throws MillraceError `TOPIC_ALREADY_EXISTS`, `INVALID_TOPIC_EXCEPTION`, `INVALID_CONFIG`, ...
   */
  async createTopic(name: string, settings: TopicSettings = {}): Promise<void> {
    await this.#admission().admin().createTopic(name, settings);
  }

  /** The decoded records of a typed topic. @throws MillraceError `INVALID_RECORD` */
  records<KeyIn, Key, ValueIn, Value>(
    topic: Topic<KeyIn, Key, ValueIn, Value>,
  ): Promise<TypedRecord<Key, Value>[]>;
  /**
   * All records of a topic as it is now: by partition, then by offset.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, `INVALID_ARGUMENT` (the broker is down or
   *   refuses)
   */
  records(topic: string): Promise<ConsumerRecord[]>;
  async records(topic: string | Topic<unknown, unknown, unknown, unknown>): Promise<unknown[]> {
    const client = this.#admission();
    return await (typeof topic === "object"
      ? readTypedTopic(client, topic)
      : readTopic(client, topic));
  }

  /**
   * Resolves when the queue has no waiting, running or retrying job. It skips each backoff, so a
   * failing job uses all its attempts. It suspends a rate limit that is too slow for its timeout.
   * Delayed jobs stay, and the time does not move. It skips three postponements of each job, and then
   * waits for one that ends within `timeoutMs`. A job with a longer one stays, like a delayed job.
   * @throws MillraceError `REQUEST_TIMED_OUT`
   */
  async drain<In, Out>(
    definition: QueueDefinition<In, Out>,
    options: DrainOptions = {},
  ): Promise<void> {
    await drainQueue(this.#admission(), definition, options);
  }

  /**
   * Returns the data of all jobs that have reached the queue, finished ones included.
   * @throws MillraceError as `records`; `INVALID_RECORD`
   */
  async jobs<In, Out>(definition: QueueDefinition<In, Out>): Promise<Out[]> {
    const client = this.#admission();
    // `ready()` would also set the limit, which the test may have changed.
    await client.queue(definition).counts();
    const topic = client.topic(definition.name, { value: definition.data });
    return (await readTypedTopic(client, topic)).map(({ value }) => value);
  }

  /**
   * Moves the time of delays, schedules, backoff, locks and retention forward, for the broker and
   * the clients of `client()`. Sessions keep real time. Resolves when the broker is idle again.
   * @throws MillraceError `INVALID_ARGUMENT`, `CLOSED`
   */
  async advance(ms: Duration): Promise<void> {
    this.#checkOpen();
    await this.#parts.time.advance(ms);
  }

  /** Cuts every connection without a word; clients come back by themselves. */
  dropConnections(): void {
    this.#life.network.dropConnections();
  }

  /** From now on every message to the broker arrives `ms` later, in order. 0 ends that. */
  delay({ ms }: { readonly ms: number }): void {
    if (!(ms >= 0)) {
      throw new MillraceError("INVALID_ARGUMENT", `delay: expected ms >= 0, not ${ms}`);
    }
    this.#parts.faults.delayMs = ms;
  }

  /** From now on new connections are cut as soon as they are made. Those that are open stay. */
  refuse(): void {
    this.#parts.faults.refuse = true;
  }

  /**
   * The next sync fails. To a broker that is final: it acknowledges nothing that waits for the
   * sync, and stops. `failed` reports it; `restart()` brings it back, and forgets a sync that did
   * not come to fail.
   */
  failNextSync(): void {
    this.#parts.faults.failNextSync();
  }

  /**
   * From now on nothing can be written: producers get `STORAGE_FULL` and retry, consumers read on.
   */
  fullDisk(): void {
    this.#parts.faults.fullDisk = true;
  }

  /**
   * As after SIGSTOP: it answers nothing and no timer of its fires, until `heal()`; then all of it
   * comes at once.
   */
  freeze(): void {
    this.#parts.faults.isFrozen = true;
  }

  /**
   * Nothing reaches the broker and nothing leaves it, until `heal()`. It runs on meanwhile, and
   * connections stay open.
   */
  cutOff(): void {
    this.#parts.faults.isCutOff = true;
  }

  /**
   * Ends `delay`, `refuse`, `fullDisk`, `freeze` and `cutOff`, and forgets a sync that was to fail.
   */
  heal(): void {
    this.#parts.faults.heal();
  }

  /**
   * Like `kill -9`: what was written stays, nothing more is answered. `restart()` brings it back.
   */
  kill(): Promise<void> {
    return this.#mutex.run(async () => {
      if (this.isRunning) {
        await this.#life.kill();
      }
    });
  }

  /**
   * Stops the broker, unless it is down, and starts it again over the same files, at the same
   * address.
   * @throws MillraceError `CLOSED`, `INVALID_ARGUMENT`; and what a start throws
   */
  restart(options: RestartOptions = {}): Promise<void> {
    this.#checkOpen();
    return this.#mutex.run(async () => {
      if (options.loseUnsynced === true) {
        await this.#losePower();
      } else if (this.isRunning) {
        await (options.wipe === true ? this.#life.kill() : this.#life.stop());
      }
      if (options.wipe === true) {
        await this.#parts.files.wipe();
      }
      this.#parts.faults.forgetSyncFailure();
      this.#life = await BrokerLife.begin(this.#parts);
    });
  }

  /** Heals, closes its clients, stops, and removes the files. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#mutex.run(() => this.#close());
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.heal();
    try {
      await this.#closeClients();
    } finally {
      if (this.isRunning) {
        await this.#life.stop();
      }
      await Promise.all([this.#parts.files.remove(), this.#parts.store.remove()]);
    }
  }

  /**
   * Producers send what they hold first. Records for a stopped broker cannot be delivered, though.
   */
  async #closeClients(): Promise<void> {
    const closing = Promise.allSettled(
      [...this.#clients].map((client) => client.close({ abortAfterMs: ABORT_AFTER_MS })),
    );
    const { clock } = this.#parts.runtime;
    if (this.isRunning) {
      await closing;
    } else {
      await Promise.race([closing, clock.sleep(ORPHANS_GRACE_MS)]);
    }
  }

  async #losePower(): Promise<void> {
    const { files } = this.#parts;
    if (this.isRunning) {
      await this.#life.kill();
    }
    files.losePower();
  }

  /**
   * The broker's own client. Faults are true for it as well, so it reports that instead of waiting
   * for ever.
   */
  #admission(): Millrace {
    this.#checkOpen();
    const problem = this.#problem();
    if (problem !== undefined) {
      throw new MillraceError("INVALID_ARGUMENT", `the test broker ${problem} first`);
    }
    this.#own ??= this.client();
    return this.#own;
  }

  #problem(): string | undefined {
    const { networkGate, refuse } = this.#parts.faults;
    if (!this.isRunning) {
      return "is down: restart() it";
    }
    if (refuse) {
      return "refuses connections: heal() it";
    }
    return networkGate.isOpen ? undefined : "cannot be reached: heal() it";
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) {
      throw new MillraceError("CLOSED", "the test broker is closed");
    }
  }
}

/**
 * Starts a real broker in this process, on a free loopback port, with its files in memory.
 * `await using broker = await createTestBroker({ topics: ["orders"] })`
 * @throws MillraceError `INVALID_CONFIG`, `INVALID_TOPIC_EXCEPTION`; ListenError (the port is
 *   taken)
 */
export function createTestBroker(
  options: TestBrokerOptions<ConfigValue> = {},
): Promise<TestBroker> {
  return TestBroker.start(options);
}
