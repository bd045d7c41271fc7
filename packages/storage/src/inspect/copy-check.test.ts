import {
  batchHeaders,
  decodeRecords,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
} from "@millrace/protocol";
import { createNodeRuntime } from "@millrace/runtime/node";
import { expect, it } from "vitest";
import { CopyCheck } from "./copy-check.js";

const { compute } = createNodeRuntime();

function batchOf(
  value: string,
  { baseSequence = 0, producerEpoch = 0, producerId = 7, timestamp = 1_000 },
) {
  const builder = new RecordBatchBuilder();
  builder.append({ key: null, value: new TextEncoder().encode(value), headers: [], timestamp });
  return builder.build({ compute, producerId, producerEpoch, baseSequence });
}

/** The copy has two equal records. Returns how many of them the partition has, if it has this batch. */
async function storedAfter(batch: Uint8Array): Promise<number> {
  const copy = [0, 1].map((baseSequence) => batchOf("a", { baseSequence }));
  const check = await CopyCheck.open({
    compute,
    place: "orders-0",
    async read(visit) {
      for (const bytes of copy) {
        const [{ header }] = batchHeaders(bytes);
        await visit({
          header,
          records: [...decodeRecords(header, bytes.subarray(RECORD_BATCH_HEADER_BYTES))],
        });
      }
    },
  });
  await check.see(batch);
  return (await check.count()).stored;
}

it.each([
  { batch: "a repeat under the next epoch", value: "a", fields: { producerEpoch: 1 }, stored: 1 },
  { batch: "another value", value: "b", fields: { producerEpoch: 1 }, stored: 0 },
  { batch: "a later send", value: "a", fields: { producerEpoch: 1, timestamp: 1_001 }, stored: 0 },
  {
    batch: "another producer's",
    value: "a",
    fields: { producerEpoch: 1, producerId: 8 },
    stored: 0,
  },
  { batch: "the next of the same epoch", value: "a", fields: { baseSequence: 2 }, stored: 0 },
])("$batch stands for $stored of a copy's records", async ({ fields, stored, value }) => {
  expect(await storedAfter(batchOf(value, fields))).toBe(stored);
});
