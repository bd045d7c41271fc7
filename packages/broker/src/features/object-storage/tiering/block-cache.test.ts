import { expect, it } from "vitest";
import { BlockCache } from "./block-cache.js";

/** The cache has room for two of these blocks. A sleep moves the time at once. */
function scene() {
  let nowMs = 0;
  const sleep = async (delayMs: number) => {
    nowMs += delayMs;
  };
  const cache = new BlockCache({ monotonicMs: () => nowMs, sleep }, new AbortController().signal);
  const log = { leaderEpoch: 0 };
  const downloads: [number, number][] = [];
  const block = (offset: number) => [
    log,
    { name: `${offset}`, startOffset: offset, endOffset: offset + 1, sizeBytes: 32 * 2 ** 20 },
    async () => downloads.push([offset, nowMs]),
  ];
  return { block, cache, downloads, log, sleep };
}

it("keeps unread blocks for two seconds, and serves the waiting readers in order", async () => {
  const { block, cache, downloads } = scene();
  await Promise.all([0, 1, 1, 2, 3].map((offset) => cache.add(...block(offset))));
  expect(downloads).toEqual([
    [0, 0],
    [1, 0],
    [2, 2_000],
    [3, 2_000],
  ]);
});

it("evicts the block that was used longest ago", async () => {
  const { block, cache, log, sleep } = scene();
  await cache.add(...block(0));
  await cache.add(...block(1));
  await sleep(2_000);
  cache.find(log, 0);
  await cache.add(...block(2));
  expect([0, 1, 2].filter((offset) => cache.find(log, offset))).toEqual([0, 2]);
});

it("prefetches only while no reader waits", async () => {
  const { block, cache, downloads } = scene();
  const added = cache.add(...block(0));
  cache.prefetch(...block(1));
  await added;
  cache.prefetch(...block(2));
  expect(downloads.map(([offset]) => offset)).toEqual([0, 2]);
});

it("serves no block of an earlier leadership", async () => {
  const { block, cache, log } = scene();
  await cache.add(...block(0));
  log.leaderEpoch++;
  expect(cache.find(log, 0)).toBeUndefined();
});

it("reuses the memory of an evicted block only after its last reader", async () => {
  const { cache, log, sleep } = scene();
  const download = async (offset: number) => {
    const place = { name: `${offset}`, startOffset: offset, endOffset: offset + 1, sizeBytes: 1e6 };
    const entry = await cache.add(log, place, async (into) => into.buffer);
    return { entry, memory: await entry.loaded };
  };
  const first = await download(0);
  const reader = first.entry.hold.another();
  await sleep(61_000);
  cache.dropIdle();
  expect(first.entry.hold).toBeUndefined();
  expect((await download(1)).memory === first.memory).toBe(false);
  reader.release();
  expect((await download(2)).memory === first.memory).toBe(true);
});
