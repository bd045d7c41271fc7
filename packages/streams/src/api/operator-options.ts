// The options of a stream's operators.

import type { RegistryOptions, SerdeLike } from "millrace";
import type { Processor, TimerEvent } from "../operators/process.js";
import type { GraceOptions } from "../operators/windows.js";
import type { StreamRecord } from "../topology/graph.js";
import type { StateOptions } from "./aggregations.js";

/** Options of `keyBy`. */
export interface KeyByOptions<Key, Value> {
  /** The serde of the new key, which a key other than a string needs. Default: text. */
  readonly key?: SerdeLike<Key> | undefined;
  /** The serde of the values. Default: JSON, which refuses a `Date`, a `Set` and other classes. */
  readonly value?: SerdeLike<Value> | undefined;
  /** Default: the count of the topics that the stream is joined with, or of the largest input. */
  readonly partitions?: number | undefined;
}

/** Options of `to`. */
export interface SinkOptions<Key, Value> extends RegistryOptions {
  /** Computes the written key. Default: the record's key. */
  readonly key?: ((record: StreamRecord<Key, Value>) => string | null) | undefined;
  /** The serde of the values. Default: JSON; bytes stay bytes, and null is a tombstone. */
  readonly value?: SerdeLike<Value, unknown> | undefined;
}

/** Options of `process`. */
export interface ProcessOptions<Key, State, Out> extends StateOptions<State> {
  /** Runs when the event time reaches a key's timer. */
  readonly onTimer?: Processor<TimerEvent<Key>, State, Out> | undefined;
  /** Registers the schemas of the serdes that `send` gets, as `to` does. */
  readonly register?: boolean | undefined;
}

/** Options of a join of two streams. */
export interface JoinOptions<Left, Right> extends GraceOptions {
  /** Two records match when their event times differ by at most this. */
  readonly withinMs: number;
  /** The topic for the late records of both streams. Default: they are only counted. */
  readonly late?: string | undefined;
  /** Registers the schema of Avro or Protobuf keys for the topic `late`. */
  readonly register?: boolean | undefined;
  /** The serde for storing this stream's values. Default: as for `state`. */
  readonly left?: SerdeLike<Left> | undefined;
  /** The serde for storing the other stream's values. Default: as for `state`. */
  readonly right?: SerdeLike<Right> | undefined;
}
