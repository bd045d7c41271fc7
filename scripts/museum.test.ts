// The museum in docs/internals/verification.md says that each failure has a test of its name.
// The linked files have to hold the names.

import { readFileSync } from "node:fs";
import { expect, it } from "vitest";

const museum = new URL("../docs/internals/verification.md", import.meta.url);
const rows = readFileSync(museum, "utf8")
  .split(/^## /m)
  .filter((section) => section.startsWith("The museum of bugs"))
  .join()
  .split("\n")
  .filter((line) => line.startsWith("| **"))
  .map((line) => {
    const tests = line.split(" | ").at(-1) ?? "";
    return {
      failures: [...line.matchAll(/ \*\*\[?([^\]*]+)/g)].map(([, failure = ""]) => failure),
      files: [...tests.matchAll(/\]\(([^)]+)\)/g)].map(([, path = ""]) => path),
    };
  });

it.each(rows)("$failures: the tests have these names", ({ failures, files }) => {
  const contents = files.map((path) => readFileSync(new URL(path, museum), "utf8"));
  const isNamedIn = (content: string) => failures.some((failure) => content.includes(failure));
  expect(failures.filter((failure) => !contents.join().includes(failure))).toEqual([]);
  expect(files.filter((_, index) => !isNamedIn(contents[index] ?? ""))).toEqual([]);
});
