// npm run test:behaviour -- [TABLE...] [--released FOLDER] [--checkout FOLDER]
//
// Runs the tables of tests/src/integration/tables with the previous release's SDK and broker, and with today's. It compares
// what a program can see. Each difference needs a reason in the release's behaviour.json.
// In the table of costs, only a count that has doubled is a difference.
// The release is built from git unless `--released` names a built checkout.
// `--checkout` takes another built checkout in the place of today's.

import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual, parseArgs } from "node:util";
import { previousRelease } from "../tests/dist/integration/releases/checkout.js";
import { buildPreviousRelease } from "./previous-release.js";
import { toolCommand } from "./programs.js";

/**
 * @typedef {{ table: string, row: string, column: string, isRight: boolean, seen: unknown }} Cell
 * @typedef {{ table: string, rows: string[], columns: string[], reason: string }} Entry
 */

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const { positionals, values: flags } = parseArgs({
  allowPositionals: true,
  options: {
    checkout: { type: "string", default: root },
    released: { type: "string" },
  },
});
const tables =
  positionals.length > 0
    ? positionals
    : ["reads", "waits", "writes", "callbacks", "deletions", "costs"];
const scratch = mkdtempSync(join(tmpdir(), "millrace-behaviour-"));
process.on("exit", () => rmSync(scratch, { recursive: true, force: true }));

/**
 * @param {string} checkout whose SDK and broker run the cells
 * @returns {Map<string, Cell>} by their names
 */
function observe(checkout) {
  const report = join(mkdtempSync(join(scratch, "run-")), "report.json");
  const files = tables.map((table) => `tests/src/integration/tables/${table}.test.ts`);
  spawnSync(
    ...toolCommand("vitest", "vitest", [
      "run",
      "--reporter=json",
      `--outputFile=${report}`,
      ...files,
    ]),
    {
      cwd: root,
      env: { ...process.env, MILLRACE_TABLES_SDK: resolve(checkout) },
      stdio: ["ignore", "ignore", "inherit"],
    },
  );
  const { testResults } = JSON.parse(readFileSync(report, "utf8"));
  /** @type {Cell[]} */
  const cells = testResults.flatMap(({ assertionResults, name }) =>
    assertionResults
      .filter(({ meta }) => meta.row !== undefined)
      .map(({ failureMessages, meta, status, title }) => ({
        table: basename(name, ".test.ts"),
        row: meta.row,
        column: title,
        isRight: status === "passed",
        seen: meta.seen ?? failureMessages[0]?.split("\n")[0],
      })),
  );
  for (const table of tables) {
    if (!cells.some((cell) => cell.table === table && cell.isRight)) {
      throw new Error(
        `no cell of the table ${table} passes with ${checkout}; is that checkout built?`,
      );
    }
  }
  return new Map(cells.map((cell) => [`${cell.table} | ${cell.row} | ${cell.column}`, cell]));
}

/** @param {Entry} entry @param {Cell} cell */
const explains = ({ columns, reason, rows, table }, cell) =>
  Boolean(reason) &&
  cell.isRight &&
  table === cell.table &&
  rows.includes(cell.row) &&
  columns.includes(cell.column);

/**
 * A step from none to one, or from one to two, is no doubling.
 * @param {Record<string, number> | undefined} earlier undefined if the release lacks the call
 * @param {Record<string, number>} costs
 */
const hasDoubled = (earlier, costs) =>
  Object.entries(earlier ?? {}).some(
    ([kind, count]) => Number(costs[kind]) >= Math.max(2 * count, count + 2),
  );

const list = join("tests", "releases", previousRelease.version, "behaviour.json");
/** @type {Entry[]} */
const entries = existsSync(join(root, list))
  ? JSON.parse(readFileSync(join(root, list), "utf8"))
  : [];
const released = observe(flags.released ?? buildPreviousRelease());
const today = observe(flags.checkout);
// Two results that both keep the rule differ only where it allows that, as in a message's wording.
const differences = [...today].filter(([name, { isRight, seen, table }]) => {
  const earlier = released.get(name);
  if (table === "costs") {
    return !isRight || hasDoubled(Object(earlier?.seen).costs, Object(seen).costs);
  }
  return !(isRight && earlier?.isRight) && !isDeepStrictEqual(seen, earlier?.seen);
});

let problemCount = 0;
for (const entry of entries.filter(({ table }) => tables.includes(table))) {
  const { length } = differences.filter(([, cell]) => explains(entry, cell));
  console.log(`${length === 0 ? "UNUSED " : ""}${entry.table}, ${length} cells: ${entry.reason}`);
  problemCount += length === 0 ? 1 : 0;
}
for (const [name, cell] of differences) {
  if (!entries.some((entry) => explains(entry, cell))) {
    problemCount += 1;
    console.log(`DIFFERS ${name}`);
    console.log(`  ${previousRelease.version}: ${JSON.stringify(released.get(name)?.seen)}`);
    console.log(`  today: ${JSON.stringify(cell.seen)}`);
  }
}
console.log(`${differences.length} of ${today.size} cells differ from ${previousRelease.version}.`);
if (problemCount > 0) {
  console.error(
    `${problemCount} problems: undo each unintended difference, and give the others a reason in ${list}.`,
  );
  process.exitCode = 1;
}
