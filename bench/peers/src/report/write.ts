// Writes benchmarks.md and its plots beside a file of results, and prints the targets.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { clients } from "../clients.js";
import { checkout } from "../places.js";
import { loadResults, type Results } from "../results.js";
import { documentOf, olderTargetsText, type PlotLink, targetsText } from "./document.js";

interface DrawnPlot extends PlotLink {
  readonly svg: string;
}

/** These stretches are too short to warm a JVM up, so only `--sustained` publishes Kafka's figures. */
function withoutKafka(results: Results): Results {
  const isKept = (name: string): boolean =>
    !clients.some((client) => client.name === name && client.server === "kafka");
  const kept = <Value>(entries: Record<string, Value>, keeps = isKept): Record<string, Value> =>
    Object.fromEntries(Object.entries(entries).filter(([name]) => keeps(name)));
  return {
    ...results,
    versions: kept(results.versions),
    configurations: kept(results.configurations, (name) => !name.startsWith("kafka/")),
    measurements: results.measurements.filter(({ client }) => isKept(client)),
  };
}

export async function writeReport(file: string): Promise<void> {
  const all = loadResults(file);
  if (all === undefined) {
    throw new Error(`there are no results in ${file}`);
  }
  const results = withoutKafka(all);
  // The plotting library is large and loaded only for this.
  const specifier = "./plots.js";
  const { drawPlots } = (await import(specifier)) as {
    drawPlots: (from: typeof results) => Promise<DrawnPlot[]>;
  };
  const plots = await drawPlots(results);
  const folder = dirname(file);
  mkdirSync(join(folder, "benchmarks"), { recursive: true });
  for (const { name, svg } of plots) {
    writeFileSync(join(folder, "benchmarks", `${name}.svg`), `${svg}\n`);
  }
  const resultFile = relative(checkout, file);
  const older = loadResults(join(folder, "older-node.json"));
  const page = join(folder, "benchmarks.md");
  writeFileSync(page, documentOf(results, { plots, resultFile, older }));
  process.stdout.write(targetsText(results));
  if (older !== undefined) {
    process.stdout.write(olderTargetsText(results, older));
  }
  process.stderr.write(`${page} and ${plots.length} plots are written\n`);
}
