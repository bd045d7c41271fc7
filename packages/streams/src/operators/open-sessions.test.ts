import { expect, it } from "vitest";
import { OperatorState } from "../state/operator-state.js";
import { entryOf } from "../state/store.js";
import { OpenSessions } from "./open-sessions.js";

function stateOf(stored = new Map<string, string>()) {
  const written = { bytes: 0 };
  const state = new OperatorState("s", {
    store: {
      get: (_, key) => stored.get(key),
      earliest: () => ({ entries: [], isComplete: true }),
    },
    change(_, key, entry) {
      written.bytes += entry?.length ?? 0;
      if (entry === null) {
        stored.delete(key);
      } else {
        stored.set(key, entry);
      }
    },
  });
  return { sessions: () => new OpenSessions(state, "key", 5), state, stored, written };
}

it("agrees with a sorted list, and leaves no page behind", () => {
  const { sessions, state, stored } = stateOf();
  let list = [];
  for (let step = 0; step < 2_000; step++) {
    const from = (step * 7_919) % 10_007;
    const to = from + (step % 97 === 0 ? 300 : step % 3);
    const touched = list.filter(([start, end]) => start <= to && end >= from);
    expect(sessions().within([from, to])).toEqual(touched);
    const span = [Math.min(from, touched[0]?.[0] ?? from), Math.max(to, touched.at(-1)?.[1] ?? to)];
    sessions().replace(span, [[...span, `${step}`]]);
    list = [...list.filter((each) => !touched.includes(each)), [...span, `${step}`]];
    list.sort(([a], [b]) => a - b);
  }
  expect(list.length).toBeGreaterThan(16 * 16);
  for (const session of list) {
    expect(state.dueAt("key")).toBe(session[1] + 5);
    expect(sessions().shift()).toEqual(session);
  }
  expect(stored.size).toBe(0);
});

it("writes about ten times the bytes for ten times the sessions", () => {
  const bytesFor = (count: number) => {
    const { sessions, written } = stateOf();
    for (let at = 1e12; at < 1e12 + count; at++) {
      sessions().replace([at, at], [[at, at, "1"]]);
    }
    return written.bytes;
  };
  expect(bytesFor(4_000)).toBeLessThan(20 * bytesFor(400));
});

it("continues from the one list that 675763c3 has stored", () => {
  const list = Array.from({ length: 1_000 }, (_, at) => [10 * at, 10 * at + 1, `${at}`]);
  const { sessions } = stateOf(new Map([["key", entryOf(JSON.stringify(list), 6)]]));
  expect(sessions().shift()).toEqual(list[0]);
  expect(sessions().within([0, 10_000])).toEqual(list.slice(1));
});
