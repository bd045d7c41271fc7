import { inSlices } from "@millrace/runtime";
import { expect, it } from "vitest";
import { OrderedSchedules } from "./ordered-schedules.js";

const atOnce = (steps) => inSlices(steps, () => undefined);

it("lists all pages in order, with about one visit of each schedule", async () => {
  const ordered = new OrderedSchedules();
  const all = Array.from({ length: 6_000 }, (_, offset) => ({
    id: `id-${(offset * 7_919) % 6_000}`,
    offset,
  }));
  for (const item of all) {
    ordered.add(item);
  }
  for (const item of all.filter(({ id }) => id < "id-3")) {
    ordered.delete(item);
  }
  const ids = [];
  let visits = 0;
  for (let hasMore = true; hasMore;) {
    const page = await atOnce(ordered.page(ids.at(-1) ?? "", 100, () => ++visits > 0));
    ids.push(...page.items.map(({ id }) => id));
    ({ hasMore } = page);
  }
  expect(ids).toEqual(all.flatMap(({ id }) => (id < "id-3" ? [] : id)).sort());
  expect(visits).toBeLessThan(1.1 * ids.length);
});

it.each([
  ["", 1, ["a"], true],
  ["", 2, ["a"], true],
  ["", 3, ["a", "b", "b"], true],
  ["a", 1, ["b", "b"], true],
  ["b", 1, ["c"], false],
])("ends a page between two ids: after %j, at most %i", async (after, limit, ids, hasMore) => {
  const ordered = new OrderedSchedules();
  for (const [offset, id] of ["b", "c", "a", "b"].entries()) {
    ordered.add({ id, offset });
  }
  const page = await atOnce(ordered.page(after, limit, () => true));
  expect([page.items.map(({ id }) => id), page.hasMore]).toEqual([ids, hasMore]);
});

it("pauses in a long search, and misses nothing when schedules leave meanwhile", async () => {
  const ordered = new OrderedSchedules();
  const all = Array.from({ length: 9_000 }, (_, offset) => ({ id: `${1e4 + offset}`, offset }));
  for (const item of all) {
    ordered.add(item);
  }
  const isRare = ({ offset }) => offset % 1_000 === 999;
  const leaving = all.filter((item) => !isRare(item));
  let [visits, mostVisits] = [0, 0];
  const steps = ordered.page("", 100, (item) => ++visits > 0 && isRare(item));
  const page = await inSlices(steps, () => {
    [mostVisits, visits] = [Math.max(mostVisits, visits), 0];
    for (const item of leaving.splice(0, 300)) {
      ordered.delete(item);
    }
  });
  expect(page.items).toEqual(all.filter(isRare));
  expect(Math.max(mostVisits, visits)).toBeLessThanOrEqual(1_024);
});

it("lists a schedule once when it is replaced during a pause", async () => {
  const ordered = new OrderedSchedules();
  const all = Array.from({ length: 3_000 }, (_, offset) => ({ id: `${1e4 + offset}`, offset }));
  for (const item of all) {
    ordered.add(item);
  }
  const visited = [];
  const steps = ordered.page("", 5_000, (item) => visited.push(item) > 0);
  const page = await inSlices(steps, () => {
    const last = visited.at(-1);
    if (last.offset < all.length) {
      ordered.delete(last);
      ordered.add({ ...last, offset: last.offset + all.length });
    }
  });
  expect(page.items.length).toBe(all.length);
});

it("lists all schedules of an id that spans chunks", async () => {
  const ordered = new OrderedSchedules();
  for (let offset = 0; offset < 3_000; offset++) {
    ordered.add({ id: `${1e4 + Math.floor(offset / 3)}`, offset });
  }
  expect((await atOnce(ordered.page("", 5_000, () => true))).items.length).toBe(3_000);
});
