// The CPU time of each feature through each interface, beside a baseline, at two sizes and sorted by the
// gap. A baseline is a peer, a library that is called by hand, or Millrace's plain path. All servers sync
// every write. Linux, with redis-server.

import { round, spread } from "@millrace/tests/statistics";
import { optionsOrExit, say } from "./flags.js";
import { commandRows } from "./gaps/commands.js";
import { copyRows } from "./gaps/copies.js";
import { httpRows } from "./gaps/http.js";
import { jobRows } from "./gaps/jobs.js";
import { keyRows } from "./gaps/keys.js";
import { parseOptions, USAGE } from "./gaps/options.js";
import { processingRows } from "./gaps/processing.js";
import { recordRows } from "./gaps/records.js";
import { Rig, type Row, type Step } from "./gaps/rig.js";

const options = optionsOrExit(parseOptions, USAGE);
const rig = await Rig.start(options.seed);
const median = (all: readonly number[]): number => spread(all)?.median ?? Number.NaN;

/** Resolves to the CPU time for one item, in µs. */
async function timed(step: Step, items: number, { isServerOnly = false }: Row): Promise<number> {
  const work = await step(items);
  const before = rig.cpuMicros(isServerOnly);
  await work();
  const micros = rig.cpuMicros(isServerOnly) - before;
  await rig.endTurn();
  return micros / items;
}

async function turns(row: Row, items: number): Promise<{ micros: number[]; ratios: number[] }> {
  const [micros, ratios]: [number[], number[]] = [[], []];
  for (let turn = 0; turn < options.turns; turn++) {
    const own = await timed(row.step, items, row);
    micros.push(own);
    ratios.push(own / (await timed(row.baseline[1], items, row)));
  }
  return { micros, ratios };
}

async function measure(row: Row): Promise<{ ratio: number; cells: object }> {
  const items = Math.ceil(row.items * options.scale);
  // This turn warms both sides up.
  await timed(row.step, items, row);
  await timed(row.baseline[1], items, row);
  const small = await turns(row, Math.ceil(items / 10));
  const large = await turns(row, items);
  const { max = 0, median: ratio = 0, min = 0 } = spread(large.ratios) ?? {};
  const cells = {
    items,
    "µs an item": round(median(large.micros), 1),
    baseline: row.baseline[0],
    ratio: round(ratio, 2),
    range: `${round(min, 2)} to ${round(max, 2)}`,
    "ratio at a tenth": round(median(small.ratios), 2),
  };
  return { ratio, cells };
}

const makers = [jobRows, recordRows, keyRows, processingRows, httpRows, commandRows, copyRows];
const all = makers.flatMap((rowsOf) => rowsOf(rig));
const rows = all.filter(({ name }) => options.only.test(name));
if (rows.length === 0) {
  say(`--only matches none of these rows:\n${all.map(({ name }) => name).join("\n")}`);
  await rig.stop();
  process.exit(64);
}
const results = [];
try {
  for (const [index, row] of rows.entries()) {
    say(`${index + 1} of ${rows.length}: ${row.name}`);
    results.push({ name: row.name, ...(await measure(row)) });
  }
} finally {
  await rig.stop();
}
results.sort((one, other) => other.ratio - one.ratio);
const table = Object.fromEntries(results.map(({ cells, name }) => [name, cells]));
if (options.json) {
  console.log(JSON.stringify(table));
} else {
  console.table(table);
}
