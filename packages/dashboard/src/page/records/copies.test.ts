import { decodeRecordLine } from "@millrace/client-core";
import type { ConsumerRecord } from "millrace";
import { expect, test } from "vitest";
import { asCommand, asCsvRows, asJsonLines, CSV_HEAD } from "./copies.js";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const record = {
  topic: "it's",
  partition: 1,
  offset: 7,
  timestamp: 0,
  key: bytes("=1+1"),
  value: bytes('say "hi"'),
  headers: [{ key: "raw", value: new Uint8Array([0, 255]) }],
} as unknown as ConsumerRecord;

test("a spreadsheet gets text, never a formula", () => {
  expect(asCsvRows([record]).trimEnd()).toBe(
    `1970-01-01T00:00:00.000Z,1,7,"'=1+1","say ""hi""","[{""key"":""raw"",""value"":{""base64"":""AP8=""}}]",text,text,,`,
  );
});

test("a shell takes a topic's name literally", () => {
  const name = process.platform === "win32" ? `"it's"` : `"$(printf 'it\\047s')"`;
  expect(asCommand(record, "ws://h:1")).toContain(`consume ${name} --partition 1`);
});

test("JSON lines restore the records, in log order", () => {
  const tombstone = { ...record, offset: 8, value: null } as ConsumerRecord;
  const { headers, key, value } = record;
  expect(asJsonLines([tombstone, record]).trimEnd().split("\n").map(decodeRecordLine)).toEqual([
    { partition: 1, timestamp: 0, key, value, headers },
    { partition: 1, timestamp: 0, key, value: null, headers },
  ]);
});

test("CSV has a byte-order mark, and tells null, empty text, numbers and bytes apart", () => {
  const values = [
    null,
    bytes(""),
    bytes("-5"),
    bytes("-5+1"),
    new Uint8Array([0, 255]),
    new Uint8Array([0, 1]),
  ];
  const csv =
    CSV_HEAD +
    asCsvRows(
      values.map(
        (value) => ({ ...record, key: null, headers: [], value }) as unknown as ConsumerRecord,
      ),
    );
  expect(csv.startsWith("\ufefftime,")).toBe(true);
  expect(
    csv
      .trimEnd()
      .split("\r\n")
      .slice(1)
      .map((row) => row.split(",").slice(4, 8).join()),
  ).toEqual([
    ",,null,null",
    '"",,null,text',
    '"-5",,null,text',
    `"'-5+1",,null,text`,
    '"AP8=",,null,base64',
    '"AAE=",,null,base64',
  ]);
});
