// The client both entries share: one set of connections, and the producers, consumers and admins
// that stand on it. The entries add the platform's runtime.

import { Admin, type AdminOptions } from "@millrace/client-admin";
import {
  Consumer,
  type ConsumerOptions,
  type ConsumerSurroundings,
  type DeadLetterProducer,
  type DeadLetterTopic,
  QueueConsumer,
  type QueueConsumerOptions,
  type ReaderCloseOptions,
  type RecordPlace,
  readDeadLetters,
  recordTimes,
} from "@millrace/client-consumer";
import {
  ClusterClient,
  type ClusterClientOptions,
  checkNames,
  clusterClientHabits,
  clusterClientOptions,
  copyOptions,
  type OptionTable,
  objectOf,
  optional,
  type Rule,
  readArgument,
  readOptions,
  rule,
  textOf,
  warnerOf,
} from "@millrace/client-core";
import {
  type KeyedTransaction,
  LateTransactions,
  Producer,
  type ProducerOptions,
  type TransactionOptions,
} from "@millrace/client-producer";
import { SchemaRegistry } from "@millrace/client-schemas";
import { MillraceError, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime, Logger } from "@millrace/runtime";
import { createOutlet } from "./dead-letter-outlet.js";
import { ClientKeys } from "./keys/client-keys.js";
import { plainCodec } from "./keys/key-codec.js";
import { KeyLog } from "./keys/key-log.js";
import { typedCodec, warnOfFieldOrder } from "./keys/typed-key-codec.js";
import { type ConsoleLike, type LineLogger, loggerOf, loggerRule } from "./logger-option.js";
import { PendingWork } from "./pending-work.js";
import { Queue } from "./queue/queue.js";
import { type QueueDefinition, queueDefinition } from "./queue/queue-definition.js";
import { QueueParts } from "./queue/queue-parts.js";
import type { StepsClient } from "./queue/steps/queue-runs.js";
import { createSendTracer, type SendTracer, TracedProducer } from "./send-tracer.js";
import { Shutdown } from "./shutdown.js";
import { Table, type TableOptions } from "./table/table.js";
import { type TracedClient, type Tracing, tracedClient, tracingRule } from "./tracing.js";
import { resolveTopic, Topic, type TopicKey, type TopicTypes } from "./typed/topic.js";
import type { TypedConsumer, TypedConsumerOptions } from "./typed/typed-consumer.js";
import { isQueue, type TypedQueueConsumer, type TypedQueueOptions } from "./typed/typed-queue.js";
import type { TypedRecord } from "./typed/typed-record.js";

/** Options of a client. */
export interface MillraceOptions extends Omit<ClusterClientOptions, "runtime"> {
  /**
   * The logger: pino's; or `console` or NestJS', which receive level info and above. Default: standard
   * error, or the browser's console. A healthy client logs nothing.
   */
  readonly logger?: Logger | ConsoleLike | LineLogger | undefined;
  /**
   * Replaces the platform altogether: clock, network, randomness, compression. Default: the
   * platform's own.
   */
  readonly runtime?: ClientRuntime | undefined;
  /**
   * TLS settings for `wss://` addresses. Default: Node's certificate authorities. A function is
   * called for each new connection, so it can return a renewed certificate. Browsers refuse this option.
   */
  readonly tls?: TlsOptions | (() => TlsOptions | Promise<TlsOptions>) | undefined;
  /**
   * `openTelemetry()` of `millrace/opentelemetry`: spans for what is sent and processed. Default:
   * none.
   */
  readonly tracing?: Tracing | undefined;
}

/** The trusted certificate authority (CA), and the client's own certificate. */
export interface TlsOptions {
  /** One or more CA certificates in PEM: `readFileSync("ca.pem", "utf8")`. */
  readonly ca?: string | undefined;
  /** The hexadecimal SHA-256 fingerprint of the broker's certificate or of its CA. */
  readonly fingerprint?: string | undefined;
  /** The client certificate in PEM, for mutual TLS. It replaces `auth`. */
  readonly cert?: string | undefined;
  /** The private key of `cert`, in PEM. */
  readonly key?: string | undefined;
}

const pem = rule<string>(
  'certificates in PEM, such as readFileSync("ca.pem", "utf8")',
  (value) => typeof value === "string" && value.includes("-----BEGIN CERTIFICATE-----"),
);
const privateKey = rule<string>(
  'a private key in PEM, such as readFileSync("client.key", "utf8")',
  (value) => typeof value === "string" && value.includes("PRIVATE KEY-----"),
);
const tlsOptions = {
  ca: optional(pem),
  fingerprint: optional(textOf("a SHA-256 fingerprint")),
  cert: optional(pem),
  key: optional(privateKey),
} satisfies OptionTable<TlsOptions>;

