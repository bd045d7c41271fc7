import { createModelRuntime } from "@millrace/models/coordinator";
import { patchBatchPosition, RecordBatchBuilder } from "@millrace/protocol";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { replay, type StoredRecord } from "./replay.js";

const { clock, compute } = createModelRuntime();

const bytesOrNull = (maxLength: number) =>
  fc.option(fc.uint8Array({ maxLength, min: 127, max: 128 }), { freq: 8 });
const record = fc.record({ key: bytesOrNull(2), value: bytesOrNull(6) });
const log = fc.array(fc.array(record, { minLength: 1, maxLength: 8 }), { maxLength: 12 });

async function replayed(batches, isCompacted: boolean): Promise<StoredRecord[]> {
  async function* read() {
    let baseOffset = 0;
    for (const records of batches) {
      const builder = new RecordBatchBuilder();
      for (const each of records) {
        builder.append({ ...each, timestamp: 1_000 + baseOffset });
      }
      const bytes = builder.build({ compute });
      patchBatchPosition(bytes, 0, { baseOffset, leaderEpoch: 0 });
      baseOffset += records.length;
      yield bytes;
      // A log may use its buffer again.
      bytes.fill(0);
    }
  }
  const seen: StoredRecord[] = [];
  const onRecord = (each: StoredRecord) => void seen.push(structuredClone(each));
  await replay({ batches: read(), clock, compute, onRecord, isCompacted });
  return seen;
}

it("replays only the newest record of each key of a compacted log, in order", () =>
  fc.assert(
    fc.property(log, async (batches) => {
      const all = await replayed(batches, false);
      const keys = all.map(({ key }) => key && String(key));
      const newest = all.filter((_, at) => keys[at] === null || keys.lastIndexOf(keys[at]) === at);
      expect(await replayed(batches, true)).toEqual(newest);
    }),
  ));

it("tells long keys apart by their last byte", async () => {
  const keyOf = (last: number) => new Uint8Array(200_000).fill(last, -1);
  const records = [1, 2, 1].map((last) => ({ key: keyOf(last), value: null }));
  const seen = await replayed([records], true);
  expect(seen.map(({ place }) => place.offset)).toEqual([1, 2]);
});
