// Aggregates over tumbling and hopping windows. Each open window of a key is one entry,
// `START|KEY`, which is due when the window closes.

import {
  type Node,
  type Output,
  outputOf,
  type Push,
  type StreamRecord,
} from "../topology/graph.js";
import { LocalDays } from "./local-days.js";
import { withResult } from "./stateless.js";
import { fold } from "./tables.js";
import { requireKey } from "./topics.js";
import { lateWriterOf, type TimeWindows, type WindowedAggregation } from "./windows.js";

/** Returns the output of the final results. Port 0 of its node has the updates. */
export function timeWindowOutput(
  parent: Output,
  { sizeMs, advanceMs, graceMs, timeZone }: TimeWindows,
  aggregation: WindowedAggregation,
): Output {
  const { codec, kind, name, readKey } = aggregation;
  const days = timeZone === undefined ? undefined : new LocalDays(timeZone);
  const bounds = `sizeMs ${sizeMs}, advanceMs ${advanceMs}, graceMs ${graceMs}`;
  const node: Node = {
    parents: [parent],
    sinks: [aggregation.late],
    store: { name, kind: `${kind}, ${bounds}${days ? `, timeZone ${timeZone}` : ""}` },
    create(task, emit, emitFinal) {
      const state = task.state(name);
      const writeLate = lateWriterOf(task, name, aggregation.late);

      const add = (
        record: StreamRecord<unknown, unknown>,
        id: string,
        start: number,
        end: number,
      ): void => {
        const key = `${start}|${id}`;
        const stored = state.get(key);
        task.checkKey();
        const result = fold(aggregation, stored, record);
        if (stored === undefined) {
          state.set(key, codec.write(result), end + graceMs);
        } else {
          state.replace(key, codec.write(result), end + graceMs);
        }
        emit(withResult(record, { start, end, result }), id);
      };

      const push: Push = (record, optionalId) => {
        const id = requireKey(optionalId, name);
        const { timestamp } = record;
        const day = days?.around(timestamp);
        const newest = day?.[0] ?? Math.floor(timestamp / advanceMs) * advanceMs;
        const newestEnd = day?.[1] ?? newest + sizeMs;
        if (newestEnd + graceMs <= state.time) {
          writeLate(record, id);
          return;
        }
        if (advanceMs < sizeMs) {
          const firstEndingAfter = (time: number): number =>
            (Math.floor((time - sizeMs) / advanceMs) + 1) * advanceMs;
          const oldest = firstEndingAfter(Math.max(timestamp, state.time - graceMs));
          if (oldest > firstEndingAfter(timestamp)) {
            const keptIn = aggregation.late?.topic;
            task.noteLate({ store: name, timestamp, keptIn, isLeftOut: false });
          }
          for (let start = oldest; start < newest; start += advanceMs) {
            add(record, id, start, start + sizeMs);
          }
        }
        add(record, id, newest, newestEnd);
      };

      const fire = (key: string, dueAt: number): void => {
        const id = key.slice(key.indexOf("|") + 1);
        const end = dueAt - graceMs;
        const start = Number(key.slice(0, key.indexOf("|")));
        const value = { start, end, result: codec.read(state.get(key) as string) };
        state.delete(key);
        emitFinal({ key: readKey(id), value, timestamp: end - 1, headers: [] }, id);
      };

      return { inputs: [push], fire };
    },
  };
  return outputOf(node, 1, graceMs);
}
