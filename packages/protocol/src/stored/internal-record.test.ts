// Holds records, bytes and `millrace.cddl` together. The keys' bytes can never change: compaction compares them.
// `REWRITE=1` writes the bytes again: then look at the difference before you commit it.

import { readFileSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { decodeCbor, encodeCbor } from "../cbor/codec.js";
import { cddlMismatch } from "../test-support/cddl-match.js";
import { parseCddl } from "../test-support/cddl-parser.js";
import { diagnostic } from "../test-support/diagnostic.js";
import { fromHex, readVectors, toHex } from "../test-support/fixtures.js";
import { withBytes, withoutBytes } from "../test-support/json-bytes.js";
import { decodeGroupRecord, encodeGroupRecord, type GroupRecord } from "./group-record.js";
import type { EncodedInternalRecord } from "./internal-record.js";
import {
  decodeTransactionRecord,
  encodeTransactionRecord,
  type TransactionRecord,
} from "./transaction-record.js";

interface Vector {
  readonly name: string;
  readonly record: GroupRecord | TransactionRecord;
  /** Hex. */
  readonly key: string;
  readonly value: string | null;
  readonly diagnostic: string;
}

const machines = [
  {
    file: "group-records.json",
    encode: encodeGroupRecord as (record: Vector["record"]) => EncodedInternalRecord,
    decode: decodeGroupRecord,
  },
  {
    file: "transaction-records.json",
    encode: encodeTransactionRecord as (record: Vector["record"]) => EncodedInternalRecord,
    decode: decodeTransactionRecord,
  },
];

if (process.env["REWRITE"] === "1") {
  for (const { file, encode } of machines) {
    const written = readVectors<readonly Vector[]>(file, withBytes).map((vector) => {
      const { key, value } = encode(vector.record);
      const items = [key, value].map((bytes) => (bytes === null ? null : decodeCbor(bytes)));
      return {
        ...vector,
        key: toHex(key),
        value: value === null ? null : toHex(value),
        diagnostic: items.map(diagnostic).join(" => "),
      };
    });
    const path = new URL(`../../vectors/${file}`, import.meta.url);
    writeFileSync(path, `${JSON.stringify(written, withoutBytes, 2)}\n`);
  }
}

const rules = parseCddl(readFileSync(new URL("../../millrace.cddl", import.meta.url), "utf8"));

describe.each(machines)("$file", ({ file, encode, decode }) => {
  it.each(readVectors<readonly Vector[]>(file, withBytes))(
    "$name: record, bytes and CDDL agree",
    ({ record, key, value }) => {
      const encoded = encode(record);
      expect(toHex(encoded.key)).toBe(key);
      expect(encoded.value === null ? null : toHex(encoded.value)).toBe(value);
      expect(decode(encoded.key, encoded.value)).toEqual(record);
      const keyRule = `${record.kind}-record-key`;
      expect(cddlMismatch(rules, keyRule, decodeCbor(encoded.key))).toBeUndefined();
      if (encoded.value !== null) {
        const item = decodeCbor(encoded.value) as readonly unknown[];
        expect(cddlMismatch(rules, "internal-record", item)).toBeUndefined();
        expect(cddlMismatch(rules, `${record.kind}-record`, item[2])).toBeUndefined();
      }
    },
  );

  it("leaves the records of others alone", () => {
    expect(decode(encodeCbor([99, "x"]), fromHex("80"))).toBeUndefined();
  });
});

describe("records of groups", () => {
  it("refuse what a newer version wrote, and what is no record", () => {
    const key = encodeCbor([3, "billing"]);
    expect(() => decodeGroupRecord(key, encodeCbor([3, 1, {}]))).toThrow(/UNSUPPORTED_VERSION/);
    expect(() => decodeGroupRecord(null, null)).toThrow(/CORRUPT_MESSAGE/);
    expect(() => decodeGroupRecord(key, fromHex("a0"))).toThrow(/CORRUPT_MESSAGE/);
  });
});
