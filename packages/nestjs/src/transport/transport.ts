import { type CustomTransportStrategy, Server } from "@nestjs/microservices";
import type { ConsumerRecord, Duration, Millrace, RunOptions } from "millrace";
import { isObservable, lastValueFrom } from "rxjs";
import { type ClientOptions, createClient } from "../create-client.js";
import { assertGroup, type GroupHandlerOptions } from "../decorators.js";
import { MillraceHealth } from "../millrace-health.js";
import { RunningHandler } from "../running-handler.js";
import { MillraceContext } from "./context.js";
import { payloadOf } from "./payloads.js";

/** The options of the client, of its consumer, and of the consumer's `run()`. */
export interface MillraceTransportOptions {
  readonly client?: ClientOptions;
  readonly consumer: Omit<GroupHandlerOptions, "topics">;
  readonly run?: RunOptions<Duration>;
}

const OPTION_NAMES: readonly string[] = ["client", "consumer", "run"];

/** Serves `@EventPattern(topic)` handlers from one consumer group. */
export class MillraceTransport extends Server implements CustomTransportStrategy {
  /** The health indicator of the transport's client and consumer. */
  readonly health: MillraceHealth;
  readonly #options: MillraceTransportOptions;
  readonly #client: Millrace;
  readonly #running: RunningHandler[] = [];

  constructor(options: MillraceTransportOptions) {
    super();
    assertGroup(options?.consumer, "the transport's consumer");
    const unknown = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
    if (unknown !== undefined) {
      throw new TypeError(
        `${unknown}: unknown option of the transport; there are ${OPTION_NAMES.join(", ")}`,
      );
    }
    this.#options = options;
    this.#client = createClient(options.client ?? {});
    this.health = new MillraceHealth(this.#client, this.#running);
  }

  listen(callback: (error?: unknown) => void): void {
    this.#start().then(() => callback(), callback);
  }

  /** Waits for the running handlers, and leaves the group. */
  close(): Promise<void> {
    return this.#client.close();
  }

  /** Returns the `Millrace` client. */
  unwrap<T = Millrace>(): T {
    return this.#client as T;
  }

  on(): never {
    throw new Error("the Millrace transport has no events: use its health.check()");
  }

  async #start(): Promise<void> {
    const handlers = this.getHandlers();
    for (const [pattern, { isEventHandler }] of handlers) {
      if (isEventHandler !== true) {
        throw new Error(
          `the Millrace transport carries no replies: handle ${pattern} with @EventPattern`,
        );
      }
      if (/[*?]/.test(pattern)) {
        throw new Error(
          `@EventPattern takes the name of a topic: handle ${pattern} with @GroupHandler`,
        );
      }
    }
    const consumer = this.#client.consumer({
      ...this.#options.consumer,
      topics: [...handlers.keys()],
    });
    const running = consumer.run((record) => this.#handle(record), this.#options.run);
    this.#running.push(new RunningHandler("the transport", { consumer, running }));
    await Promise.race([consumer.ready(), running]);
  }

  /** NestJS passes a handler's failure on as an observable, so the record is done only at its end. */
  async #handle(record: ConsumerRecord): Promise<void> {
    const handler = this.getHandlers().get(record.topic);
    if (handler === undefined) {
      throw new Error(`no @EventPattern handles topic ${record.topic}`);
    }
    try {
      const result = await handler(payloadOf(record), new MillraceContext([record]));
      if (isObservable(result)) {
        await lastValueFrom(result, { defaultValue: undefined });
      }
    } catch (cause) {
      throw cause instanceof Error
        ? cause
        : new Error(Object(cause).message ?? JSON.stringify(cause), { cause });
    }
  }
}
