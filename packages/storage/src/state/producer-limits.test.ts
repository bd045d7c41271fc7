import { crc32c } from "@millrace/runtime";
import { expect, it } from "vitest";
import { appendFlushed } from "../testdata/harness.js";
import { withLog } from "../testdata/log-scene.js";
import { batchFor } from "../testdata/transactional-log.js";
import { decodeProducerSnapshot, encodeProducerSnapshot } from "./producer-snapshot.js";

it("keeps a producer with an open transaction when there are too many", () =>
  withLog({ storage: { producersPerLogMax: 2 } }, async ({ log }) => {
    const open = batchFor([], {
      kind: "record",
      key: "key",
      value: "value",
      producerId: 1,
      epoch: 0,
    });
    log.append(open, { leaderEpoch: 0 });
    for (const producerId of [2, 3]) {
      await appendFlushed(log, { values: ["value"], producerId, baseSequence: 0 });
    }
    expect([1, 2, 3].filter((id) => log.producers.get(id) !== undefined)).toEqual([1, 3]);
  }));

it.each([
  ["its version", 5, 2],
  ["a higher count", 23, 2],
  ["a lower count", 23, 0],
])("refuses a snapshot with a valid CRC whose size does not fit %s", (_, position, value) => {
  const entry = { producerEpoch: 0, batches: [], lastWriteMs: 0 };
  const bytes = encodeProducerSnapshot({ offset: 1, producers: [[7, entry]] }, { crc32c });
  bytes[position] = value;
  new DataView(bytes.buffer).setUint32(8, crc32c(bytes.subarray(12)));
  expect(decodeProducerSnapshot(bytes, { crc32c })).toBeUndefined();
});
