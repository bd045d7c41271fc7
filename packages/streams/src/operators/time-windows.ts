// Aggregates over tumbling and hopping windows. Each open window of a key is one entry,
// `START|KEY`, which is due when the window closes.

import { holds, type Node, type Output, outputOf, type Push } from "../topology/graph.js";
import { withResult } from "./stateless.js";
import { fold } from "./tables.js";
import { requireKey } from "./topics.js";
import { lateWriterOf, type TimeWindows, type WindowedAggregation } from "./windows.js";

/** Returns the output of the final results. Port 0 of its node has the updates. */
export function timeWindowOutput(
  parent: Output,
  { sizeMs, advanceMs, graceMs }: TimeWindows,
  aggregation: WindowedAggregation,
): Output {
  const { codec, kind, name, readKey } = aggregation;
  const node: Node = {
    parents: [parent],
    sinks: [aggregation.late],
    store: { name, kind: `${kind}, sizeMs ${sizeMs}, advanceMs ${advanceMs}, graceMs ${graceMs}` },
    create(task, emit, emitFinal) {
      const state = task.state(name);
      const writeLate = lateWriterOf(task, aggregation.late);

      const push: Push = (record, optionalId) => {
        const id = requireKey(optionalId, name);
        const { timestamp } = record;
        const newest = Math.floor(timestamp / advanceMs) * advanceMs;
        if (newest + sizeMs + graceMs <= state.time) {
          writeLate(record, id);
          return;
        }
        const openAfter = Math.max(timestamp, state.time - graceMs) - sizeMs;
        const oldest = (Math.floor(openAfter / advanceMs) + 1) * advanceMs;
        for (let start = oldest; start <= newest; start += advanceMs) {
          const key = `${start}|${id}`;
          const end = start + sizeMs;
          const stored = state.get(key);
          task.checkKey(name, id, stored === undefined ? holds(key) : undefined);
          const result = fold(aggregation, stored, record);
          if (stored === undefined) {
            state.set(key, codec.write(result), end + graceMs);
          } else {
            state.replace(key, codec.write(result), end + graceMs);
          }
          emit(withResult(record, { start, end, result }), id);
        }
      };

      const fire = (key: string, dueAt: number): void => {
        const id = key.slice(key.indexOf("|") + 1);
        const end = dueAt - graceMs;
        const value = { start: end - sizeMs, end, result: codec.read(state.get(key) as string) };
        state.delete(key);
        emitFinal({ key: readKey(id), value, timestamp: end - 1, headers: [] }, id);
      };

      return { inputs: [push], fire };
    },
  };
  return outputOf(node, 1, graceMs);
}
