// The typed operators of streams, tables and windows, whose types refer to each other. Each method
// adds a node to the application's graph.

import {
  integerFrom,
  objectWith,
  optional,
  readArgument,
  readOptions,
  refusal,
  rule,
} from "@millrace/client-core";
import type { SerdeLike } from "millrace";
import { registryOptions } from "millrace/internal";
import { type Processor, processNode } from "../operators/process.js";
import { sessionOutput } from "../operators/sessions.js";
import { statelessNode, withValue } from "../operators/stateless.js";
import { streamJoinOutput } from "../operators/stream-join.js";
import {
  type Aggregation,
  aggregatedTable,
  type TableSource,
  tableJoinNode,
} from "../operators/tables.js";
import { timeWindowOutput } from "../operators/time-windows.js";
import {
  defaultKey,
  exactJson,
  inputOf,
  keyByNode,
  type Sink,
  sinkNode,
  sourceNode,
} from "../operators/topics.js";
import {
  durationOrZero,
  graceOption,
  type SessionWindows,
  type TimeWindows,
  type WindowResult,
} from "../operators/windows.js";
import { codecOf } from "../state/codec.js";
import { topicName } from "../streams-options.js";
import { outputOf, type Push, type StreamRecord, type Untyped } from "../topology/graph.js";
import {
  aggregating,
  counting,
  reducing,
  type SessionOptions,
  type StateOptions,
} from "./aggregations.js";
import {
  checkFunctions,
  notPromised,
  readName,
  serdeOption,
  syncFunction,
  typeOption,
} from "./arguments.js";
import { extend, extendTo, type Flow, keyReaderOf, sinkOf } from "./flow.js";
import type {
  JoinOptions,
  KeyByOptions,
  OutputTopic,
  ProcessOptions,
  SinkOptions,
  Synchronous,
} from "./operator-options.js";

const joinOptions = {
  withinMs: durationOrZero,
  graceMs: graceOption,
  late: optional(topicName),
  left: serdeOption,
  right: serdeOption,
  register: registryOptions.register,
};
const outputOptions = { value: typeOption, ...registryOptions };
const keyByOptions = {
  key: serdeOption,
  value: serdeOption,
  partitions: optional(integerFrom(1, 10_000)),
};
const streamRule = objectWith("a stream", "keyBy");
const tableRule = rule(
  "a table; joinWithin() joins streams",
  (value) => value instanceof StreamTable,
);
const windowsRule = rule("tumbling(), hopping() or session()", (value) =>
  ["time", "session"].includes(Object(value).kind),
);

/**
 * An unbounded sequence of records. A stream can feed several operators. All functions must be
 * synchronous, and may run again for a record after a failure; their output is committed once.
 */
export class Stream<Key, Value> {
  readonly #flow: Flow;

  /** @internal */
  constructor(flow: Flow) {
    this.#flow = flow;
  }

