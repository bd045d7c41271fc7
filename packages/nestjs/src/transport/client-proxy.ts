import { setImmediate as nextTurn } from "node:timers/promises";
import { ClientProxy, type ReadPacket } from "@nestjs/microservices";
import type { Millrace, Producer } from "millrace";
import { type ClientOptions, createClient, logger } from "../create-client.js";
import { recordOf } from "./payloads.js";

/** Sends the events of `emit(topic, event)`. It is a `customClass` for `ClientsModule`. */
export class MillraceClientProxy extends ClientProxy {
  readonly #client: Millrace;
  readonly #producer: Producer;

  constructor(options: ClientOptions = {}) {
    super();
    this.#client = createClient(options);
    this.#producer = this.#client.producer();
  }

  /** The client connects on its first use. */
  connect(): Promise<void> {
    return Promise.resolve();
  }

  /** Sends the waiting events, and disconnects. */
  async close(): Promise<void> {
    // An `emit` of this turn has not dispatched its event yet.
    await nextTurn();
    await this.#client.close();
  }

  /** Returns the `Millrace` client. */
  unwrap<T = Millrace>(): T {
    return this.#client as T;
  }

  protected async dispatchEvent<T>({ data, pattern }: ReadPacket): Promise<T> {
    try {
      return (await this.#producer.send(recordOf(pattern, data))) as T;
    } catch (error) {
      // NestJS drops the error of an `emit` that has no subscriber.
      logger.error(`an event for ${pattern} was not sent: ${String(error)}`);
      throw error;
    }
  }

  protected publish(): never {
    throw new Error("the Millrace transport carries no replies: use emit() instead of send()");
  }
}
