// The form of the four tables: reads, waits, writes and callbacks. A row is one public way to do the
// thing, and a column is a rule. `NAME/index.ts` exports a `table`, and `NAME.test.ts` runs it.

import { describe, expect, it } from "vitest";
import { load, ownRoot } from "../releases/checkout.js";

/** The SDK of this checkout, or that of a release. */
export type Sdk = typeof import("millrace");

export interface Check {
  /** Resolves to plain data of what a program can see. It asserts nothing. */
  run(sdk: Sdk): Promise<unknown>;
  /** What the rule demands. It may contain matchers such as `expect.stringMatching`. */
  readonly expected: unknown;
}

/** A check, or one sentence that says why the rule does not apply. */
export type Cell = Check | string;

export interface Row {
  /** The public names that the row stands for: `KeyLog.read`, `pipeRecords`, `GET /v1/topics/{topic}/records`. */
  readonly covers: readonly string[];
  /** One cell for each column. */
  readonly cells: Readonly<Record<string, Cell>>;
}

export interface Table {
  readonly columns: readonly string[];
  readonly rows: Readonly<Record<string, Row>>;
}

/** Returns the table that applies each rule to each way. */
export function crossed<Way extends Pick<Row, "covers">>(
  ways: Record<string, Way>,
  rules: Record<string, (way: Way) => Cell>,
): Table {
  const rowOf = (way: Way): Row => ({
    covers: way.covers,
    cells: Object.fromEntries(Object.entries(rules).map(([name, rule]) => [name, rule(way)])),
  });
  const rows = Object.entries(ways).map(([name, way]) => [name, rowOf(way)]);
  return { columns: Object.keys(rules), rows: Object.fromEntries(rows) };
}

/** Returns the cells that run, each with its place. */
export function checksOf({ rows }: Table): (Check & { row: string; column: string })[] {
  return Object.entries(rows).flatMap(([row, { cells }]) =>
    Object.entries(cells).flatMap(([column, cell]) =>
      typeof cell === "string" ? [] : [{ ...cell, row, column }],
    ),
  );
}

/** Defines one test for each check. `MILLRACE_TABLES_SDK` names a built checkout whose SDK runs them. */
export function testTable(table: Table): void {
  const root = process.env["MILLRACE_TABLES_SDK"] ?? ownRoot;
  const checks = checksOf(table);

  it("has a cell for each row and column", () => {
    for (const [row, { cells }] of Object.entries(table.rows)) {
      expect(Object.keys(cells).sort(), row).toEqual([...table.columns].sort());
    }
  });

  describe.each([...new Set(checks.map(({ row }) => row))])("%s", (name) => {
    for (const { column, expected, run } of checks.filter(({ row }) => row === name)) {
      it(column, async ({ task }) => {
        // `npm run test:behaviour` compares these notes between two releases.
        Object.assign(task.meta, { row: name });
        const seen = await run(await load(root, "apps/sdk"));
        Object.assign(task.meta, { seen });
        expect(seen).toEqual(expected);
      });
    }
  });
}
