// The first table of the document: synced Millrace on two versions of Node.js, beside the best
// peer of each workload. Pure.

import type { Results } from "../results.js";
import { defaultRows } from "./columns.js";
import { allSeries, type Figure, figureOf, figures } from "./figures.js";
import { bestPeer, type Column, cell, type Row } from "./tables.js";

interface Line extends Pick<Column, "title" | "workload" | "figure" | "best"> {
  readonly peers: readonly Row[];
}

const shapes = [
  ["100 B", "produce-100b"],
  ["1 KiB, keyed, 1 partition", "partitions-1"],
  ["1 KiB, keyed, 10 partitions", "partitions-10"],
  ["1 KiB, keyed, 100 partitions", "partitions-100"],
  ["1 KiB, keyed, 1,000 partitions", "partitions-1000"],
  ["1 KiB, keyed, lz4", "compress-json-lz4"],
  ["1 KiB, keyed, zstd", "compress-json-zstd"],
] as const;

const rates = (verb: string, figure: Figure): Line[] =>
  shapes.map(([shape, workload]) => ({
    title: `${verb} ${shape}, records/s`,
    workload,
    figure,
    best: "highest",
    peers: defaultRows(),
  }));

const latency = (title: string, workload: string, figure: Figure): Line => ({
  title,
  workload,
  figure,
  best: "lowest",
  peers: allSeries(true),
});

const lines: readonly Line[] = [
  ...rates("write", figures.producedPerSecond),
  ...rates("read", figures.readPerSecond),
  latency("one awaited record, p50 ms", "awaited", figures.callP50),
  latency("end to end at 10,000 records/s, p99 ms", "latency-10000", figures.endToEndP99),
];

/** Returns when a run's first and last measurements began, to the minute. */
export function periodOf({ measurements }: Results): string {
  const times = measurements.map(({ at }) => at.slice(0, 16).replace("T", " ")).toSorted();
  const [first = "", last = ""] = [times.at(0), times.at(-1)];
  return `${first} to ${last.replace(first.slice(0, 11), "")} UTC`;
}

/** `older` is a run of Millrace alone, on an older Node.js. */
export function summaryText(results: Results, older: Results | undefined): string {
  const runs = older === undefined ? [results] : [results, older];
  const rows = lines.flatMap((line) => {
    const peer = bestPeer(results, line.peers, line);
    if (peer === undefined) {
      return [];
    }
    const ours = runs.map((run) => {
      const series = { client: "millrace", durability: "sync" };
      const found = figureOf(run, series, line.workload, line.figure);
      return found === undefined ? "*not run*" : cell(found);
    });
    const name = peer.row.title.replace(/, default$/, "");
    return [`| ${line.title} | ${ours.join(" | ")} | ${cell(peer.spread)} | ${name} |`];
  });
  const otherRun =
    older === undefined
      ? ""
      : `\nThe column for Node.js ${older.machine.node} is from a separate run on the same machine, ${periodOf(older)}.`;
  return [
    `Millrace syncs every write. The peers' rates are at their defaults, without a sync; their latencies are synced.${otherRun}`,
    "",
    `| | ${runs.map(({ machine }) => `Millrace, Node.js ${machine.node}`).join(" | ")} | best peer | |`,
    `| --- |${" ---: |".repeat(runs.length + 1)} --- |`,
    ...rows,
    "",
  ].join("\n");
}
