// Joins two streams by key within a time span.

import type { Codec } from "../state/codec.js";
import {
  type Node,
  type Output,
  outputOf,
  type Push,
  type StreamRecord,
  type Untyped,
} from "../topology/graph.js";
import { JoinBuffer } from "./join-buffer.js";
import { withValue } from "./stateless.js";
import { requireKey, type Sink } from "./topics.js";
import { lateWriterOf } from "./windows.js";

export interface JoinSide {
  readonly output: Output;
  readonly codec: Codec<unknown>;
  readonly late: Sink | undefined;
}

export interface StreamJoin {
  readonly name: string;
  readonly left: JoinSide;
  readonly right: JoinSide;
  readonly withinMs: number;
  readonly graceMs: number;
  /** Left records without a partner come out when they expire. */
  readonly isLeftJoin: boolean;
  readKey(id: string): unknown;
  joiner(left: StreamRecord<Untyped, Untyped>, right: Untyped): unknown;
}

export function streamJoinOutput(join: StreamJoin): Output {
  const { graceMs, isLeftJoin, joiner, left, name, readKey, right, withinMs } = join;
  const kind = `${isLeftJoin ? "left join" : "join"}, withinMs ${withinMs}, graceMs ${graceMs}`;
  const node: Node = {
    parents: [left.output, right.output],
    sinks: [left.late, right.late],
    store: { name, kind },
    create(task, emit) {
      const state = task.state(name);
      const buffer = new JoinBuffer(state, join);

      const inputOf = (side: "L" | "R", own: JoinSide, other: JoinSide): Push => {
        const writeLate = lateWriterOf(task, name, own.late);
        const otherSide = side === "L" ? "R" : "L";
        return (record, optionalId) => {
          const id = requireKey(optionalId, name);
          // The grace begins at the end of the record's window, as in Kafka Streams.
          if (record.timestamp + withinMs + graceMs < state.time) {
            writeLate(record, id);
            return;
          }
          const entry = { timestamp: record.timestamp, text: own.codec.write(record.value) };
          const partners = buffer.match(otherSide, id, record.timestamp);
          task.checkKey();
          buffer.add(side, id, entry, isLeftJoin && side === "L" && partners.length === 0);
          for (const { timestamp, text } of partners) {
            const partner = { ...record, value: other.codec.read(text), timestamp, headers: [] };
            const value = side === "L" ? joiner(record, partner) : joiner(partner, record);
            emit({ ...record, value, timestamp: Math.max(timestamp, record.timestamp) }, id);
          }
        };
      };

      const fire = (key: string): void => {
        const unmatched = buffer.expire(key);
        if (unmatched !== undefined) {
          const { id, timestamp, text } = unmatched;
          const record = { key: readKey(id), value: left.codec.read(text), timestamp, headers: [] };
          emit(withValue(record, joiner(record, undefined)), id);
        }
      };

      const inputs = [inputOf("L", left, right), inputOf("R", right, left)];
      return { inputs, fire, discard: (key) => buffer.expire(key) };
    },
  };
  return outputOf(node, 0, isLeftJoin ? withinMs + graceMs : withinMs);
}
