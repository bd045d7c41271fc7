// An application: its topology, and the process that runs it.

import { EventListeners, type Gap, isTopicGone, ownListener } from "@millrace/client-consumer";
import {
  AbortSource,
  abortSignal,
  onAbort,
  optional,
  readCloseOptions,
  readOptions,
  refusal,
  trueOrFalse,
} from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, Clock } from "@millrace/runtime";
import {
  type CloseOptions,
  type Millrace,
  type SerdeLike,
  type Topic,
  type TopicKey,
  text,
} from "millrace";
import { Client, resolveTopic } from "millrace/internal";
import { provision } from "../application/provision.js";
import { repartitionedTable } from "../operators/repartitioned-table.js";
import { topicTable } from "../operators/topic-table.js";
import { defaultKey, defaultValue, inputOf, sourceNode } from "../operators/topics.js";
import { readStreamsOptions, type StreamsConfig, type StreamsOptions } from "../streams-options.js";
import type { Counters } from "../task/task.js";
import { Warnings } from "../task/warnings.js";
import { Graph, outputOf, type StreamRecord, type Untyped } from "../topology/graph.js";
import { type TopicSerde, topicSerde } from "../topology/topic-serde.js";
import type { StreamsEvents } from "../worker/events.js";
import type { StreamsHealth } from "../worker/health.js";
import { persist } from "../worker/persist.js";
import { Worker } from "../worker/worker.js";
import { readTopic, syncFunction, typeOption } from "./arguments.js";
import { Stream, StreamTable } from "./stream.js";

/** The types of a topic's records, as serdes, validators, `avro()` or `protobuf()`. */
export interface SourceTypes<Key, Value> {
  /** Default: text. */
  readonly key?: SerdeLike<Untyped, Key> | undefined;
  /** Default: JSON. */
  readonly value?: SerdeLike<Untyped, Value> | undefined;
}

/** Options of `stream`. */
export interface SourceOptions<Key, Value> extends SourceTypes<Key, Value> {
  /**
   * Returns a record's event time in milliseconds since 1970. Default: its timestamp, which
   * moves the event time no further than the brokers' clock.
   */
  readonly timestamp?: ((record: StreamRecord<Key, Value>) => number) | undefined;
}

/** Options of `table`. */
export interface TableSourceOptions<Key, Value> extends SourceTypes<Key, Value> {
  /**
   * Moves each record to the murmur2 partition of its key, through the topic `APP.TOPIC.by-key`.
   * Use it for a topic with another partitioner, added partitions or another partition count.
   */
  readonly repartition?: boolean | undefined;
}

/** Options of `run`. */
export interface StreamsRunOptions {
  /** Ends the run after a last commit. */
  readonly signal?: AbortSignalLike | undefined;
}

const sourceTypes = { key: typeOption, value: typeOption };
const tableOptions = { ...sourceTypes, repartition: optional(trueOrFalse) };

const serdesOf = (types: SourceTypes<unknown, unknown>, otherKey: TopicSerde) => ({
  key: types.key ? topicSerde(types.key, "key") : otherKey,
  value: types.value ? topicSerde(types.value, "value") : defaultValue,
});

/**
 * A stream application. Describe it with `stream` and `table`, then call `run` in one or more
 * processes. Output, state and input positions are committed together.
 */
