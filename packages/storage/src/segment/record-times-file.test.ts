import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { decodeMarks, encodeMarks } from "./record-times-file.js";

const { compute } = createSimRuntime().runtime;
const marks = [
  { position: 0, end: 300_000, headerCrc: 0xdeadbeef, maxTimestamp: 1_700_000_000_000 },
  { position: 500_000, end: 600_000, headerCrc: 7, maxTimestamp: 1_700_000_000_001 },
];
const { bytes } = encodeMarks(marks, 0, compute);

it("has the bytes of version 1, also when it grows by a mark", () => {
  expect(bytes.toHex()).toMatchInlineSnapshot(
    `"4d5252540000000100000000000493e0deadbeef0000018bcfe56800c12d101f0007a120000927c0000000070000018bcfe56801e2220e10"`,
  );
  const added = encodeMarks(marks, 1, compute);
  expect(added.bytes).toEqual(bytes.subarray(added.position));
  expect(decodeMarks(bytes, compute)).toEqual(marks);
});

it("gives only the marks before a cut or a changed byte", () => {
  for (const at of bytes.keys()) {
    const before = marks.slice(0, at < 32 ? 0 : 1);
    expect(decodeMarks(bytes.subarray(0, at), compute)).toEqual(before);
    expect(decodeMarks(bytes.with(at, bytes[at] ^ 1), compute)).toEqual(before);
  }
});