  /** Replaces each record's value. */
  map<Out>(mapper: (record: StreamRecord<Key, Value>) => Out): Stream<Key, Out> & Synchronous<Out> {
    checkFunctions({ mapper });
    const mapped = this.#pipe<Out>(
      (emit) => (record, id) => emit(withValue(record, notPromised(mapper(record), "map")), id),
    );
    return mapped as Stream<Key, Out> & Synchronous<Out>;
  }

  /** Keeps the records that the predicate accepts. A type guard narrows the value's type. */
  filter<Kept extends Value>(
    predicate: (record: StreamRecord<Key, Value>) => record is StreamRecord<Key, Kept>,
  ): Stream<Key, Kept>;
  filter<Out>(
    predicate: (record: StreamRecord<Key, Value>) => Out,
  ): Stream<Key, Value> & Synchronous<Out>;
  filter(predicate: (record: StreamRecord<Key, Value>) => unknown): Stream<Key, Value> {
    checkFunctions({ predicate });
    return this.#pipe((emit) => (record, id) => {
      if (notPromised(predicate(record), "filter")) {
        emit(record, id);
      }
    });
  }

  /** Replaces each record by any number of records with its key and time. */
  flatMap<Out>(mapper: (record: StreamRecord<Key, Value>) => Iterable<Out>): Stream<Key, Out> {
    checkFunctions({ mapper });
    return this.#pipe((emit) => (record, id) => {
      for (const value of mapper(record)) {
        emit(withValue(record, value), id);
      }
    });
  }

  /** Combines two streams. Each keeps its order, and the order between them is not defined. */
  merge<OtherKey extends Key | null, Other>(
    other: Stream<OtherKey, Other>,
  ): Stream<Key | OtherKey, Value | Other> {
    readArgument(other, "other", streamRule);
    if (this.#flow.key.schema?.source.schema !== other.#flow.key.schema?.source.schema) {
      throw refusal("merge: the keys have different schemas; give both new keys with keyBy()");
    }
    const node = statelessNode([this.#flow.output, other.#flow.output], (emit) => emit);
    return new Stream(extend(this.#flow, node));
  }

  /**
   * Gives each record a new key, and moves it to that key's task through the topic `APP.name`.
   */
  keyBy(
    name: string,
    keyOf: (record: StreamRecord<Key, Value>) => string,
    options?: Omit<KeyByOptions<string, Value>, "key">,
  ): Stream<string, Value>;
  keyBy<NewKey>(
    name: string,
    keyOf: (record: StreamRecord<Key, Value>) => NoInfer<NewKey>,
    options: KeyByOptions<NewKey, Value> & { readonly key: SerdeLike<NewKey> },
  ): Stream<NewKey, Value>;
  keyBy(
    name: string,
    keyOf: (record: StreamRecord<Key, Value>) => unknown,
    options: KeyByOptions<Untyped, Value> = {},
  ): Stream<Untyped, Value> {
    checkFunctions({ keyOf });
    const { graph, output } = this.#flow;
    const { key = defaultKey, value = exactJson, partitions } = readOptions(options, keyByOptions);
    const topic = graph.keyByTopic(readName(name));
    const input = inputOf({ topic, role: "keyBy", key, value, partitions });
    graph.add(keyByNode(output, input, keyOf));
    return new Stream(extend({ ...this.#flow, key }, sourceNode(input)));
  }

  /**
   * Combines each record with the table's current value for its key; undefined when there is none.
   * The table of a topic has at least the rows that were acknowledged before the record was sent.
   */
  join<Row, Update, Out>(
    table: StreamTable<NonNullable<Key>, Row, Update>,
    joiner: (record: StreamRecord<Key, Value>, row: Row | undefined) => Out,
  ): Stream<Key, Out> {
    readArgument(table, "table", tableRule);
    checkFunctions({ joiner });
    const node = tableJoinNode(this.#flow.output, StreamTable.sourceOf(table), joiner);
    return new Stream(extend(this.#flow, node));
  }

  /** Emits a value for each pair of records that have the same key and are close in event time. */
  joinWithin<OtherKey extends Key | null, Other, Out>(
    name: string,
    other: Stream<OtherKey, Other>,
    options: JoinOptions<Value, Other>,
    joiner: (
      left: StreamRecord<NonNullable<Key>, Value>,
      right: StreamRecord<NonNullable<Key>, Other>,
    ) => Out,
  ): Stream<NonNullable<Key>, Out> {
    return this.#joinStream({ name, other, options, joiner, isLeftJoin: false });
  }

  /**
   * Emits a value for each pair of records that have the same key and are close in event time. A
   * record of this stream that has found no partner is emitted too, after the grace period, and
   * `joiner` then gets `undefined` for the other side.
   */
  leftJoinWithin<OtherKey extends Key | null, Other, Out>(
    name: string,
    other: Stream<OtherKey, Other>,
    options: JoinOptions<Value, Other>,
    joiner: (
      left: StreamRecord<NonNullable<Key>, Value>,
      right: StreamRecord<NonNullable<Key>, Other> | undefined,
    ) => Out,
  ): Stream<NonNullable<Key>, Out> {
    return this.#joinStream({ name, other, options, joiner, isLeftJoin: true });
  }

  /** Counts the records of each key. */
  count(name: string): StreamTable<NonNullable<Key>, number> {
    return this.#table(counting(name));
  }

  /** Combines the values of each key, starting with the first. */
  reduce(
    name: string,
    reducer: (result: Value, value: Value) => Value,
    options: StateOptions<Value> = {},
  ): StreamTable<NonNullable<Key>, Value> {
    return this.#table(reducing(name, reducer, options));
  }

  /** Folds the records of each key into a result. `add` may change its argument and return it. */
  aggregate<Result>(
    name: string,
    initial: () => Result,
    add: (result: Result, record: StreamRecord<NonNullable<Key>, Value>) => Result,
    options: StateOptions<Result> = {},
  ): StreamTable<NonNullable<Key>, Result> {
    return this.#table(aggregating(name, { initial, add }, options));
  }

  /** Groups the records of each key into windows of event time. */
  window<Windows extends TimeWindows | SessionWindows>(
    windows: Windows,
  ): WindowedStream<NonNullable<Key>, Value, Windows> {
    readArgument(windows, "windows", windowsRule);
    return new WindowedStream(this.#flow, windows);
  }

  /**
   * Calls a function for each record, with a durable value and a timer for the record's key. The
   * values that the function returns form the new stream.
   */
  process<State = unknown, Out = never>(
    name: string,
    onRecord: Processor<StreamRecord<Key, Value>, State, Out>,
    options: ProcessOptions<NonNullable<Key>, State, Out> = {},
  ): Stream<Key, Out> {
    checkFunctions({ onRecord });
    const {
      onTimer,
      state,
      register = false,
    } = readOptions(options, {
      register: registryOptions.register,
      state: serdeOption,
      onTimer: optional(syncFunction),
    });
    const node = processNode(this.#flow.output, {
      name: readName(name),
      codec: codecOf(state),
      onRecord,
      onTimer,
      register,
      readKey: keyReaderOf(this.#flow),
    });
    return new Stream(extend(this.#flow, node));
  }

  /** Writes the records to an existing topic, with their event time as the timestamp. */
  to(topic: string | OutputTopic<Value>, options: SinkOptions<Key, Value> = {}): void {
    const given = readOptions(options, { key: optional(syncFunction), ...outputOptions });
    this.#flow.graph.add(sinkNode(this.#flow.output, sinkOf(this.#flow, topic, given)));
  }

  #pipe<Out>(pushTo: (emit: Push) => Push): Stream<Key, Out> {
    return new Stream(extend(this.#flow, statelessNode([this.#flow.output], pushTo)));
  }

  #table<Result>(aggregation: Aggregation): StreamTable<NonNullable<Key>, Result> {
    const source = aggregatedTable(this.#flow.output, aggregation);
    return new StreamTable(
      source,
      new Stream<NonNullable<Key>, Result>(extend(this.#flow, source.node)),
    );
  }

  #joinStream<Out>(join: {
    readonly name: string;
    readonly other: Stream<Untyped, Untyped>;
    readonly options: JoinOptions<Untyped, Untyped>;
    readonly joiner: (left: Untyped, right: Untyped) => Out;
    readonly isLeftJoin: boolean;
  }): Stream<NonNullable<Key>, Out> {
    const { isLeftJoin, joiner, other } = join;
    readArgument(other, "other", streamRule);
    checkFunctions({ joiner });
    const { late, left, right, register, ...span } = readOptions(join.options, joinOptions);
    const sideOf = (flow: Flow, value: typeof left) => ({
      output: flow.output,
      codec: codecOf(value),
      late: late === undefined ? undefined : sinkOf(flow, late, { value, register }),
    });
    const output = streamJoinOutput({
      ...span,
      name: readName(join.name),
      left: sideOf(this.#flow, left),
      right: sideOf(other.#flow, right),
      isLeftJoin,
      joiner,
      readKey: keyReaderOf(this.#flow),
    });
    return new Stream(extendTo(this.#flow, output));
  }
}

/**
 * The latest value of each key, spread over the tasks. Streams look values up with `join`.
 * `Update` is the type of a change: in the table of a topic, null deletes a key.
 */
export class StreamTable<Key, Value, Update = Value> {
  /** Carries the type of the values; it does not exist at run time. */
  declare readonly "~value"?: Value;
  readonly #source: TableSource;
  readonly #updates: Stream<Key, Update>;

  /** @internal */
  constructor(source: TableSource, updates: Stream<Key, Update>) {
    this.#source = source;
    this.#updates = updates;
  }

  /** @internal */
  static sourceOf<Key, Value, Update>(table: StreamTable<Key, Value, Update>): TableSource {
    return table.#source;
  }

  /** Returns the stream of all changes. */
  updates(): Stream<Key, Update> {
    return this.#updates;
  }
}

/** The results of a windowed aggregation. */
export interface WindowedResults<Key, Result, Windows> {
  /** Returns one result for each key and window, when the window closes. */
  final(): Stream<Key, WindowResult<Result>>;
  /**
   * Returns the result after each record. When a session grows or merges, a result of null first
   * retracts its earlier bounds.
   */
  updates(): Stream<Key, WindowResult<Windows extends SessionWindows ? Result | null : Result>>;
}

/** A stream whose records are grouped by key and window. */
export class WindowedStream<Key, Value, Windows extends TimeWindows | SessionWindows> {
  readonly #flow: Flow;
  readonly #windows: Windows;
  #late: Sink | undefined;

  /** @internal */
  constructor(flow: Flow, windows: Windows) {
    this.#flow = flow;
    this.#windows = windows;
  }

  /** Writes the records whose windows have closed to an existing topic. */
  late(
    topic: string | OutputTopic<Value>,
    options: Omit<SinkOptions<Key, Value>, "key"> = {},
  ): WindowedStream<Key, Value, Windows> {
    const copy = new WindowedStream<Key, Value, Windows>(this.#flow, this.#windows);
    copy.#late = sinkOf(this.#flow, topic, readOptions(options, outputOptions));
    return copy;
  }

  /** Counts the records of each key and window. */
  count(name: string): WindowedResults<Key, number, Windows> {
    return this.#results(counting(name));
  }

  /** Combines the values of each key and window, starting with the first. */
  reduce(
    name: string,
    reducer: (result: Value, value: Value) => Value,
    options: StateOptions<Value> = {},
  ): WindowedResults<Key, Value, Windows> {
    return this.#results(reducing(name, reducer, options));
  }

  /** Folds the records of each key and window into a result. Sessions need the option `merge`. */
  aggregate<Result>(
    name: string,
    initial: () => Result,
    add: (result: Result, record: StreamRecord<Key, Value>) => Result,
    ...[options]: Windows extends SessionWindows
      ? [options: SessionOptions<Result>]
      : [options?: StateOptions<Result>]
  ): WindowedResults<Key, Result, Windows> {
    return this.#results(aggregating(name, { initial, add }, options ?? {}));
  }

  #results<Result>(aggregation: Aggregation): WindowedResults<Key, Result, Windows> {
    const windows: TimeWindows | SessionWindows = this.#windows;
    const flow = this.#flow;
    if (windows.kind === "session" && aggregation.merge === undefined) {
      throw refusal(`aggregate "${aggregation.name}": sessions need the option merge`);
    }
    const windowed = { ...aggregation, late: this.#late, readKey: keyReaderOf(flow) };
    const output =
      windows.kind === "session"
        ? sessionOutput(flow.output, windows, windowed)
        : timeWindowOutput(flow.output, windows, windowed);
    const finals = extendTo(flow, output);
    return {
      final: () => new Stream(finals),
      updates: () => new Stream({ ...flow, output: outputOf(output.node) }),
    };
  }
}
