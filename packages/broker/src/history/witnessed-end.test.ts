import { RecordBatchBuilder } from "@millrace/protocol";
import { expect, it } from "vitest";
import { witnessedEnd } from "./witnessed-end.js";

const MINUTE_MS = 60_000;

/** A log with one record in each batch, at these minutes. */
const logOf = (minutes: number[]) => ({
  logStartOffset: 0,
  highWatermark: minutes.length,
  wholeLog: { searchStart: async (ms: number) => minutes.findIndex((it) => it * MINUTE_MS >= ms) },
  read({ offset }: { offset: number }) {
    const builder = new RecordBatchBuilder();
    builder.append({ key: null, value: "a", timestamp: minutes[offset] * MINUTE_MS });
    const batch = builder.build({ compute: { crc32c: () => 0 } });
    new DataView(batch.buffer, batch.byteOffset).setBigInt64(0, BigInt(offset));
    return { chunks: [batch] };
  },
});

/** The reader has seen the minutes 10, 20, 58, 59 and 60. */
const seen = { offset: 4, timestamp: 60 * MINUTE_MS, latest: 60 * MINUTE_MS };

it.each([
  ["the same records", [10, 20, 58, 59, 60, 61], 5, false, 5],
  ["later records at the lost offsets", [10, 20, 70, 71, 72], 5, false, 2],
  ["records that had waited in a producer", [10, 20, 56, 57, 58], 5, false, 2],
  ["a batch that compaction has shortened", [10, 20, 58, 59, 59], 5, true, 5],
  ["a loss before the copy's own end", [10, 20, 70, 71], 4, false, 2],
  ["only a shorter copy", [10, 20, 58], 3, false, 3],
])("continues rightly after %s", async (_, minutes, end, isCompacted, expected) => {
  expect(await witnessedEnd(logOf(minutes), end, seen, { isCompacted })).toBe(expected);
});

it("finds no loss where compaction has left only the marker behind the batch", async () => {
  const log = logOf([10, 20, 58, 59, 60, 61]);
  const { chunks } = log.read({ offset: 5 });
  const CONTROL_BIT = 0x20;
  chunks[0][22] |= CONTROL_BIT;
  const compacted = { ...log, read: () => ({ chunks }) };
  expect(await witnessedEnd(compacted, 6, seen, { isCompacted: true })).toBe(6);
});
