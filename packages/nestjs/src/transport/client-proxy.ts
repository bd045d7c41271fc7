import { setImmediate as nextTurn } from "node:timers/promises";
import { ClientProxy, type ReadPacket, type Serializer } from "@nestjs/microservices";
import type { Millrace, Producer, ProducerRecord } from "millrace";
import { from, type Observable, throwError } from "rxjs";
import { type ClientOptions, checkedOptions, createClient, logger } from "../create-client.js";
import { type Message, recordOf, serialize } from "./payloads.js";

/** The options of the client, and the serializer of its events. */
export interface MillraceClientProxyOptions extends ClientOptions {
  /** Turns an event into a message, such as `{ key, value }`, as in NestJS' Kafka transport. */
  readonly serializer?: Serializer;
}

/** A dispatch hook of NestJS 12 may add `metadata`. */
type Packet<Data> = ReadPacket<Data> & { readonly metadata?: Message["headers"] };

const NO_REPLIES = "the Millrace transport carries no replies: use emit() instead of send()";

/** Sends the events of `emit(topic, event)`. It is a `customClass` for `ClientsModule`. */
export class MillraceClientProxy extends ClientProxy {
  readonly #client: Millrace;
  readonly #producer: Producer;
  /** The events that are being serialized. */
  readonly #pending = new Set<Promise<unknown>>();

  constructor(options: MillraceClientProxyOptions = {}) {
    super();
    const { serializer = { serialize }, ...rest } = checkedOptions(options);
    if (typeof serializer?.serialize !== "function") {
      throw new TypeError("serializer: expected an object with a method serialize");
    }
    this.serializer = serializer;
    this.#client = createClient(rest);
    this.#producer = this.#client.producer();
  }

  /** The client connects on its first use, and waits for a broker that is down. */
  connect(): Promise<void> {
    if (!this.#client.isClosed) {
      this._status$.next("connected");
    }
    return Promise.resolve();
  }

  /** Sends the waiting events, and disconnects. */
  async close(): Promise<void> {
    // An `emit` of this turn has not dispatched its event yet.
    await nextTurn();
    if (this.#pending.size > 0) {
      await Promise.allSettled(this.#pending);
      await nextTurn();
    }
    await this.#client.close();
    this._status$.next("disconnected");
  }

  /** Sends several events to one topic. Like `emit`, it needs no subscriber. */
  emitBatch<Result = unknown, Input = unknown>(
    pattern: unknown,
    data: { readonly messages: readonly Input[] },
  ): Observable<Result> {
    if (pattern === undefined || pattern === null || !Array.isArray(data?.messages)) {
      return throwError(() => new TypeError("emitBatch takes a topic and { messages: [...] }"));
    }
    // NestJS 11 has no dispatch hook.
    const packet = this.createPacket?.(pattern, data) ?? { pattern, data };
    const sent = this.connect().then(() =>
      this.#send<Result>(packet, packet.data.messages, (records) => this.#producer.send(records)),
    );
    // `#send` has logged the error.
    sent.catch(() => {});
    return from(sent);
  }

  /** @throws Error always, so that a service that needs replies fails at its start */
  subscribeToResponseOf(_pattern: unknown): never {
    throw new Error(NO_REPLIES);
  }

  /** Returns the `Millrace` client. */
  unwrap<T = Millrace>(): T {
    return this.#client as T;
  }

  protected dispatchEvent<T>(packet: ReadPacket): Promise<T> {
    return this.#send(packet, [packet.data], ([record]) =>
      this.#producer.send(record as ProducerRecord),
    );
  }

  protected publish(): never {
    throw new Error(NO_REPLIES);
  }

  async #send<T>(
    packet: Packet<unknown>,
    events: readonly unknown[],
    send: (records: ProducerRecord[]) => Promise<unknown>,
  ): Promise<T> {
    const pattern = this.normalizePattern(packet.pattern);
    const serializer: Serializer = this.serializer;
    try {
      const serialized = Promise.all(
        events.map((event) => serializer.serialize(event, { pattern })),
      );
      this.#pending.add(serialized);
      const messages = await serialized.finally(() => this.#pending.delete(serialized));
      return (await send(messages.map((each) => recordOf(pattern, each, packet.metadata)))) as T;
    } catch (error) {
      // NestJS drops the error of an `emit` that has no subscriber.
      logger.error(`an event for ${pattern} was not sent: ${String(error)}`);
      throw error;
    }
  }
}
