import { readBatchHeader } from "@millrace/protocol";
import { crc32c } from "@millrace/runtime";
import { expect, it } from "vitest";
import { footerBatch, headerBatch, SnapshotSequence } from "./state-snapshot-format.js";

const options = { id: { endOffset: 9, epoch: 1 }, timestampMs: 0, compute: { crc32c } };
const header = headerBatch(options);
const accept = (sequence, batch, changes = {}) =>
  sequence.accept({ ...readBatchHeader(batch), ...changes }, batch);

it("refuses a snapshot that begins with its footer", () => {
  const footer = footerBatch({ ...options, baseOffset: 0 });
  expect(accept(new SnapshotSequence(options.id), footer)).toContain("its header is missing");
});

it("refuses a compressed batch, and a second header", () => {
  const sequence = new SnapshotSequence(options.id);
  expect(accept(sequence, header, { codec: "gzip" })).toContain("compressed");
  expect(accept(sequence, header)).toBeUndefined();
  expect(accept(sequence, header, { baseOffset: 1, lastOffset: 1 })).toBe(
    "its footer is malformed",
  );
});
