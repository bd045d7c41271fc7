// The options of a stream's operators.

import type { Duration, RegistryOptions, SerdeLike } from "millrace";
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
  /** Computes the written key: text, or what a typed topic's codec takes. Default: the record's key. */
  readonly key?: ((record: StreamRecord<Key, Value>) => string | object | null) | undefined;
  /** The serde of the values. Default: JSON; bytes stay bytes, and null is a tombstone. */
  readonly value?: SerdeLike<Value, unknown> | undefined;
}

/** A typed topic whose values a stream's values fit. Its `key` codec checks the keys at run time. */
export interface OutputTopic<Value> {
  /** The topic's name. */
  readonly name: string;
  /** Carries the type of the values that the topic takes. */
  readonly record: (record: { readonly key: never; readonly value: Value }) => unknown;
}

/** `never` if an operator's function returns a promise, so that no further operator compiles. */
export type Synchronous<Returned> = 0 extends 1 & Returned
  ? unknown
  : [Returned] extends [never]
    ? unknown
    : [Returned] extends [Promise<unknown>]
      ? never
      : unknown;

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
  readonly withinMs: Duration;
  /** The topic for the late records of both streams. Default: they are only reported. */
  readonly late?: string | undefined;
  /** Registers the schema of Avro or Protobuf keys for the topic `late`. */
  readonly register?: boolean | undefined;
  /** The serde for storing this stream's values. Default: as for `state`. */
  readonly left?: SerdeLike<Left> | undefined;
  /** The serde for storing the other stream's values. Default: as for `state`. */
  readonly right?: SerdeLike<Right> | undefined;
}
