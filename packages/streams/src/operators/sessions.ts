// Aggregates over sessions. A record is late if the session that it would form has closed.

import { type Node, type Output, outputOf, type Push, type Untyped } from "../topology/graph.js";
import { OpenSessions, type Span } from "./open-sessions.js";
import { withResult } from "./stateless.js";
import { requireKey } from "./topics.js";
import { lateWriterOf, type SessionWindows, type WindowedAggregation } from "./windows.js";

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
    sinks: [aggregation.late],
    store: { name, kind: `${kind}, gapMs ${gapMs}, graceMs ${graceMs}` },
    create(task, emit, emitFinal) {
      const state = task.state(name);
      const writeLate = lateWriterOf(task, name, aggregation.late);
      const sessionsOf = (id: string): OpenSessions =>
        new OpenSessions(state, id, gapMs + graceMs + 1);

      const push: Push = (record, optionalId) => {
        const id = requireKey(optionalId, name);
        const { timestamp } = record;
        const sessions = sessionsOf(id);
        const reach: Span = [timestamp - gapMs, timestamp + gapMs];
        const touched = sessions.within(reach);
        const start = Math.min(timestamp, touched[0]?.[0] ?? timestamp);
        const end = Math.max(timestamp, touched.at(-1)?.[1] ?? timestamp);
        if (end + gapMs + graceMs < state.time) {
          writeLate(record, id);
          return;
        }
        task.checkKey();
        const results = touched.map(([, , stored]) => codec.read(stored));
        const result =
          results.length === 0
            ? first(record)
            : add(
                results.reduce((a, b) => merge(a, b)),
                record,
              );
        sessions.replace([start, end], [[start, end, codec.write(result)]]);
        for (const [oldStart, oldEnd] of touched) {
          if (oldStart !== start || oldEnd !== end) {
            emit(withResult(record, { start: oldStart, end: oldEnd, result: null }), id);
          }
        }
        emit(withResult(record, { start, end, result }), id);
      };

      const fire = (id: string): void => {
        const [start, end, stored] = sessionsOf(id).shift();
        const value = { start, end, result: codec.read(stored) };
        emitFinal({ key: readKey(id), value, timestamp: end, headers: [] }, id);
      };

      return {
        inputs: [push],
        fire,
        discard: (id) => sessionsOf(id).shift(),
        contentOf: (id) => JSON.stringify(sessionsOf(id).earliest()),
      };
    },
  };
  return outputOf(node, 1, gapMs + graceMs);
}
