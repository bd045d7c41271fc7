// npm run verify -- soak
//
// Runs a broker at half of the rate that this machine can reach, with small topics whose segments
// are deleted all the time. Meanwhile clients, topics, transactions and group members come and go,
// and every feature has a light client.
//
// The exit code is 1 if a figure of a broker, of the clients or of the cluster passes its bound,
// if a visit fails, or if the producers cannot hold the rate.

import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { withInspector } from "../../support/process/inspector.js";
import { comesTrue } from "../../support/process/until.js";
import { createStore } from "../rig/object-store.js";
import { Rig } from "../rig/rig.js";
import { startFeatures } from "./features.js";
import { figures, Gauges, type Reading } from "./figures.js";
import {
  brokerCaches,
  clientCaches,
  type HeapRow,
  judgeHeaps,
  type Moment,
} from "./heap-growth.js";
import { writeSnapshots } from "./heap-snapshot.js";
import { accounts, events, Load } from "./load.js";
import { type Point, trendOf } from "./trend.js";
import { verdictOn } from "./verdict.js";
import { Visitors } from "./visitors.js";

const about =
  "A busy broker, while clients come and go: do its memory, open files or disk use grow?";
const values = commandOptions("soak", about, {
  minutes: { kind: "amount", default: 60, help: "how long it lasts" },
  brokers: { kind: "count", default: 1, help: "with 3, each partition has three replicas" },
  rate: { kind: "count", help: "records per second; by default half of what the machine can do" },
  leak: {
    kind: "count",
    help: "plants a leak of this many MB an hour in a broker, so the soak must fail",
  },
  snapshots: {
    kind: "text",
    help: "a folder that keeps the heap snapshots, for a closer look",
  },
  json: { kind: "flag", help: "prints the result as JSON" },
});

const MINUTE_MS = 60_000;
const CALIBRATION_MS = 15_000;
const SAMPLE_MS = 5_000;
/** Caches fill and code is compiled: the first part of the time is not judged. */
const WARMUP_SHARE = 1 / 6;
/** A shorter run cannot tell growth from noise. */
const JUDGED_MINUTES_MIN = 12;
const SETTLING_MS = 8_000;
const RETAINERS_SHOWN = 10;
/** Below this share of the rate the machine was saturated, and the figures follow its speed. */
const HELD_SHARE_MIN = 0.95;

const settings = {
  "log.retention.check.interval.ms": 5_000,
  "log.segment.delete.delay.ms": 5_000,
  "log.cleaner.backoff.ms": 5_000,
  // Only a sealed segment is compacted, and the internal topics would take hours to fill one.
  "log.roll.ms": 60_000,
  // Kept tombstones and markers would put each cleaning off longer, and those segments would pile up.
  "log.cleaner.min.cleanable.ratio": 0.01,
  "metadata.log.max.record.bytes.between.snapshots": 1_048_576,
  // With the default size, the uploader's spare buffers make the memory swing by 20 MB.
  "remote.storage.chunk.bytes": 262_144,
};

const say = (line: string): void => console.error(line);
const round = (value: number): number => Number(value.toPrecision(4));
const runMs = values.minutes * MINUTE_MS;
const isJudged = values.minutes >= JUDGED_MINUTES_MIN;

/** It is a class, so that heap-growth.ts can name its points. */
class Series {
  readonly figure: Reading["figure"];
  readonly of: string;
  readonly points: Point[] = [];

  constructor({ figure, of }: Reading) {
    this.figure = figure;
    this.of = of;
  }
}

const seen = new Map<string, Series>();
/** The time and the records of the run, without the pauses for snapshots. */
const run = { atMs: 0, records: 0 };

/** Reads the figures until the run has lasted this share of its time. */
async function watchUntil(share: number): Promise<void> {
  const [sentBefore, startedAtMs] = [load.sent, performance.now() - run.atMs];
  // The delay of a pause does not count.
  await gauges.readDelays();
  while (run.atMs < runMs * share) {
    await sleep(Math.min(SAMPLE_MS, runMs * WARMUP_SHARE));
    const minute = Math.floor(run.atMs / MINUTE_MS);
    run.atMs = performance.now() - startedAtMs;
    const dead = cluster.urls.map((_, index) => cluster.broker(index)).find((it) => !it.isRunning);
    if (dead !== undefined) {
      throw new Error(`a broker died:\n${dead.log.slice(-4_000)}`);
    }
    const readings = await gauges.read();
    if (run.atMs >= Math.min((minute + 1) * MINUTE_MS, runMs * share)) {
      readings.push(...(await gauges.readDelays()));
      say(`${(run.atMs / MINUTE_MS).toFixed(1)} min: ${lineOf(readings)}`);
    }
    for (const reading of share > WARMUP_SHARE ? readings : []) {
      const key = `${reading.figure} ${reading.of}`;
      const series = seen.get(key) ?? new Series(reading);
      series.points.push({ atMs: run.atMs, value: reading.value });
      seen.set(key, series);
    }
  }
  run.records += load.sent - sentBefore;
}

async function takeSnapshots(path: string): ReturnType<typeof writeSnapshots> {
  // The brokers let go of what the last visits have left.
  await sleep(SETTLING_MS);
  const startedAtMs = performance.now();
  const paths = await writeSnapshots(gauges.inspectors, path);
  say(`the heap snapshots took ${Math.round((performance.now() - startedAtMs) / 1_000)} s`);
  // Connections and sessions that the pause has ended come back.
  await sleep(SETTLING_MS);
  await comesTrue(
    async () => {
      const health = await client
        .admin()
        .describeCluster()
        .catch(() => undefined);
      return health?.problems.every(({ severity }) => severity === "notice") === true;
    },
    { pollMs: 1_000 },
  );
  return paths;
}

