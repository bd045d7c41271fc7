// Writes docs/benchmarks.md and its plots from a file of results, and prints the targets.

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { checkout } from "../places.js";
import { loadResults } from "../results.js";
import { documentOf, olderTargetsText, type PlotLink, targetsText } from "./document.js";

interface DrawnPlot extends PlotLink {
  readonly svg: string;
}

export async function writeReport(file: string): Promise<void> {
  const results = loadResults(file);
  if (results === undefined) {
    throw new Error(`there are no results in ${file}`);
  }
  // The plotting library is large and loaded only for this.
  const specifier = "./plots.js";
  const { drawPlots } = (await import(specifier)) as {
    drawPlots: (from: typeof results) => Promise<DrawnPlot[]>;
  };
  const plots = await drawPlots(results);
  const docs = join(checkout, "docs");
  rmSync(join(docs, "benchmarks"), { recursive: true, force: true });
  mkdirSync(join(docs, "benchmarks"));
  for (const { name, svg } of plots) {
    writeFileSync(join(docs, "benchmarks", `${name}.svg`), `${svg}\n`);
  }
  const resultFile = relative(checkout, file);
  const older = loadResults(join(dirname(file), "older-node.json"));
  writeFileSync(join(docs, "benchmarks.md"), documentOf(results, { plots, resultFile, older }));
  process.stdout.write(targetsText(results));
  if (older !== undefined) {
    process.stdout.write(olderTargetsText(results, older));
  }
  process.stderr.write(`docs/benchmarks.md and ${plots.length} plots are written\n`);
}
