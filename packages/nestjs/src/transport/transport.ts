import {
  type CustomTransportStrategy,
  type Deserializer,
  type MessageHandler,
  Server,
  Transport,
} from "@nestjs/microservices";
import type {
  Consumer,
  ConsumerRecord,
  Millrace,
  ReaderCloseOptions,
  RecordContext,
  RunOptions,
} from "millrace";
import { withClientDefaults } from "millrace/internal";
import { isObservable, lastValueFrom } from "rxjs";
import { type ClientOptions, createClient, logger } from "../create-client.js";
import { assertGroup, type GroupHandlerOptions } from "../decorators.js";
import {
  type Application,
  applicationOf,
  checkedStart,
  type HandlerStart,
  idleStrategies,
  lifetimeOfApp,
  type Member,
} from "../lifetime.js";
import { MillraceHealth } from "../millrace-health.js";
import { closeOptionsOf, RunningHandler, type ShutdownOptions } from "../running-handler.js";
import { MillraceContext, type ParsedMessage } from "./context.js";
import { errorOf, retriesEndlessly, retryOf } from "./failures.js";
import { ExactParser, messageOf } from "./payloads.js";
import { assertServable, keyOf, routesOf } from "./routes.js";
import { type EventHandler, furtherHandlers, namedTags } from "./tagged-handlers.js";

/** The options of the client, of its consumer, and of the consumer's `run()`. */
export interface MillraceTransportOptions extends ShutdownOptions {
  readonly client?: ClientOptions;
  readonly consumer: Omit<GroupHandlerOptions, "topics">;
  /** Without `retry` and `deadLetter`, a failing record is retried until it succeeds. */
  readonly run?: RunOptions;
  /** Turns a message into `{ pattern, data }`, as in NestJS' Kafka transport. */
  readonly deserializer?: Deserializer;
  /** With `keepBinary`, a payload is a `Buffer`. */
  readonly parser?: { readonly keepBinary?: boolean };
  /**
   * The tags of `@EventPattern(topic, tag)` to serve, beside `Transport.KAFKA`. Default: none,
   * unless the transport would serve nothing. It then takes each symbol that no other server of the
   * application has, if the handler's topics exist.
   */
  readonly tags?: readonly (Transport | symbol)[];
  /** With `"beforeHooks"`, the handlers of a hybrid application do not wait for its start. */
  readonly startHandlers?: HandlerStart;
}

/** NestJS declares this hook's result as void, but its default hook returns the handler's promise. */
type StartHook = (...args: Parameters<Server["onProcessingStartHook"]>) => unknown;

const OPTION_NAMES: readonly string[] = [
  "client",
  "consumer",
  "run",
  "deserializer",
  "parser",
  "tags",
  "startHandlers",
  "abortAfterMs",
  "closeTimeoutMs",
];

/** Serves `@EventPattern(topic)` handlers from one consumer group, in place of `Transport.KAFKA`. */
export class MillraceTransport extends Server implements CustomTransportStrategy {
  override transportId: Transport | symbol = Transport.KAFKA;
  /** The run logs a failure, so NestJS need not. */
  override readonly propagatesEventHandlerErrors: boolean = true;
  /** The health indicator of the transport's client and consumer. */
  readonly health: MillraceHealth;
  readonly #options: MillraceTransportOptions;
  readonly #client: Millrace;
  readonly #closeOptions: ReaderCloseOptions;
  readonly #parser: ExactParser;
  readonly #running: RunningHandler[] = [];
  readonly #expressions = new Map<string, RegExp>();
  #routes: ReadonlyMap<string, string> = new Map();
  #consumer: Consumer | undefined;
  /** Defined while NestJS passes all handlers a second time: the only ones to take then. */
  #wanted: readonly EventHandler[] | undefined;
  #hasFurtherHandlers = false;
  #isRunning = false;
  #left: Promise<void> = Promise.resolve();

