// A broker at which all readers look at the same keys. Each key begins with the value 1. The command line
// needs real sockets, so the time is real, and no check depends on it.

import { setTimeout as sleep } from "node:timers/promises";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { Kafka, logLevel, type Message, Partitioners } from "kafkajs";
import { INDEXED } from "../../keys/keyed-topics.js";
import type { Sdk } from "../table.js";
import { LAST, loggerFor, type Reader, readers, TOPIC } from "./readers.js";

/** Ends the wait for a reader that hangs, whose cells then fail by what it has seen. */
const HANG_MS = 30_000;

export interface Seen {
  readonly values: Record<string, (string | null)[]>;
  readonly notes: string[];
  hasEnded: boolean;
}

export class Scene {
  readonly seen = new Map<Reader, Seen>();
  readonly broker: TestBroker;
  readonly versions = new Map<string, string>();
  readonly #sdk: Sdk;
  readonly #keys: readonly string[];
  readonly #stop = new AbortController();
  readonly #closers: (() => Promise<unknown>)[] = [];

  private constructor(sdk: Sdk, broker: TestBroker, keys: readonly string[]) {
    this.#sdk = sdk;
    this.broker = broker;
    this.#keys = keys;
  }

  /** Returns a function that plays the scene once for each SDK. */
  static shared<Result>(keys: readonly string[], play: (scene: Scene) => Promise<Result>) {
    const results = new Map<Sdk, Promise<Result>>();
    const run = async (sdk: Sdk): Promise<Result> => {
      await using broker = await createTestBroker();
      const scene = new Scene(sdk, broker, keys);
      try {
        await scene.#prepare();
        return await play(scene);
      } finally {
        scene.#stop.abort();
        await Promise.allSettled(scene.#closers.map((close) => close()));
      }
    };
    return (sdk: Sdk): Promise<Result> => {
      const result = results.get(sdk) ?? run(sdk);
      results.set(sdk, result);
      return result;
    };
  }

  /** Kafka's client stores any header as it is. */
  async send(messages: Message[]): Promise<void> {
    await (await this.#producer({})).send({ topic: TOPIC, messages });
  }

  async openTransaction(message: Message) {
    const transaction = await (
      await this.#producer({ transactionalId: "scene", transactionTimeout: 300_000 })
    ).transaction();
    await transaction.send({ topic: TOPIC, messages: [message] });
    return transaction;
  }

  /** Starts the chosen readers. Resolves when they have ended, or follow each key. */
  read(isChosen: (reader: Reader) => unknown): Promise<void> {
    const chosen = Object.values(readers).filter(
      (reader) => isChosen(reader) && !this.seen.has(reader),
    );
    for (const reader of chosen) {
      this.#start(reader);
    }
    return this.#until(chosen, "1");
  }

  /** Runs the remaining readers, of which the version check writes, and lets the live ones catch up. */
  async finish(): Promise<Scene> {
    await this.read(({ view }) => view !== "change");
    await this.read(() => true);
    await this.send(this.#keys.map((key) => ({ key, value: LAST })));
    await this.#until([...this.seen.keys()], LAST);
    return this;
  }

  seenBy(reader: Reader): Seen {
    return this.seen.get(reader) as Seen;
  }

  valuesOf(reader: Reader, key: string): (string | null)[] {
    const { hasEnded, values } = this.seenBy(reader);
    const own = values[key] ?? [];
    const isComplete = reader.view === "live" ? own.includes(LAST) : hasEnded;
    return [...own.filter((value) => value !== LAST), ...(isComplete ? [] : ["unfinished"])];
  }

  async #prepare(): Promise<void> {
    const client = this.broker.client();
    await client.admin().createTopic(TOPIC, { partitions: 1, config: INDEXED });
    await client.admin().createTopic("output", { partitions: 1 });
    await client.producer().send({ topic: TOPIC, key: "a gap", value: "0" });
    for (const key of this.#keys) {
      const { version } = await client.key(TOPIC, key).append({ value: "1" }, { expect: "any" });
      this.versions.set(key, version);
    }
  }

  #start(reader: Reader): void {
    const seen: Seen = { values: {}, notes: [], hasEnded: false };
    const { signal } = this.#stop;
    const { url } = this.broker;
    const hear = (text: string): void => void seen.notes.push(text);
    const see = (key: string | null, value: unknown): void => {
      if (key !== null && !signal.aborted) {
        seen.values[key] = [...(seen.values[key] ?? []), value === null ? null : String(value)];
      }
    };
    const sdk = this.#sdk;
    const client = new sdk.Millrace({ bootstrap: url, logger: loggerFor(hear) });
    const ended = reader
      .read({ sdk, client, url, keys: this.#keys, versions: this.versions, signal, see, hear })
      .catch((error) => this.#keys.map((key) => see(key, error)))
      .then(() => {
        seen.hasEnded = !signal.aborted;
      });
    this.seen.set(reader, seen);
    this.#closers.push(() => client.close().then(() => ended));
  }

  async #until(chosen: readonly Reader[], value: string): Promise<void> {
    const isThere = (reader: Reader): boolean => {
      const { hasEnded, values } = this.seenBy(reader);
      return (
        hasEnded ||
        (reader.view === "live" && this.#keys.every((key) => values[key]?.includes(value)))
      );
    };
    for (let waitedMs = 0; waitedMs < HANG_MS && !chosen.every(isThere); waitedMs += 20) {
      await sleep(20);
    }
  }

  async #producer(options: object) {
    const kafka = new Kafka({
      brokers: [this.broker.kafka],
      logLevel: logLevel.NOTHING,
      connectionTimeout: HANG_MS,
    });
    const producer = kafka.producer({
      ...options,
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    this.#closers.push(() => producer.disconnect());
    return producer;
  }
}