async function runUntilSnapshots(
  share: number,
  path: string,
): Promise<Record<"brokers" | "clients", Moment>> {
  await watchUntil(share);
  const written = visitors.pauseFor(() => takeSnapshots(path));
  load.pauseUntil(written);
  const { atMs } = run;
  const { brokers, clients } = await written;
  return { brokers: { atMs, paths: brokers }, clients: { atMs, paths: [clients] } };
}

function printable(
  { bound, end, figure, perHour, problem = "ok", start }: HeapRow,
  of: string,
): Record<string, string | number> {
  return {
    figure,
    of,
    start: round(start),
    end: round(end),
    "per hour": round(perHour),
    ...(bound !== "" && { bound, verdict: isJudged ? problem : "" }),
  };
}

function lineOf(readings: readonly Reading[]): string {
  const valuesOf = (name: string): string[] =>
    readings.flatMap(({ figure, value }) => (figure === name ? value.toFixed(1) : []));
  return Object.keys(figures)
    .map((name) => `${name} ${valuesOf(name).join(" ")}`)
    .join("; ");
}

const directory = scratchFolder("soak");
const store = scratchFolder("soak-store");
const setArguments = Object.entries(settings).flatMap(([key, value]) => [
  "--set",
  `${key}=${value}`,
]);
await using rig = await Rig.start({
  brokers: values.brokers,
  directory,
  arguments: [...setArguments, ...createStore(store)],
  environment: withInspector,
});
await using source = await Rig.standalone(scratchFolder("soak-source"), setArguments);
const { client, cluster } = rig;
for (const { name, ...topic } of [events, accounts]) {
  await client.admin().createTopic(name, topic);
}
const gauges = new Gauges(cluster, directory, store);
const load = new Load(client);
load.goOnAt(values.rate);
const features = await startFeatures({ client, store, source });
const url = new URL(cluster.broker(0).url);
const connect = async (): Promise<Millrace> =>
  new Millrace({ bootstrap: url.href, logger: silentLogger });
const visitors = new Visitors({ client, connect, load, url }, features);
// The visitors need much of a small machine, so they already run while its limit is measured.
await visitors.start();
// With a given rate, this time only lets the group settle.
const limit = await load.measureLimit(CALIBRATION_MS);
const rate = values.rate ?? limit / 2;
load.goOnAt(rate);
say(`the soak runs at ${Math.round(rate)} records/s`);
await gauges.start();
if (values.leak !== undefined) {
  await gauges.plantLeak(values.leak);
}
const folder =
  values.snapshots === undefined ? scratchFolder("soak-heaps") : resolve(values.snapshots);
mkdirSync(folder, { recursive: true });
// A snapshot can leave 100 MB of resident memory behind, so none falls into the time that is judged.
const first = await runUntilSnapshots(WARMUP_SHARE, join(folder, "start"));
const last = await runUntilSnapshots(1, join(folder, "end"));
const recordsPerSecond = (run.records / run.atMs) * 1_000;
await visitors.stop();
await load.stop();
// Reading the snapshots blocks the clients for a long time.
await Promise.all([rig[Symbol.asyncDispose](), source[Symbol.asyncDispose]()]);

const heaps = Object.entries({
  brokers: judgeHeaps(first.brokers, last.brokers, brokerCaches),
  clients: judgeHeaps(first.clients, last.clients, clientCaches),
});
const table = [
  ...heaps.flatMap(([of, { rows }]) =>
    rows.map((row) => printable({ ...row, figure: `${row.figure} (MB)` }, of)),
  ),
  ...Object.keys(figures)
    .flatMap((name) => [...seen.values()].filter(({ figure }) => figure === name))
    .map(({ figure, of, points }) =>
      printable({ figure, ...trendOf(points), ...verdictOn(points, figures[figure]) }, of),
    ),
];
const retainers = heaps.flatMap(([of, heap]) =>
  heap.rows[0]?.problem === undefined
    ? []
    : heap.retainers.slice(0, RETAINERS_SHOWN).map((row) => printable(row, of)),
);
const visits = Object.fromEntries(visitors.tallies);
const isRateHeld = recordsPerSecond >= rate * HELD_SHARE_MIN;
if (!isRateHeld) {
  say(
    `The producers held only ${Math.round(recordsPerSecond)} of ${Math.round(rate)} records/s, so the figures say little about growth. Use an idle machine, or a lower --rate.`,
  );
}
const isSound =
  isRateHeld &&
  (!isJudged || table.every(({ verdict }) => verdict === "ok")) &&
  [...visitors.tallies.values()].every(({ failed }) => failed === 0);
const verdict = isJudged
  ? "nothing grows"
  : `no visit failed; too short to say whether something grows, which takes ${JUDGED_MINUTES_MIN} minutes`;
if (values.json) {
  console.log(
    JSON.stringify({ isSound, isJudged, limit, recordsPerSecond, table, retainers, visits }),
  );
} else {
  console.table(table);
  if (retainers.length > 0) {
    console.log("These fields have grown most, in MB:");
    console.table(retainers);
  }
  console.table(visits);
  console.log(
    `${Math.round(recordsPerSecond)} records/s for ${values.minutes} minutes: ${isSound ? verdict : "see above"}`,
  );
}
process.exitCode = isSound ? 0 : 1;