  constructor(options: MillraceTransportOptions) {
    super();
    assertGroup(options?.consumer, "the transport's consumer");
    const unknown = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
    if (unknown !== undefined) {
      throw new TypeError(
        `${unknown}: unknown option of the transport; there are ${OPTION_NAMES.join(", ")}`,
      );
    }
    if ("topics" in options.consumer) {
      throw new TypeError(
        "consumer.topics: the transport reads the topics of @EventPattern; leave it out",
      );
    }
    const { deserializer, parser = {} } = options;
    if (deserializer !== undefined && typeof deserializer?.deserialize !== "function") {
      throw new TypeError("deserializer: expected an object with a method deserialize");
    }
    if (Object.keys(parser).some((name) => name !== "keepBinary")) {
      throw new TypeError(
        "parser: its only option is keepBinary; the topic limits a record's size",
      );
    }
    checkedStart(options.startHandlers);
    this.#closeOptions = closeOptionsOf(options);
    if (options.tags !== undefined) {
      if (!Array.isArray(options.tags)) {
        throw new TypeError("tags: expected a list of symbols");
      }
      namedTags.set(this, options.tags);
    }
    idleStrategies.add(this);
    this.#options = options;
    this.#parser = new ExactParser({ ...parser, maxMessageSize: Number.POSITIVE_INFINITY });
    this.#client = createClient(options.client ?? {});
    this.health = new MillraceHealth(this.#client, this.#running);
  }

  override addHandler(
    pattern: unknown,
    handler: MessageHandler,
    isEventHandler?: boolean,
    extras?: Record<string, unknown>,
  ): void {
    if (this.#wanted?.some((wanted) => wanted.extras === extras) === false) {
      return;
    }
    if (pattern instanceof RegExp) {
      this.#expressions.set(keyOf(pattern), pattern);
    }
    const key = pattern instanceof RegExp ? keyOf(pattern) : pattern;
    super.addHandler(key, handler, isEventHandler, extras);
  }

  /** Joins the group. The handlers get records once the application has started. */
  listen(callback: (error?: unknown) => void): void {
    idleStrategies.delete(this);
    this.#listen().then(() => callback(), callback);
  }

  /** Waits for the running handlers, and leaves the group. */
  async close(): Promise<void> {
    await this.#client.close(this.#closeOptions);
    this._status$.next("disconnected");
  }

  /** Returns the `Millrace` client. */
  unwrap<T = Millrace>(): T {
    return this.#client as T;
  }

  on(): never {
    throw new Error("the Millrace transport has no events: use its status, or health.check()");
  }

  async #listen(): Promise<void> {
    const { run, startHandlers } = this.#options;
    const app = applicationOf(this);
    // A start that is repeated after a failure must not add the handlers twice.
    if (app !== undefined && !this.#hasFurtherHandlers) {
      this.#addHandlers(app, await furtherHandlers(app, this, this.#client));
    }
    const handlers = this.getHandlers();
    assertServable(handlers);
    const keys = [...handlers.keys()];
    this.#routes = await routesOf(this.#client, keys, this.#expressions, run?.deadLetter);
    if (this.#routes.size === 0) {
      logger.warn("the transport reads nothing: no @EventPattern handler has a topic for it");
      this._status$.next("connected");
      return;
    }
    const member: Member = {
      start: () => (this.#isRunning ? undefined : this.#run()),
      stop: () => this.#leave(),
    };
    try {
      // The start fails here for a missing topic or permission.
      await this.#joined().ready();
      if (app !== undefined) {
        lifetimeOfApp(app).waiters.add(() => startHandlers === undefined && !this.#isRunning);
        await lifetimeOfApp(app).join(member);
      }
      if (app === undefined || startHandlers === "beforeHooks") {
        await member.start();
      }
    } catch (error) {
      await this.#leave();
      throw error;
    }
    this._status$.next("connected");
  }

  /** Has NestJS pass these handlers, with their pipes and guards, by taking each one's tag in turn. */
  #addHandlers(app: Application, handlers: readonly EventHandler[]): void {
    const { transportId } = this;
    try {
      for (const tag of new Set(handlers.flatMap((handler) => handler.tag ?? []))) {
        this.transportId = tag;
        this.#wanted = handlers.filter((handler) => handler.tag === tag);
        app.registerListeners?.();
      }
      this.#hasFurtherHandlers = true;
    } finally {
      this.transportId = transportId;
      this.#wanted = undefined;
    }
  }

  #joined(): Consumer {
    if (this.#consumer === undefined) {
      const topics = [...this.#routes.keys()];
      this.#consumer = this.#client.consumer({ ...this.#options.consumer, topics });
      this.#consumer.on("stalled", () => this._status$.next("disconnected"));
      this.#consumer.on("recovered", () => this._status$.next("connected"));
    }
    return this.#consumer;
  }

  #leave(): Promise<void> {
    this.#isRunning = false;
    if (this.#consumer !== undefined) {
      this.#left = this.#consumer.close(withClientDefaults(this.#closeOptions));
      this.#consumer = undefined;
    }
    return this.#left;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    const consumer = this.#joined();
    const { run = {} } = this.#options;
    const running = consumer.run(
      async (record, attempt) => {
        await this.#handle(record, attempt);
        handler.recover(record);
      },
      { ...run, retry: retryOf(run) },
    );
    const handler = new RunningHandler("the transport", { consumer, running });
    this.#running[0] = handler;
    if (retriesEndlessly(run)) {
      consumer.on("failed", (failure) => handler.stick(failure));
    }
    running.then(
      () => this._status$.next("stopped"),
      () => this._status$.next("crashed"),
    );
    await Promise.race([running, consumer.ready()]);
  }

  async #handle(record: ConsumerRecord, attempt: RecordContext): Promise<void> {
    const message = this.#parser.parse<ParsedMessage>(messageOf(record));
    const { deserializer } = this.#options;
    const { data, pattern } =
      deserializer === undefined
        ? { pattern: record.topic, data: message.value }
        : await deserializer.deserialize(message, { channel: record.topic });
    const key = this.normalizePattern(pattern);
    const handler = this.getHandlers().get(this.#routes.get(key) ?? key);
    if (handler === undefined) {
      throw new Error(`no @EventPattern handles ${key}`);
    }
    const context = new MillraceContext([record, message], attempt);
    let work: Promise<void> | undefined;
    const start = (): Promise<void> => {
      work = this.#call(handler, data, context);
      return work;
    };
    // The first releases of NestJS 11 have no hooks.
    const hook: StartHook = this.onProcessingStartHook ?? start;
    await hook(this.transportId, context, start);
    // A hook need not wait for the handler, but the commit must.
    await work;
  }

  /** NestJS passes a handler's failure on as an observable, so the record is done only at its end. */
  async #call(handler: MessageHandler, data: unknown, context: MillraceContext): Promise<void> {
    try {
      const result = await handler(data, context);
      if (isObservable(result)) {
        await lastValueFrom(result, { defaultValue: undefined });
      }
    } catch (cause) {
      throw errorOf(cause, context);
    } finally {
      this.onProcessingEndHook?.(this.transportId, context);
    }
  }
}
