import { Command } from "commander";
import { expect, it } from "vitest";
import { noteAssumptions } from "./assumptions.js";
import { parseFrom } from "./parse.js";

function notesFor(text: string): string[] {
  const notes: string[] = [];
  const command = new Command().option("--from <position>", "", parseFrom);
  noteAssumptions(command, (line) => notes.push(line));
  command.parse(["--from", text], { from: "user" });
  return notes;
}

it.each(["2026-03-05", "2026-03-05 12:00", "timestamp:2026-03-05", "yesterday"])(
  "names the zone that it assumes for %s",
  (text) => {
    expect(notesFor(text)).toEqual([
      expect.stringMatching(/no time zone, .* (UTC|[+-]\d\d:\d\d)\.$/),
    ]);
  },
);

it.each([
  "2026-03-05T12:00Z",
  "2026-03-05 UTC",
  "10m",
  "1h30m ago",
  "now",
  "earliest",
  "offset:12",
  "last:10",
  "1772668800",
  "timestamp:1772668800s",
])("prints nothing for %s", (text) => {
  expect(notesFor(text)).toEqual([]);
});