const fixedTls: Rule<TlsOptions> = (given, name, warn) => {
  const tls = objectOf<TlsOptions>(tlsOptions)(given, name, warn);
  if ((tls.cert === undefined) !== (tls.key === undefined)) {
    const message = "tls: a certificate of the client's own takes both, cert and key";
    throw new MillraceError("INVALID_CONFIG_VALUE", message);
  }
  return tls;
};

const tlsRule: Rule<NonNullable<MillraceOptions["tls"]>> = (given, name, warn) =>
  typeof given === "function"
    ? async () => fixedTls(await given(), name, warn)
    : fixedTls(given, name, warn);

const millraceOptions = {
  ...clusterClientOptions,
  logger: optional(loggerRule),
  runtime: optional(clusterClientOptions.runtime),
  tls: optional(tlsRule),
  tracing: optional(tracingRule),
} satisfies OptionTable<MillraceOptions>;

/**
 * Returns whether the options leave the address to the environment. An unknown option may be a
 * misnamed address, which must not lead to another broker.
 */
export const omitsBootstrap = (options: unknown): options is object =>
  Object.prototype.toString.call(options) === "[object Object]" &&
  !("bootstrap" in Object(options)) &&
  Object.keys(Object(options)).every((name) => name in millraceOptions);

/** Keys of a topic whose types say nothing of them. */
type AnyKey = Uint8Array | null;

export type RuntimeFactory = (options: Pick<MillraceOptions, "tls">) => ClientRuntime;

function runtimeWith(create: RuntimeFactory, tls: MillraceOptions["tls"]): ClientRuntime {
  try {
    return create({ tls });
  } catch (error) {
    throw new MillraceError("INVALID_CONFIG_VALUE", `tls: ${reasonOf(error)}`, { cause: error });
  }
}

const ONE_ARGUMENT =
  "new Millrace takes one argument, and the others are ignored; write new Millrace({ bootstrap: url, ...options })";

export abstract class Client implements AsyncDisposable {
  /** The cluster's schema registry. */
  readonly schemas: SchemaRegistry;
  readonly #cluster: ClusterClient;
  readonly #lookUps: PendingWork;
  readonly #shutdown: Shutdown;
  readonly #keys: ClientKeys;
  readonly #queues = new WeakMap<object, object>();
  /** By name, because a program may define the same queue in each of its requests. */
  readonly #queueParts = new Map<string, QueueParts>();
  readonly #tracing:
    | { readonly by: Tracing; readonly about: TracedClient; readonly aroundSend: SendTracer }
    | undefined;
  #transactions: LateTransactions | undefined;
  /** For the dead letters of all consumers. */
  #outlet: DeadLetterProducer | undefined;

