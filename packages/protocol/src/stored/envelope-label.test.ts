import { expect, it } from "vitest";
import { decodeEnvelope, encodeEnvelope, labelOf } from "../index.js";

const topicId = "0b1f2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d";
const envelope = { topicId, partition: 0, isDelay: false, timeMs: 7, key: null, value: null };

it.each([
  [{ isRemoval: true, topicEnds: [0, -1] }, "69746f706963456e6473820020"],
  [{ isDuplicate: true, checksum: 2 ** 32 }, "6b69734475706c6963617465f5"],
])("stores a receipt with %o", (fields, hex) => {
  const label = { ...labelOf("receipt", "a"), ...fields };
  const bytes = encodeEnvelope({ ...envelope, label });
  expect(Buffer.from(bytes).toString("hex")).toContain(hex);
  expect(decodeEnvelope(bytes).label).toEqual(label);
});
