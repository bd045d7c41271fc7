// The general operator: a function with a value and a timer for each key. The value is the entry
// `vKEY`, which is due when it expires, and the timer is the entry `tKEY`.

import { type Duration, kindOf, millisecondsOf } from "@millrace/client-core";
import { takeRecord } from "@millrace/client-producer";
import type { ProducerRecord, SerdeLike } from "millrace";
import { isSerialized } from "millrace/internal";
import type { Codec } from "../state/codec.js";
import type { Node, Output, Push, StreamRecord, TaskContext, Untyped } from "../topology/graph.js";
import { type TopicSerde, topicSerde } from "../topology/topic-serde.js";
import { withValue } from "./stateless.js";
import { assertTime, defaultValue, requireKey, sendStamped } from "./topics.js";

/** The durable value of the current key. */
export interface KeyState<State> {
  /** Returns a copy of the value; undefined when there is none, or it has expired. */
  get(): State | undefined;
  /** Stores the value. It expires `ttlMs` after the current record, in event time. */
  set(value: State, options?: { readonly ttlMs?: Duration | undefined }): void;
  /** Deletes the value. */
  delete(): void;
}

/** The durable timer of the current key. */
export interface KeyTimer {
  /** Returns the event time for which the timer is set. */
  get(): number | undefined;
  /** Schedules `onTimer` for an event time, and replaces the key's earlier timer. */
  set(timestamp: number): void;
  /** Cancels the timer. */
  delete(): void;
}

/** A record for `send`. Its timestamp defaults to the current record's event time. */
export interface OutputRecord<Value> extends Omit<ProducerRecord, "value"> {
  readonly value: Value;
}

/** The second argument of `process` and `onTimer`. It is valid until that function returns. */
export interface ProcessContext<State> {
  readonly state: KeyState<State>;
  readonly timer: KeyTimer;
  /**
   * Writes a record to a topic, in the same transaction. The value is serialized as in `to`, unless
   * the record comes from a typed topic's `record()`.
   */
  readonly send: <Value>(record: OutputRecord<Value>, serde?: SerdeLike<Value, unknown>) => void;
}

/** A timer that is due. */
export interface TimerEvent<Key> {
  readonly key: Key;
  /** The event time for which the timer was set. */
  readonly timestamp: number;
}

/** A function of `process`. The values that it returns continue down the stream. */
export type Processor<Event, State, Out> = (
  event: Event,
  context: ProcessContext<State>,
  // biome-ignore lint/suspicious/noConfusingVoidType: a function without `return` must fit
) => readonly Out[] | void;

export interface Processing {
  readonly name: string;
  readonly codec: Codec<unknown>;
  readonly onRecord: Processor<Untyped, Untyped, unknown>;
  readonly onTimer: Processor<Untyped, Untyped, unknown> | undefined;
  readonly register: boolean;
  readKey(id: string): unknown;
}

function senderOf(task: TaskContext, register: boolean) {
  const serdes = new WeakMap<object, TopicSerde>();
  const serdeOf = (like: SerdeLike<Untyped, unknown>): TopicSerde => {
    const serde = serdes.get(like) ?? topicSerde(like, "value", register);
    serdes.set(like, serde);
    return serde;
  };
  return (
    record: OutputRecord<unknown>,
    like: SerdeLike<Untyped, unknown> | undefined,
    timestamp: number,
  ): void => {
    if (isSerialized(record)) {
      task.send(takeRecord(record, timestamp));
      return;
    }
    const { schema, serialize } = like ? serdeOf(like) : defaultValue;
    const taken = takeRecord({ ...record, value: serialize(record.value) }, timestamp);
    const { topic } = taken;
    sendStamped(task, taken, schema ? task.stampsOf({ topic, schemas: [schema], register }) : []);
  };
}

export function processNode(parent: Output, processing: Processing): Node {
  const { codec, name, onRecord, onTimer, readKey, register } = processing;
  return {
    parents: [parent],
    store: { name, kind: "process" },
    create(task, emit) {
      const state = task.state(name);
      const send = senderOf(task, register);
      let running: { id: string | null; timestamp: number; isTimer: boolean } | undefined;
      const current = () => {
        if (running === undefined) {
          throw new TypeError(`process "${name}": the context was used after its function ended`);
        }
        return running;
      };
      const keyOf = (prefix: string): string => {
        const id = requireKey(current().id, name);
        task.checkKey();
        return prefix + id;
      };

      const context: ProcessContext<unknown> = {
        state: {
          get() {
            const key = keyOf("v");
            // In a merged stream a record can be ahead of the event time, which expires entries.
            const isExpired = (state.dueAt(key) ?? Infinity) <= current().timestamp;
            const stored = isExpired ? undefined : state.get(key);
            return stored === undefined ? undefined : codec.read(stored);
          },
          set(value, options = {}) {
            const ttlMs = millisecondsOf(options.ttlMs, "ttlMs");
            assertTime(ttlMs ?? 0, "ttlMs");
            const dueAt = ttlMs === undefined ? undefined : current().timestamp + ttlMs;
            state.set(keyOf("v"), codec.write(value), dueAt);
          },
          delete: () => state.delete(keyOf("v")),
        },
        timer: {
          get: () => state.dueAt(keyOf("t")),
          set(timestamp) {
            assertTime(timestamp, "the time of a timer");
            if (onTimer === undefined) {
              throw new TypeError(`process "${name}": timer.set() needs the option onTimer`);
            }
            if (current().isTimer && timestamp <= current().timestamp) {
              throw new RangeError(
                `process "${name}": onTimer must set a later timer than its own`,
              );
            }
            state.set(keyOf("t"), "", timestamp);
          },
          delete: () => state.delete(keyOf("t")),
        },
        send: (record, like) => send(record, like, current().timestamp),
      };

      const call = (
        record: StreamRecord<unknown, unknown>,
        id: string | null,
        isTimer: boolean,
      ) => {
        const { key, timestamp } = record;
        running = { id, timestamp, isTimer };
        let values: unknown;
        try {
          values = isTimer ? onTimer?.({ key, timestamp }, context) : onRecord(record, context);
        } finally {
          running = undefined;
        }
        if (values !== undefined && !Array.isArray(values)) {
          throw new TypeError(
            `process "${name}" must return an array or nothing, not ${kindOf(values)}`,
          );
        }
        for (const value of values ?? []) {
          emit(withValue(record, value), id);
        }
      };

      const push: Push = (record, id) => call(record, id, false);
      const fire = (key: string, timestamp: number): void => {
        state.delete(key);
        if (key.startsWith("t")) {
          const id = key.slice(1);
          call({ key: readKey(id), value: null, timestamp, headers: [] }, id, true);
        }
      };
      return { inputs: [push], fire };
    },
  };
}
