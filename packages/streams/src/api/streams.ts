// An application: its topology, and the process that runs it.

import {
  AbortSource,
  abortSignal,
  optional,
  readOptions,
  refusal,
  trueOrFalse,
} from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { type SerdeLike, text } from "millrace";
import { Client } from "millrace/internal";
import { provision } from "../application/provision.js";
import { repartitionedTable } from "../operators/repartitioned-table.js";
import { topicTable } from "../operators/topic-table.js";
import { defaultKey, defaultValue, inputOf, sourceNode } from "../operators/topics.js";
import { readStreamsOptions, type StreamsConfig, type StreamsOptions } from "../streams-options.js";
import type { Counters } from "../task/task.js";
import { Warnings } from "../task/warnings.js";
import { Graph, outputOf, type StreamRecord, type Untyped } from "../topology/graph.js";
import { type TopicSerde, topicSerde } from "../topology/topic-serde.js";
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
  /** Returns a record's event time in milliseconds since 1970. Default: its timestamp. */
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
export class Streams {
  readonly #config: StreamsConfig;
  readonly #graph: Graph;
  readonly #counters: Counters = { processed: 0, late: 0, deadLetters: 0 };
  #isRunning = false;
  #worker: Worker | undefined;
  #warnings: Warnings | undefined;
  #error: string | null = null;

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

  /** Reads a topic as a stream, from its first record at the application's first start. */
  stream<Value = unknown, Key = string | null>(
    topic: string,
    options: SourceOptions<Key, Value> = {},
  ): Stream<Key, Value> {
    const table = { ...sourceTypes, timestamp: optional(syncFunction) };
    const { timestamp, ...types } = readOptions(options, table);
    const { key, value } = serdesOf(types, defaultKey);
    const input = inputOf({ topic: readTopic(topic), role: "stream", key, value, timestamp });
    const node = this.#graph.add(sourceNode(input));
    return new Stream({ graph: this.#graph, output: outputOf(node), key });
  }

  /** Reads a topic as a table. A record without a value deletes its key. */
  table<Value = unknown, Key = string>(
    topic: string,
    options: TableSourceOptions<Key, Value> = {},
  ): StreamTable<Key, Value, Value | null> {
    const graph = this.#graph;
    const { repartition, ...types } = readOptions(options, tableOptions);
    const { key, value } = serdesOf(types, text());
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
   * Processes this process's share of the partitions, until `signal` aborts or the client closes.
   * The run waits out broker outages.
   * @throws an operator's final error, without `deadLetter`; MillraceError `INVALID_CONFIG_VALUE`
   *   for a changed topology or partition count, `UNKNOWN_TOPIC_OR_PARTITION`, `BUFFER_FULL`, ...
   */
  async run(options: StreamsRunOptions = {}): Promise<void> {
    const { signal = new AbortSource().signal } = readOptions(options, {
      signal: optional(abortSignal),
    });
    const { client: sdk, name } = this.#config;
    if (sdk === undefined) {
      throw refusal(`client: ${name} needs one to run; pass it to new Streams()`);
    }
    if (this.#isRunning) {
      throw new MillraceError(
        "INVALID_ARGUMENT",
        `${name} is running already; await that run first`,
      );
    }
    const parts = Streams.partsOf(this);
    const client = Client.clusterOf(sdk);
    const warnings = new Warnings(name, client.runtime.logger);
    this.#isRunning = true;
    this.#warnings = warnings;
    this.#error = null;
    try {
      const deployment = await persist(
        client.runtime,
        { operation: `starting ${name}`, signal },
        () => provision(client, parts, signal),
      ).catch((error: unknown) =>
        signal.aborted || sdk.isClosed ? undefined : Promise.reject(error),
      );
      if (deployment !== undefined && !signal.aborted) {
        this.#worker = new Worker({ ...parts, sdk, client, deployment, warnings });
        await this.#worker.run(signal);
      }
    } catch (error) {
      this.#error = error instanceof Error ? error.message : String(error);
      throw error;
    } finally {
      this.#isRunning = false;
      this.#worker = undefined;
    }
  }

  /** Reports the tasks of this process, with their restore progress. The call sends no request. */
  health(): StreamsHealth {
    const tasks = this.#worker?.tasks ?? [];
    const working = tasks.some(({ state }) => state === "restoring") ? "restoring" : "running";
    const waiting = this.#isRunning ? "starting" : "stopped";
    return {
      state: this.#worker === undefined ? waiting : working,
      stalledMs: this.#worker?.stalledMs ?? 0,
      error: this.#error,
      warnings: this.#warnings?.texts ?? [],
      ...this.#counters,
      tasks,
    };
  }
}
