import { expect, it } from "vitest";
import { WaitingBlock } from "./waiting-block.js";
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

it.each([2, 16, 512])("finds names, and comes back from its files, with blocks of %i", (size) => {
  let index = new WaitingRecords(size);
  const live = new Set<number>();
  const namesOf = (offset) => [`id ${(offset * offset) % 401}`, `token ${offset}`];
  const keyOf = (offset) => (offset % 3 === 0 ? new Uint8Array(16).fill(offset) : undefined);
  const found = (name) =>
    index.offsetsOf(index.hashOf(name), name.startsWith("token")).sort((a, b) => a - b);
  for (let offset = 0; offset < 3_000; offset++) {
    const [idHash, ...aliasHashes] = namesOf(offset).map((name) => index.hashOf(name));
    index.add(recordAt(offset), { idHash, aliasHashes, copyKey: keyOf(offset) });
    live.add(offset);
    for (const gone of [(offset * 7_919) % (offset + 13), offset - (offset % 7)]) {
      expect(index.remove(gone) !== undefined).toBe(live.delete(gone));
    }
    const [name] = namesOf(offset + 1);
    expect(found(name)).toEqual([...live].filter((it) => namesOf(it)[0] === name));
    if (offset % 700 === 0) {
      const { blocks } = index;
      index = new WaitingRecords(size);
      index.restore(blocks.map((it) => WaitingBlock.restore(it.state, it.content, size, Number)));
    }
  }
  const records = [...live].map(recordAt);
  expect(index.list(() => true, 3_000)).toEqual(records.sort((a, b) => a.dueAtMs - b.dueAtMs));
  for (const offset of live) {
    expect(found(`token ${offset}`)).toContain(offset);
    expect(found(`token ${offset}`).length).toBeLessThan(4);
    expect(index.copyKeyOf(offset)).toEqual(keyOf(offset));
  }
});

it("keeps the names of a removed record until they are dropped", () => {
  const index = new WaitingRecords(8);
  const hash = index.hashOf("kept");
  for (let offset = 0; offset < 32; offset++) {
    index.add(recordAt(offset), { idHash: offset === 3 ? hash : undefined });
  }
  index.keepNames(3);
  for (let offset = 0; offset < 32; offset++) {
    index.remove(offset);
  }
  expect([index.size, index.get(3), index.offsetsOf(hash)]).toEqual([0, undefined, [3]]);
  index.dropNames(3);
  expect(index.offsetsOf(hash)).toEqual([]);
});

it("holds offsets that are further apart than a block can count", () => {
  const index = new WaitingRecords(8);
  const offsets = [1, 2, 2 ** 32 + 1, 2 ** 32 + 2, 2 ** 40];
  for (const offset of offsets) {
    index.add(recordAt(offset));
  }
  index.remove(2);
  expect([...index.offsetsBefore(Infinity)]).toEqual(offsets.filter((it) => it !== 2));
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
