import { expect, it } from "vitest";
import { WaitingRecords } from "./waiting-records.js";

const recordAt = (offset: number) => ({
  offset,
  dueAtMs: (offset * 7_919) % 1_000,
  section: 1 + (offset % 2),
  sizeBytes: 1,
  isLabelled: false,
});

function indexOf(count: number) {
  const index = new WaitingRecords();
  for (let offset = 0; offset < count; offset++) {
    index.add(recordAt(offset));
  }
  return index;
}

it("lists all pages with about one visit of each record", () => {
  const index = indexOf(20_000);
  let visits = 0;
  const next = (after) => index.list(() => ++visits > 0, 100, after);
  let count = 0;
  for (let page = next(undefined); page.length > 0; page = next(page.at(-1))) {
    count += page.length;
  }
  expect(count).toBe(20_000);
  expect(visits).toBeLessThanOrEqual(40_000);
});

it("keeps pages in order while records come and go", () => {
  const index = indexOf(2_000);
  const model = new Map(Array.from({ length: 2_000 }, (_, at) => [at, recordAt(at)]));
  let after = { dueAtMs: -1, offset: -1 };
  for (let round = 0; round < 40; round++) {
    const expected = [...model.values()]
      .filter(
        (it) => it.section === 1 && (it.dueAtMs - after.dueAtMs || it.offset - after.offset) > 0,
      )
      .sort((a, b) => a.dueAtMs - b.dueAtMs || a.offset - b.offset)
      .slice(0, 10);
    expect(index.list((section) => section === 1, 10, after)).toEqual(expected);
    after = expected.at(-1);
    for (let offset = 50 * round; offset < 50 * (round + 1); offset++) {
      index.remove(offset);
      model.delete(offset);
    }
    for (let offset = 2_000 + 20 * round; offset < 2_020 + 20 * round; offset++) {
      index.add(recordAt(offset));
      model.set(offset, recordAt(offset));
    }
  }
});

it.each([1, 7, 100])("behaves as one sorted list with blocks of %i records", (blockRecords) => {
  const index = new WaitingRecords(blockRecords);
  const model = new Map();
  const taken = new Set();
  const inOrder = () =>
    [...model.values()].sort((a, b) => a.dueAtMs - b.dueAtMs || a.offset - b.offset);
  for (let round = 0; round < 30; round++) {
    for (let offset = 40 * round; offset < 40 * (round + 1); offset++) {
      index.add(recordAt(offset));
      model.set(offset, recordAt(offset));
    }
    for (const offset of [...model.keys()].filter((it) => (it * 31 + round) % 5 < round % 5)) {
      expect(index.remove(offset)).toEqual(model.get(offset));
      model.delete(offset);
    }
    const due = inOrder().filter((it) => !taken.has(it.offset) && it.dueAtMs <= 200);
    for (const record of due.slice(0, 3)) {
      expect(index.takeDue(200)).toEqual(record);
      taken.add(record.offset);
    }
    const [after, ...later] = inOrder().slice(2);
    const odd = later.filter(({ section }) => section === 2).slice(0, 5);
    expect(index.list((section) => section === 2, 5, after)).toEqual(odd);
    expect([...index.offsetsBefore(900, 30)]).toEqual(
      [...model.keys()].filter((it) => it >= 30 && it < 900),
    );
    expect(index.size).toBe(model.size);
  }
});

it("passes over the blocks that lack the wanted section", () => {
  const index = new WaitingRecords(1_000);
  for (let offset = 0; offset < 20_000; offset++) {
    index.add({ ...recordAt(offset), section: offset === 5 ? 2 : 1 });
  }
  let visits = 0;
  expect(index.list((section) => ++visits > 0 && section === 2, 100)).toHaveLength(1);
  expect(visits).toBeLessThan(1_100);
});