  /** @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE` */
  constructor(
    options: string | readonly string[] | MillraceOptions,
    createRuntime: RuntimeFactory,
    ignored: readonly unknown[] = [],
  ) {
    // The log is known only once the options are read.
    const warnings = ignored.some((argument) => argument !== undefined) ? [ONE_ARGUMENT] : [];
    const {
      logger: given,
      runtime,
      tls,
      tracing,
      ...rest
    } = readOptions(
      isObject(options) ? options : { bootstrap: options },
      millraceOptions,
      clusterClientHabits,
      (message) => warnings.push(message),
    );
    if (runtime !== undefined && tls !== undefined) {
      throw new MillraceError(
        "INVALID_CONFIG_VALUE",
        "tls: a custom runtime opens its own connections: pass the option to createNodeRuntime({ tls })",
      );
    }
    const platform = runtime ?? runtimeWith(createRuntime, tls);
    const logger = given && loggerOf(given, platform.clock);
    this.#cluster = new ClusterClient({
      ...rest,
      // The cluster client must see whether the user has set it.
      requestTimeoutMs: Object(options).requestTimeoutMs,
      runtime: logger === undefined ? platform : { ...platform, logger },
    });
    this.schemas = new SchemaRegistry(this.#cluster);
    this.#lookUps = new PendingWork(platform.clock);
    this.#shutdown = new Shutdown(this.#cluster, this.#lookUps);
    for (const warning of warnings) {
      warnerOf(this.#cluster.runtime.logger)(warning);
    }
    const about = tracedClient(rest.bootstrap, rest.clientId);
    this.#tracing = tracing && {
      by: tracing,
      about,
      aroundSend: createSendTracer(tracing, about, this.#cluster.runtime),
    };
    this.#keys = new ClientKeys({
      cluster: () => this.#shutdown.demandOpen(),
      shutdown: this.#shutdown,
      pending: this.#lookUps,
      aroundSend: this.#tracing?.aroundSend,
    });
  }

  /** @internal */
  static clusterOf(client: Client): ClusterClient {
    return client.#shutdown.demandOpen();
  }

  /** @internal Returns the function through which sends reach the client's `tracing`, if it has one. */
  static sendTracerOf(client: Client): SendTracer | undefined {
    return client.#tracing?.aroundSend;
  }

  /** The cluster's id; null until a broker has responded. */
  get clusterId(): string | null {
    return this.#cluster.clusterId;
  }

  /** True once `close` has been called. */
  get isClosed(): boolean {
    return this.#shutdown.hasBegun;
  }

  /**
   * Creates a producer. Reuse it, because each producer batches its own records.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED`
   * @example
   * ```ts
   * const producer = client.producer();
   * await producer.send({ topic: "orders", value: "paid" });
   * ```
   */
  producer(options: ProducerOptions = {}): Producer {
    return this.#createProducer(options as ProducerOptions, false);
  }

  /**
   * Stores the records that `callback` sends together or not at all, and resolves with the
   * callback's result. The client sends them after the callback returns, and sends nothing if it
   * throws. Transactions may run concurrently.
   * @throws what the callback throws
   * @throws MillraceError `TRANSACTION_ABORTABLE` if the transaction was rolled back and may be run
   *   again, or `CLOSED`. For any error, `isDefinite(error)` is true when the transaction was
   *   certainly rolled back.
   * @example
   * ```ts
   * await client.transaction((tx) => {
   *   tx.send({ topic: "debits", key: "account-1", value: "10" });
   *   tx.send({ topic: "credits", key: "account-2", value: "10" });
   * });
   * ```
   */
  async transaction<T>(
    callback: (transaction: KeyedTransaction) => T | Promise<T>,
    options?: TransactionOptions,
  ): Promise<T> {
    const client = this.#shutdown.demandOpen();
    this.#transactions ??= this.#shutdown.others.add(
      new LateTransactions(client, this.#tracing?.aroundSend),
    );
    const tracked: typeof callback = (scope) =>
      this.#shutdown.callbacks.call(() => callback(scope));
    // `run` refuses what is no function.
    return await this.#transactions.run(
      typeof callback === "function" ? tracked : callback,
      options,
    );
  }

  /** Creates a worker of a queue on a typed topic, as the topic's `consumer` does. */
  consumer<KeyIn, KeyOut, ValueIn, ValueOut>(
    options: TypedQueueOptions & {
      readonly topics: Topic<KeyIn, KeyOut, ValueIn, ValueOut>;
    },
  ): TypedQueueConsumer<KeyOut, ValueOut>;
  /** Creates a consumer of a typed topic, as the topic's `consumer` does. */
  consumer<KeyIn, KeyOut, ValueIn, ValueOut>(
    options: TypedConsumerOptions & {
      readonly topics: Topic<KeyIn, KeyOut, ValueIn, ValueOut>;
    },
  ): TypedConsumer<KeyOut, ValueOut>;
  /**
   * Creates a worker of a queue. Any number of them share a partition.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED`
   */
  consumer(options: QueueConsumerOptions): QueueConsumer;
  /**
   * Creates a consumer. With `group`, it shares the topics' partitions with the group's other
   * members, and continues at the group's committed offsets. Without one, it reads all partitions.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED`
   * @example
   * ```ts
   * const consumer = client.consumer({ group: "billing", topics: "orders" });
   * await consumer.run((record) => console.log(record.text()));
   * ```
   */
  consumer(options: ConsumerOptions): Consumer;
  consumer(given: object): object {
    const options = copyOptions<ConsumerOptions>(given);
    const { topics, ...rest } = options;
    if (topics instanceof Topic) {
      return Topic.consumerOn(this, topics, rest as TypedConsumerOptions);
    }
    this.#outlet ??= createOutlet({
      admin: () => this.admin(),
      producer: (producerOptions) => this.#createProducer(producerOptions, true),
      aroundSend: this.#tracing?.aroundSend,
      cluster: this.#shutdown.demandOpen(),
    });
    const tracing = this.#tracing;
    const surroundings: ConsumerSurroundings = {
      outlet: this.#outlet,
      onSlowClose: (sinceMs) => this.#endHopelessWaits(options.group, sinceMs),
      aroundAttempt:
        tracing &&
        (({ record, ...attempt }, work) =>
          tracing.by.traceAttempt(record, work, { ...tracing.about, ...attempt })),
    };
    return this.#shutdown.openConsumer((client) => {
      const all = { ...options, ...surroundings, client };
      return isQueue(all) ? new QueueConsumer(all) : new Consumer(all);
    });
  }

  /**
   * Returns a typed view of a topic, which validates records on sending and reading:
   * `client.topic("orders", { key: text(), value: json<Order>() })`. A Standard Schema validator
   * can replace a codec. The call does not create the topic.
   */
  topic<ValueIn, ValueOut, KeyIn = string | AnyKey, KeyOut = AnyKey>(
    name: string,
    types: TopicTypes<KeyIn, KeyOut, ValueIn, ValueOut>,
  ): Topic<KeyIn, KeyOut, ValueIn, ValueOut> {
    return new Topic(this, name, types, this.#lookUps, this.#cluster.runtime);
  }

  /** Returns the log of one key of a typed topic, with typed values. */
  key<KeyIn, KeyOut, ValueIn, ValueOut, Given extends KeyIn>(
    topic: Topic<KeyIn, KeyOut, ValueIn, ValueOut>,
    key: NonNullable<Given>,
  ): KeyLog<ValueIn, TypedRecord<KeyOut, ValueOut>>;
  /**
   * Returns the log of one key, to read it, follow it, or append to it with an expected version. The
   * topic needs `key.index`. The call sends no request.
   * @throws MillraceError `INVALID_ARGUMENT`
   * @example
   * ```ts
   * const { records, version } = await client.key("accounts", "acct-17").read();
   * ```
   */
  key(topic: string, key: string | Uint8Array): KeyLog;
  key(topic: string | object, key: unknown): object {
    const codec =
      topic instanceof Topic ? typedCodec(Topic.partsOf(topic), key) : plainCodec(topic, key);
    if (topic instanceof Topic) {
      warnOfFieldOrder(Topic.codecsOf(topic).key, key, this.#keys.warn);
    }
    return new KeyLog<unknown, unknown>(this.#keys, codec);
  }

  /**
   * Returns the queue that `defineQueue` has described, to add jobs or to work on them. Each call
   * with that definition returns the same object.
   * @throws MillraceError `INVALID_ARGUMENT`, `CLOSED`
   * @example
   * ```ts
   * const emails = client.queue(defineQueue("emails"));
   * await emails.add({ to: "ada@example.com" });
   * ```
   */
  queue<In, Out, ResultIn = unknown, ResultOut = ResultIn>(
    definition: QueueDefinition<In, Out, ResultIn, ResultOut>,
  ): Queue<In, Out, ResultIn, ResultOut> {
    readArgument(definition, "definition", queueDefinition);
    const parts = this.#partsOfQueue(definition.name);
    const queue = this.#queues.get(definition) ?? new Queue(this, parts, definition);
    this.#queues.set(definition, queue);
    return queue as Queue<In, Out, ResultIn, ResultOut>;
  }

  /** Opens the table of a typed topic. Its keys are text, unless the topic has a `key` codec. */
  table<KeyIn, KeyOut, ValueIn, ValueOut>(
    topic: Topic<KeyIn, KeyOut, ValueIn, ValueOut>,
    options?: Pick<
      TableOptions<KeyIn, KeyOut, ValueIn, ValueOut>,
      "keys" | "onInvalid" | "onUnconfirmedEnd"
    >,
  ): Table<
    TopicKey<KeyIn, KeyOut, Exclude<KeyIn, null>, string>,
    TopicKey<KeyIn, KeyOut, Exclude<KeyOut, null>, string>,
    Exclude<ValueIn, null>,
    Exclude<ValueOut, null>
  >;
  /**
   * Opens a table: the latest value of each key of a topic, in memory and kept current. Await its
   * `ready()` before the first read. The call does not create the topic.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED`
   */
  table<ValueIn = unknown, ValueOut = ValueIn, KeyIn = string, KeyOut = KeyIn>(
    name: string,
    options?: TableOptions<KeyIn, KeyOut, ValueIn, ValueOut>,
  ): Table<KeyIn, KeyOut, ValueIn, ValueOut>;
  table(topic: string | { readonly name: string }, options: object = {}): object {
    const cluster = this.#shutdown.demandOpenForReaders();
    const { codecs, name } = resolveTopic(topic, options);
    const all = codecs === undefined ? options : { ...copyOptions(options), ...codecs };
    return this.#shutdown.tables.add(
      new Table<never, unknown, never, unknown>(
        this,
        { cluster, keys: this.#keys, lookUps: this.#lookUps, shutdown: this.#shutdown },
        name,
        all,
      ),
    );
  }

  /**
   * Reads a dead-letter topic. Its `open` letters can be replayed (`originalOf`) and marked as done
   * (`finish`).
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, `CLOSED`, ...
   */
  deadLetters(
    topic: string,
    options: { readonly signal?: AbortSignalLike | undefined } = {},
  ): Promise<DeadLetterTopic> {
    checkNames(options, ["signal"], warnerOf(this.#cluster.runtime.logger));
    return readDeadLetters(this.#shutdown.demandOpen(), topic, options.signal);
  }

  /**
   * Returns the timestamps of these records, or of their successors if they were deleted, keyed by
   * `topic-partition`. Each partition may be named once. The result omits records that have not
   * arrived when `signal` aborts.
   */
  recordTimes(
    places: readonly RecordPlace[],
    options: { readonly signal: AbortSignalLike },
  ): Promise<ReadonlyMap<string, number>> {
    checkNames(options, ["signal"], warnerOf(this.#cluster.runtime.logger));
    return recordTimes(this.#shutdown.demandOpen(), places, options.signal);
  }

  /**
   * Creates an admin client, which manages topics, groups, settings, users and brokers.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED`
   * @example
   * ```ts
   * await client.admin().createTopic("orders", { partitions: 3, ifNotExists: true });
   * ```
   */
  admin(options: AdminOptions = {}): Admin {
    return this.#shutdown.others.add(
      new Admin({ ...copyOptions(options), client: this.#shutdown.demandOpen() }),
    );
  }

  /**
   * Closes the consumers and waits for their running handlers, which may still use the client. Then
   * flushes and closes producers, admin clients and connections. After `timeoutMs` in all, handlers are
   * aborted, and unsent records and transactions fail with `CLOSED`. By default that is after 30,000,
   * and handlers then get 3,000 more to react. `abortAfterMs` aborts them earlier.
   * The body of a `for await` loop gets `loopTimeoutMs` (default 3,000) of that time.
   * A silent broker can add three seconds, for the last commits and for closing the connections.
   * A further call waits for the same shutdown, and its options can shorten it.
   * @example
   * ```ts
   * process.once("SIGTERM", () => void client.close());
   * ```
   */
  async close(options: ReaderCloseOptions = {}): Promise<void> {
    await this.#shutdown.run(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #stepsClient(cluster: ClusterClient): StepsClient {
    const tracing = this.#tracing?.by;
    return {
      cluster,
      key: (topic, key) => this.key(topic, key),
      transaction: (callback) => this.transaction(callback),
      wakeQueue: (queue) => this.queue(this.#partsOfQueue(queue).wakeDefinition),
      traceStep: tracing?.traceStep?.bind(tracing),
    };
  }

  #partsOfQueue(name: string): QueueParts {
    const cluster = this.#shutdown.demandOpen();
    const known = this.#queueParts.get(name);
    if (known !== undefined) {
      return known;
    }
    const parts = this.#shutdown.others.add(
      new QueueParts(name, {
        cluster,
        lookUps: this.#lookUps,
        admin: () => this.admin(),
        producer: (options) => this.producer(options),
        steps: () => this.#stepsClient(cluster),
      }),
    );
    this.#queueParts.set(name, parts);
    return parts;
  }

  #createProducer(options: ProducerOptions, isDeadLetter: boolean): Producer {
    const all = { ...copyOptions(options), client: this.#shutdown.demandOpen() };
    const tracing = this.#tracing;
    return this.#shutdown.others.add(
      tracing === undefined
        ? new Producer(all)
        : new TracedProducer(all, tracing.aroundSend, isDeadLetter),
    );
  }

  /**
   * A closing reader's handler may await a job whose worker has been closed too. A worker that closes
   * alone leaves the waits for its own queue to other processes.
   */
  #endHopelessWaits(closingGroup: string | undefined, closingSinceMs: number): void {
    for (const [name, parts] of this.#queueParts) {
      if (this.isClosed || name !== closingGroup) {
        void parts.endWaitsForClosedWorkers(closingSinceMs);
      }
    }
  }
}

/** Any other value is a bootstrap address, or is refused as one. */
function isObject(
  options: string | readonly string[] | MillraceOptions,
): options is MillraceOptions {
  return typeof options === "object" && options !== null && !Array.isArray(options);
}
