// Promise 1: a program that compiles against a release's declarations compiles against today's.
// It reads the built packages.

import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { ownRoot, recordedFiles, recordsFolder } from "./checkout.js";
import { applicationEntries, unpackDeclarations } from "./declarations.js";
import { type TypeChange, typeChanges } from "./type-changes.js";

const folder = realpathSync(mkdtempSync(join(tmpdir(), "millrace-types-")));
afterAll(() => rmSync(folder, { recursive: true }));

const { exceptions, mayGrow } = JSON.parse(
  readFileSync(join(recordsFolder, "type-changes.json"), "utf8"),
);
const growing: string[] = Object.values(mayGrow).flat();
const textOf = ({ place, problem }: TypeChange) => `${place} ${problem}`;

function isAccepted(change: TypeChange, release: string): boolean {
  const [type] = change.place.split(/\W/);
  return (
    (change.isGrowth && growing.includes(type)) ||
    exceptions.some(
      ({ changes, releases = [release] }) =>
        releases.includes(release) &&
        changes.some((pattern) => new RegExp(`^${pattern}`).test(textOf(change))),
    )
  );
}

it.each(recordedFiles("types.br").map(dirname))("the types of %s fit today's", (release) => {
  const root = unpackDeclarations(join(recordsFolder, release, "types.br"), join(folder, release));
  const todays = applicationEntries(ownRoot);
  const entries = [...applicationEntries(root)].map(([entry, released]) => ({
    released,
    today: todays.get(entry) ?? entry,
  }));
  expect(entries.length).toBeGreaterThan(5);
  // Make a new member optional, or give a parameter a wider type: see tests/releases/README.md.
  expect(
    typeChanges(entries)
      .filter((change) => !isAccepted(change, release))
      .map(textOf),
  ).toEqual([]);
});

/** Each row has a declaration of a release, and today's. */
function changesOf(...rows: [string, string][]): string[] {
  const [released, today] = [0, 1].map((side) => {
    const path = join(folder, `${side}.d.mts`);
    writeFileSync(path, rows.map((row) => `export ${row[side]}`).join("\n"));
    return path;
  });
  return typeChanges([{ released, today }])
    .map((change) => `${change.isGrowth ? "growth" : "break"} ${change.place}`)
    .sort();
}

it("accepts the changes that break no program", () => {
  expect(
    changesOf(
      ["interface A { a?: 1 }", "interface A { a?: 1; b?: 2 }"],
      ["class B { #private; a(): B }", "class B { #private; a(more?: A): B; b(): void }"],
      ["function c(a: number): { a: 1 };", "function c(a: number | string): { a: 1; b: 2 };"],
      ["interface D { ms: number }", "interface D<Time = number> { ms: Time }"],
      ["function e(on: (a: 1) => void): void;", "function e(on: (a: 1, b: 2) => void): 3;"],
      ["function f(a: [A]): void;", "function f(a: [A, 2?]): void;"],
      ["function g<T>(): A;", "function g<T>(): A & T;"],
      ['const version = "1";', 'const version = "2";'],
    ),
  ).toEqual([]);
});

it("notices the changes that break a reader, a writer or a caller", () => {
  expect(
    changesOf(
      ["interface A { a: number }", "interface A { a: number | string }"],
      ["class B { a(a: number | string): void }", "class B { a(a: number): void }"],
      ["function c(): Promise<number[]>;", "function c(): Promise<(number | null)[]>;"],
      ["function d(): void;", "function d(a: 1): void;"],
      ["interface E { a: 1 }", "interface E { a: 1; b: 2 }"],
      ["function e(options: E): void;", "function e(options: E): void;"],
      ["interface F { a: 1 }", "interface F { a: 1; b: 2 }"],
      ['type G = "a" | "b";', 'type G = "a" | "b" | "c";'],
      ["type H = { a: 1 } | { b: 1 };", "type H = { a: 1 } | { b: 1 } | { c: 1 };"],
    ),
  ).toEqual([
    "break A.a",
    "break B.a(0)",
    "break E.b",
    "break c()",
    "break d(0)",
    "growth F.b",
    "growth G",
    "growth H",
  ]);
});
