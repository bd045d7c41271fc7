// docs/internals/verification.md names the checks of each guarantee. None may be missing, or have gone.

import { existsSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { seedCounts } from "./ci/steps.js";

const page = new URL("../docs/internals/verification.md", import.meta.url);
const read = (path: string) => readFileSync(new URL(path, page), "utf8");

/** Returns the cells of the rows in a section's tables. */
function rowsIn(text: string, heading: string): string[][] {
  const section = text.split(/^## /m).find((each) => each.startsWith(`${heading}\n`)) ?? "";
  return Array.from(section.matchAll(/^\| (?!---)(.*) \|$(?!\n\| ---)/gm), ([, row]) =>
    row.split(" | "),
  );
}

const proofs = rowsIn(read("verification.md"), "The proof of each guarantee");

it("has a row for each guarantee", () => {
  const guarantees = read("../guarantees.md");
  const recovery = read("../reference/recovery.md");
  const claims = [
    ...rowsIn(guarantees, "What a program can rely on").map(([claim]) => claim),
    ...rowsIn(recovery, "What each way keeps").map(([way]) => way),
    ...Array.from(recovery.matchAll(/^- \*\*(.*?)\*\*/gm), ([, rule]) => rule),
  ];
  expect(claims.length).toBeGreaterThan(30);
  expect(proofs.map(([claim]) => claim)).toEqual(expect.arrayContaining(claims));
});

it("names only checks that exist", () => {
  const checks = proofs.map(([, cell]) => cell).join();
  const files = Array.from(checks.matchAll(/\]\((\.[^)]+)\)/g), ([, path]) => path);
  expect(files.filter((path) => !existsSync(new URL(path, page)))).toEqual([]);
  const harnesses = read("../../scripts/verify.mjs");
  const names = Array.from(checks.matchAll(/`([\w-]+)[^`]*`/g), ([, name]) => name);
  expect(names.filter((name) => !(name in seedCounts || harnesses.includes(`"${name}",`)))).toEqual(
    [],
  );
});
