// Aggregates over sessions. The open sessions of a key are one entry, in the order of time, which
// is due when the first of them closes.

import { type Node, type Output, outputOf, type Push, type Untyped } from "../topology/graph.js";
import { withResult } from "./stateless.js";
import { requireKey } from "./topics.js";
import { lateWriterOf, type SessionWindows, type WindowedAggregation } from "./windows.js";

type Session = readonly [start: number, end: number, result: string];

/** Returns the output of the final results. Port 0 of its node has the updates. */
export function sessionOutput(
  parent: Output,
  { gapMs, graceMs }: SessionWindows,
  aggregation: WindowedAggregation,
): Output {
  const { add, codec, first, kind, name, readKey } = aggregation;
  const merge = aggregation.merge as (earlier: Untyped, later: Untyped) => unknown;
  const node: Node = {
    parents: [parent],
    store: { name, kind: `${kind}, gapMs ${gapMs}, graceMs ${graceMs}` },
    create(task, emit, emitFinal) {
      const state = task.state(name);
      const writeLate = lateWriterOf(task, aggregation.late);
      const load = (id: string): Session[] => JSON.parse(state.get(id) ?? "[]");
      const save = (id: string, sessions: readonly Session[]): void => {
        if (sessions[0] === undefined) {
          state.delete(id);
        } else {
          state.set(id, JSON.stringify(sessions), sessions[0][1] + gapMs + graceMs + 1);
        }
      };

      const push: Push = (record, optionalId) => {
        const id = requireKey(optionalId, name);
        const { timestamp } = record;
        const sessions = load(id);
        const before = sessions.filter(([, end]) => end + gapMs < timestamp);
        const after = sessions.filter(([start]) => start - gapMs > timestamp);
        const touched = sessions.slice(before.length, sessions.length - after.length);
        // A record beyond the grace may belong to a closed session, unless an open one precedes it.
        if (timestamp + graceMs < state.time && !sessions.some(([start]) => start <= timestamp)) {
          writeLate(record, id);
          return;
        }
        const start = Math.min(timestamp, touched[0]?.[0] ?? timestamp);
        const end = Math.max(timestamp, touched.at(-1)?.[1] ?? timestamp);
        const results = touched.map(([, , stored]) => codec.read(stored));
        const result =
          results.length === 0
            ? first(record)
            : add(
                results.reduce((a, b) => merge(a, b)),
                record,
              );
        save(id, [...before, [start, end, codec.write(result)], ...after]);
        for (const [oldStart, oldEnd] of touched) {
          if (oldStart !== start || oldEnd !== end) {
            emit(withResult(record, { start: oldStart, end: oldEnd, result: null }), id);
          }
        }
        emit(withResult(record, { start, end, result }), id);
      };

      const fire = (id: string): void => {
        const [[start, end, stored], ...rest] = load(id) as [Session, ...Session[]];
        save(id, rest);
        const value = { start, end, result: codec.read(stored) };
        emitFinal({ key: readKey(id), value, timestamp: end, headers: [] }, id);
      };

      return { inputs: [push], fire, discard: (id) => save(id, load(id).slice(1)) };
    },
  };
  return outputOf(node, 1, gapMs + graceMs);
}
