// npm run verify -- limits
//
// Fills real brokers to a hundredth and a tenth of each limit in rows.ts, and to the whole limit if
// that is quick enough. It prints a line for each run. The exit code is 1 if a run fails, if a cost
// grows faster than the count, or if a turn of a broker's event loop is too long.

import { commandOptions } from "../../support/command/options.js";
import { delayedRows } from "./delayed-rows.js";
import { jobRows } from "./job-rows.js";
import { measure } from "./measure.js";
import type { Row } from "./row.js";
import { rows as otherRows } from "./rows.js";
import { problemsOf, type Run } from "./verdict.js";

const rows = { ...otherRows, ...jobRows, ...delayedRows };

const values = commandOptions("limits", "Do the brokers hold what the manual's limits allow?", {
  rows: { kind: "list", of: Object.keys(rows), help: "the rows to run; by default all" },
  percents: { kind: "list", default: "1,10,100", help: "the sizes, in percent of the limit" },
  brokers: {
    kind: "list",
    of: ["1", "3"],
    default: "1,3",
    help: "1 is restarted, and 3 fail over",
  },
  minutes: { kind: "amount", default: 10, help: "leaves out a size that would take longer" },
});

const columns = [
  "row",
  "brokers",
  "count",
  "held, MB",
  "peak, MB",
  "longest turn, ms",
  "fill, CPU ms",
  "list, CPU ms",
  "health, CPU ms",
  "recovery, CPU ms",
  "recovery, ms",
  "verdict",
];

function print(cells: readonly (string | number)[]): void {
  const texts = cells.map((cell) =>
    typeof cell === "number" ? Math.round(cell).toLocaleString("en-US") : cell,
  );
  console.log(`| ${texts.join(" | ")} |`);
}

/** Resolves to whether all sizes have passed. */
async function runRow(name: string, row: Row, brokers: number): Promise<boolean> {
  let smaller: Run | undefined;
  let msPerItem = 0;
  let isSound = true;
  for (const percent of values.percents) {
    const count = Math.ceil((row.limit * Number(percent)) / 100);
    if (count * msPerItem > values.minutes * 60_000) {
      print([name, brokers, count, `not run: it would take over ${values.minutes} minutes`]);
      break;
    }
    const startedAtMs = performance.now();
    let run: Run;
    try {
      run = { count, ...(await measure(row, count, brokers)) };
    } catch (error) {
      print([name, brokers, count, "failed"]);
      console.error(error);
      return false;
    }
    msPerItem = (performance.now() - startedAtMs) / count;
    const problems = problemsOf(run, smaller);
    const times = [run.fillMs, run.listMs, run.healthMs, run.recoveryMs, run.recoveryWallMs];
    const verdict = [problems.join("; ") || "ok", run.remark].filter(Boolean).join("; ");
    print([name, brokers, count, run.heldMb, run.peakMb, run.turnMs, ...times, verdict]);
    isSound &&= problems.length === 0;
    smaller = run;
  }
  return isSound;
}

print(columns);
print(columns.map(() => "---"));
for (const [name, row] of Object.entries(rows)) {
  for (const brokers of values.rows?.includes(name) === false ? [] : values.brokers) {
    if (!(await runRow(name, row, Number(brokers)))) {
      process.exitCode = 1;
    }
  }
}
