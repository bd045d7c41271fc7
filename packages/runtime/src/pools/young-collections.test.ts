import * as fc from "fast-check";
import { expect, it } from "vitest";
import { YoungMap, YoungSet } from "./young-collections.js";

it("keeps the members and the order of a Set and a Map through many moves", async () => {
  const [set, nativeSet] = [new YoungSet<number>(), new Set<number>()];
  const [map, nativeMap] = [new YoungMap<number, number>(), new Map<number, number>()];
  for (let step = 0; step < 2_000; step++) {
    const [added, removed] = [(step * 7) % 23, (step * 11) % 23];
    for (const each of [set, nativeSet]) {
      each.add(added);
    }
    for (const each of [map, nativeMap]) {
      each.set(added, step);
    }
    expect([set.delete(removed), map.delete(removed)]).toEqual([
      nativeSet.delete(removed),
      nativeMap.delete(removed),
    ]);
    for (const each of step % 300 === 0 ? [set, nativeSet, map, nativeMap] : []) {
      each.clear();
    }
    await Promise.resolve();
    expect([[...set], [...map], set.size]).toEqual([
      [...nativeSet],
      [...nativeMap],
      nativeSet.size,
    ]);
  }
});

it("lets a loop see the changes that it makes, however many", () => {
  const set = new YoungSet<number>();
  set.add(0);
  const visited = [];
  for (const item of set) {
    visited.push(item);
    set.delete(item);
    if (item < 99) {
      set.add(item + 1);
    }
  }
  expect(visited).toHaveLength(100);
});

it("moves its members into a new collection after enough removals", async () => {
  const set = new YoungSet<number>();
  for (let item = 0; item < 100; item++) {
    set.add(item);
    set.delete(item - 1);
  }
  const first = set.others;
  await Promise.resolve();
  expect(set.others).not.toBe(first);
  expect([...set]).toEqual([99]);
});

it("iterates like the native collections, whatever changes between two steps", async () => {
  const steps = fc.array(
    fc.tuple(
      fc.constantFrom("add", "add", "delete", "delete", "next", "next", "clear"),
      fc.constantFrom(undefined, 1, 2),
    ),
    { minLength: 40 },
  );
  const play = (set, map, list) => {
    let loops = [set[Symbol.iterator](), map[Symbol.iterator]()];
    return list.map(([action, key], index) => {
      if (action === "next") {
        const results = loops.map((loop) => loop.next());
        loops = results[0].done ? [set[Symbol.iterator](), map[Symbol.iterator]()] : loops;
        return results;
      }
      set[action](key);
      map[action === "add" ? "set" : action](key, index);
      const members = set.toArray?.() ?? [...set];
      return [members, set.size, set.has(undefined), map.get(1), [...map.values()]];
    });
  };
  await fc.assert(
    fc.property(steps, (list) => {
      expect(play(new YoungSet(), new YoungMap(), list)).toEqual(play(new Set(), new Map(), list));
    }),
  );
});
