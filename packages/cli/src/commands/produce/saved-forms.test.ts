import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { readCsv } from "./csv-input.js";
import { readLines } from "./lines-input.js";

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
])("notes %s", async (_, text, options, line) => {
  expect((await read(readCsv, text, options)).notes).toEqual([expect.stringMatching(line)]);
});

it("keeps carriage returns inside a line that a line feed ends", async () => {
  expect((await read(readLines, "10%\r100%\ndone\n")).values).toEqual(["10%\r100%", "done"]);
});
