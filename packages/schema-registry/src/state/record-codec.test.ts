import { createHash } from "node:crypto";
import { Store } from "@millrace/coordinator";
import { expect, it } from "vitest";
import { operations } from "../operations/operations.js";
import { recordCodec } from "./record-codec.js";
import { RegistryState } from "./registry-state.js";

const hashing = { sha256: (bytes) => createHash("sha256").update(bytes).digest() };
const codec = recordCodec(hashing);

it("keeps the highest id when compaction has removed its schema", async () => {
  const state = new RegistryState(new Store(), hashing);
  const compacted = new Map();
  for (const [operation, parameters] of [
    ["register", []],
    ["deleteSubject", []],
    ["deleteSubject", [["permanent", "true"]]],
  ]) {
    const body = JSON.stringify({ schema: '"int"' });
    const call = {
      state,
      hashing,
      subject: "s",
      parameters: new Map(parameters),
      body,
      pause() {},
    };
    for (const record of (await operations[operation](call)).records) {
      state.apply(record);
      const encoded = codec.encode(record);
      compacted.set(String(encoded.key), encoded);
    }
  }
  const replayed = new RegistryState(new Store(), hashing);
  for (const { key, value } of [...compacted.values()].filter(({ value }) => value !== null)) {
    replayed.apply(codec.decode(key, value));
  }
  expect([replayed.subjects(), replayed.maxId]).toEqual([[], 1]);
});

it.each([
  ["{", "{}"],
  ['{"keytype":"SCHEMA","subject":"s"}', "{}"],
  ['{"keytype":"SCHEMA","subject":"s","version":1}', '{"id":1}'],
  ['{"keytype":"MODE"}', '{"mode":"OFF"}'],
])("refuses the key %s with the value %s", (key, value) => {
  expect(() => codec.decode(Buffer.from(key), Buffer.from(value))).toThrow(
    expect.objectContaining({ code: "CORRUPT_MESSAGE" }),
  );
});
