import { expect, it } from "vitest";
import { WaitingRecords } from "../waiting/waiting-records.js";
import { Listing } from "./listing.js";

function listingOf(count, msPerRecord = 0) {
  const waiting = new WaitingRecords();
  for (let offset = 0; offset < count; offset++) {
    const dueAtMs = (offset * 7919) % count;
    waiting.add({ offset, dueAtMs, section: 1, sizeBytes: 1, isLabelled: false });
  }
  const reads = [];
  let nowMs = 0;
  const read = async (offsets) => {
    reads.push(offsets.length);
    nowMs += offsets.length * msPerRecord;
    return new Map(offsets.map((offset) => [offset, waiting.get(offset)]));
  };
  const clock = { monotonicMs: () => nowMs, setTimer: () => ({ cancel() {} }) };
  const listing = new Listing({ clock, log: { read }, waiting, previewOf: () => {} });
  const page = (after) => listing.page({ isWanted: () => true, limit: 10, after });
  return { page, reads, waiting };
}

it.each([10_000, 100_000])("lists %i records in a bounded number of reads", async (count) => {
  const { page, reads } = listingOf(count);
  const times = [];
  for (let records = await page(); records.length > 0; records = await page(records.at(-1))) {
    times.push(...records.map(({ dueAtMs }) => dueAtMs));
  }
  expect(times).toEqual(Array.from({ length: count }, (_, index) => index));
  expect(reads.length).toBeLessThan(45);
  expect(Math.max(...reads)).toBeLessThanOrEqual(10 + count / 32);
});

it("reads ahead for no longer than a second", async () => {
  const { page, reads } = listingOf(100_000, 5);
  for (let count = 0, records = await page(); count < 200; count++) {
    records = await page(records.at(-1));
  }
  expect(Math.max(...reads)).toBeGreaterThan(100);
  expect(Math.max(...reads)).toBeLessThanOrEqual(10 + 200);
});

it("omits a record that was cancelled after it was read ahead", async () => {
  const { page, reads, waiting } = listingOf(10_000);
  const after = (await page((await page((await page()).at(-1))).at(-1))).at(-1);
  const [cancelled] = await page(after);
  waiting.remove(cancelled.offset);
  expect((await page(after))[0].dueAtMs).toBe(cancelled.dueAtMs + 1);
  expect(reads).toEqual([10, 10, 30]);
});
