import { Readable } from "node:stream";
import { loadPartEncoder } from "@millrace/client-schemas";
import { expect, it } from "vitest";
import { readCsv } from "./input/csv-input.js";
import { readLines } from "./input/lines-input.js";

async function read(reader: typeof readCsv | typeof readLines, text: string, options = {}) {
  const notes: string[] = [];
  const values: string[] = [];
  const chunks = Readable.from([Buffer.from(text)]);
  const note = (message: string) => void notes.push(message);
  for await (const { record } of reader(chunks, { topic: "t", ...options }, note)) {
    values.push(Buffer.from(record.value ?? []).toString());
  }
  return { values, notes };
}

it.each([
  ['"id"\r\n"1"\r\n', '{"id":"1"}'],
  ['"id";"n"\r\n"1";"a"\r\n', '{"id":"1","n":"a"}'],
])("skips the type line of Windows PowerShell above %j", async (table, value) => {
  const text = `#TYPE System.Management.Automation.PSCustomObject\r\n${table}`;
  expect((await read(readCsv, text, { headerRow: true })).values).toEqual([value]);
});

it.each([
  ["a repeated header row", "id,n\n1,a\n\ufeffid,n\n", { headerRow: true }, /^line 3 /],
  ["TSV rows that a quote joins", '1\t"open\n2\tclose"\n', { separator: "\t" }, /^line 1 /],
  ["TSV with commas", "id,total\n41,12\n", { separator: "\t", headerRow: true }, /one column/],
  [
    "a column in another letter case than the schema's",
    "id,Total\n1,2\n",
    {
      headerRow: true,
      shapes: { value: { forms: [], names: ["id", "total"], member: () => undefined } },
    },
    /"Total".*"total"/,
  ],
])("notes %s", async (_, text, options, line) => {
  expect((await read(readCsv, text, options)).notes).toEqual([expect.stringMatching(line)]);
});

it("keeps carriage returns inside a line that a line feed ends", async () => {
  expect((await read(readLines, "10%\r100%\ndone\n")).values).toEqual(["10%\r100%", "done"]);
});

it("sends no row of a table with semicolons and decimal commas below a title", async () => {
  const chunks = Readable.from([Buffer.from("Orders\nid;total\n1;12,5\n2;3,5\n")]);
  const rows = readCsv(chunks, { topic: "t", headerRow: true }, () => {});
  await expect(rows.next()).rejects.toThrow(/Line 2/);
});

it("converts a day for a field that counts days", async () => {
  const schema = '{"type":"int","logicalType":"date"}';
  const version = {
    id: 1,
    subject: "t-value",
    version: 1,
    schemaType: "AVRO",
    schema,
    references: [],
  };
  const { shape: date } = await loadPartEncoder({}, version, { part: "value" });
  const options = {
    headerRow: true,
    shapes: { value: { forms: [], names: [], member: () => date } },
  };
  const { notes, values } = await read(readCsv, "day\n2026-03-02\n1969-12-31\n7\n", options);
  expect(values).toEqual(['{"day":20514}', '{"day":-1}', '{"day":7}']);
  expect(notes).toEqual([expect.stringMatching(/^line 4 .*days since 1970/)]);
  await expect(read(readCsv, "day\n2026-06-31\n", options)).rejects.toThrow(/not a date/);
});