export class Streams implements AsyncDisposable {
  readonly #config: StreamsConfig;
  readonly #graph: Graph;
  readonly #counters: Counters = { processed: 0, late: 0, deadLetters: 0 };
  readonly #closed = new AbortSource();
  #events: EventListeners<StreamsEvents> | undefined;
  /** Resolves when the run has ended, however it did; undefined without a run. */
  #running: Promise<void> | undefined;
  #clock: Clock | undefined;
  #isPaused = false;
  #worker: Worker | undefined;
  #warnings: Warnings | undefined;
  #failure: { readonly message: string; readonly atMs: number } | undefined;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: StreamsOptions) {
    this.#config = readStreamsOptions(options);
    this.#graph = new Graph(this.#config.name);
  }

  /** @internal */
  static partsOf(app: Streams): { config: StreamsConfig; graph: Graph; counters: Counters } {
    const { deadLetter } = app.#config;
    if (app.#graph.inputs.some(({ topic }) => topic === deadLetter)) {
      throw refusal(`deadLetter: the application reads ${deadLetter}; choose another topic`);
    }
    app.#graph.freeze();
    return { config: app.#config, graph: app.#graph, counters: app.#counters };
  }

  /** Reads a typed topic as a stream. Its keys are text, unless the topic has a `key` codec. */
  stream<KeyIn, KeyOut, ValueIn, Value>(
    topic: Topic<KeyIn, KeyOut, ValueIn, Value>,
    options?: NoInfer<
      Pick<SourceOptions<TopicKey<KeyIn, KeyOut, KeyOut, string | null>, Value>, "timestamp">
    >,
  ): Stream<TopicKey<KeyIn, KeyOut, KeyOut, string | null>, Value>;
  /** Reads a topic as a stream, from its first record at the application's first start. */
  stream<Value = unknown, Key = string | null>(
    topic: string,
    options?: SourceOptions<Key, Value>,
  ): Stream<Key, Value>;
  stream(
    source: string | { readonly name: string },
    options: object = {},
  ): Stream<Untyped, Untyped> {
    const { codecs, name: topic } = resolveTopic(source, options);
    const table = { ...sourceTypes, timestamp: optional(syncFunction) };
    const { timestamp, ...types } = readOptions(options, table);
    const { key, value } = serdesOf(codecs ?? types, defaultKey);
    const input = inputOf({ topic: readTopic(topic), role: "stream", key, value, timestamp });
    const node = this.#graph.add(sourceNode(input));
    return new Stream({ graph: this.#graph, output: outputOf(node), key });
  }

  /** Reads a typed topic as a table. Its keys are text, unless the topic has a `key` codec. */
  table<KeyIn, KeyOut, ValueIn, Value>(
    topic: Topic<KeyIn, KeyOut, ValueIn, Value>,
    options?: Pick<TableSourceOptions<unknown, unknown>, "repartition">,
  ): StreamTable<
    TopicKey<KeyIn, KeyOut, Exclude<KeyOut, null>, string>,
    Exclude<Value, null>,
    Value | null
  >;
  /** Reads a topic as a table. A record without a value deletes its key. */
  table<Value = unknown, Key = string>(
    topic: string,
    options?: TableSourceOptions<Key, Value>,
  ): StreamTable<Key, Value, Value | null>;
  table(
    given: string | { readonly name: string },
    options: object = {},
  ): StreamTable<Untyped, Untyped> {
    const { codecs, name: topic } = resolveTopic(given, options);
    const graph = this.#graph;
    const { repartition, ...types } = readOptions(options, tableOptions);
    const { key, value } = serdesOf(codecs ?? types, text());
    let isStrict: boolean | undefined;
    const table = {
      topic: readTopic(topic),
      key,
      value,
      // `updates()` cannot pass over an invalid record, and dead letters must include it.
      isStrict: (): boolean => {
        isStrict ??= this.#config.deadLetter !== undefined || graph.hasChildren(source.node);
        return isStrict;
      },
    };
    const source = repartition
      ? repartitionedTable(table, graph.keyByTopic(`${topic}.by-key`))
      : { ...topicTable(table), feeders: [] };
    for (const node of [...source.feeders, source.node]) {
      graph.add(node);
    }
    return new StreamTable(source, new Stream({ graph, output: outputOf(source.node), key }));
  }

  /**
   * Processes this process's share of the partitions, until `signal` aborts, or the application or
   * its client closes. The run waits out broker outages.
   * @throws an operator's final error, without `deadLetter`; MillraceError `INVALID_CONFIG_VALUE`
   *   for a changed topology or partition count, `UNKNOWN_TOPIC_OR_PARTITION`, `BUFFER_FULL`, ...
   */
  async run(options: StreamsRunOptions = {}): Promise<void> {
    const { signal } = readOptions(options, { signal: optional(abortSignal) });
    const { client: sdk, name } = this.#config;
    if (sdk === undefined) {
      throw refusal(`client: ${name} needs one to run; pass it to new Streams()`);
    }
    if (this.#running !== undefined) {
      throw new MillraceError(
        "INVALID_ARGUMENT",
        `${name} is running already; await that run first`,
      );
    }
    if (this.#closed.signal.aborted) {
      return;
    }
    const stop = new AbortSource();
    const stopListening = [signal, this.#closed.signal].map((each) =>
      onAbort(each, () => stop.abort("the run ends")),
    );
    if (signal?.aborted === true) {
      stop.abort("the run ends");
    }
    const run = this.#run(sdk, stop.signal).finally(() => {
      this.#running = undefined;
      for (const unsubscribe of stopListening) {
        unsubscribe();
      }
    });
    this.#running = run.catch(() => undefined);
    await run;
  }

  /** Stops reading the inputs until `resume`. The process keeps its tasks, and commits its work. */
  pause(): void {
    this.#isPaused = true;
    this.#worker?.followPause();
  }

  /** Reads the inputs again. */
  resume(): void {
    this.#isPaused = false;
    this.#worker?.followPause();
  }

  /**
   * Subscribes to one of `StreamsEvents`. Returns the unsubscribe function. An application without a
   * client has no events.
   */
  on<Name extends keyof StreamsEvents>(
    name: Name,
    listener: (event: StreamsEvents[Name]) => void,
  ): () => void {
    const { client } = this.#config;
    if (client === undefined || client.isClosed || this.#closed.signal.aborted) {
      return () => {};
    }
    this.#events ??= new EventListeners<StreamsEvents>(Client.clusterOf(client).runtime, () =>
      this.health(),
    );
    return this.#events.add(name, listener);
  }

  /**
   * Ends the run and waits for its last commit, up to `timeoutMs` (default: no limit). A later `run`
   * resolves at once. The client stays open. Idempotent.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const { timeoutMs } = readCloseOptions(options, "writer");
    this.#closed.abort("the application is closed");
    this.#events?.close();
    const running = this.#running;
    if (running !== undefined) {
      await new Promise<void>((resolve) => {
        const timer =
          timeoutMs === undefined ? undefined : this.#clock?.setTimer(timeoutMs, resolve);
        void running.then(() => {
          timer?.cancel();
          resolve();
        });
      });
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(sdk: Millrace, signal: AbortSignalLike): Promise<void> {
    const { name } = this.#config;
    const parts = Streams.partsOf(this);
    const client = Client.clusterOf(sdk);
    const warnings = new Warnings(name, client.runtime.logger);
    this.#clock = client.runtime.clock;
    this.#warnings = warnings;
    this.#failure = undefined;
    try {
      const deployment = await persist(
        client.runtime,
        { operation: `starting ${name}`, signal },
        () => provision(client, parts, signal),
      ).catch((error: unknown) =>
        signal.aborted || sdk.isClosed ? undefined : Promise.reject(error),
      );
      if (deployment !== undefined && !signal.aborted) {
        const tellGap = (gap: Gap): void => this.#events?.tell("gap", gap);
        this.#worker = new Worker({
          ...parts,
          sdk,
          client,
          deployment,
          warnings,
          isPaused: () => this.#isPaused,
          onFailed: (failure) => this.#events?.tell("failed", failure),
          onGap: this.#events?.isHeard("gap") ? tellGap : ownListener(tellGap),
        });
        await this.#worker.run(signal);
      }
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      this.#failure = { message, atMs: client.runtime.clock.monotonicMs() };
      const deletion = [error, Object(error).cause].find(isTopicGone);
      if (deletion !== undefined && this.#worker !== undefined) {
        this.#events?.tell("topicDeleted", deletion);
      }
      throw error;
    } finally {
      this.#worker = undefined;
    }
  }

  /** Reports the tasks of this process, with their restore progress. The call sends no request. */
  health(): StreamsHealth {
    const tasks = this.#worker?.tasks ?? [];
    const working = tasks.some(({ state }) => state === "restoring") ? "restoring" : "running";
    const waiting = this.#running === undefined ? "stopped" : "starting";
    const nowMs = this.#clock?.monotonicMs() ?? 0;
    return {
      state: this.#worker === undefined ? waiting : working,
      isPaused: this.#isPaused,
      stalledMs: this.#worker?.stalledMs ?? Math.ceil(nowMs - (this.#failure?.atMs ?? nowMs)),
      error: this.#failure?.message ?? null,
      warnings: this.#warnings?.texts ?? [],
      ...this.#counters,
      tasks,
    };
  }
}
