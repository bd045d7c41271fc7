import { expect, it } from "vitest";
import { expiredInStore, expiredOnDisk } from "./tier-retention.js";

const oldest = { endOffset: 10, newestMs: 1_000, sizeBytes: 100 };
const copy = { startOffset: 0, tier: { endOffset: 20, newestMs: 2_000, sizeBytes: 200, oldest } };

it("keeps an expired segment while the tier before it has a newer record", async () => {
  const log = {
    config: { retentionMs: 500, retentionBytes: -1 },
    expiredEnd: async ({ retentionMs }) => (retentionMs < 0 ? 0 : 30),
  };
  const partition = { log, logStartOffset: 0, wholeLog: { isRemote: () => true } };
  expect(await expiredOnDisk(partition, copy, 2_500)).toBe(0);
  expect(await expiredOnDisk(partition, copy, 2_501)).toBe(30);
});

it.each([
  [{ retentionMs: 500, retentionBytes: -1 }, false],
  [{ retentionMs: 499, retentionBytes: -1 }, true],
  // The first segment is in the tier, so the log has 250 bytes.
  [{ retentionMs: -1, retentionBytes: 151 }, false],
  [{ retentionMs: -1, retentionBytes: 150 }, true],
])("asks the store only if the oldest chunk can go: %j", async (config, isAsked) => {
  const segmentSizes = [
    { baseOffset: 10, sizeBytes: 100 },
    { baseOffset: 20, sizeBytes: 50 },
  ];
  const options = { nowMs: 1_500, openArchive: () => Promise.reject("asked") };
  const end = expiredInStore({ log: { config, segmentSizes } }, copy, options);
  expect(await end.catch((reason) => reason)).toBe(isAsked ? "asked" : 0);
});
