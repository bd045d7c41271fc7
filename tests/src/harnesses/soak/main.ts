// npm run verify -- soak
//
// Runs a broker at half of the rate that this machine can reach, with small topics whose segments
// are deleted all the time. Meanwhile clients, topics, transactions and group members come and go,
// and every feature has a light client.
//
// The exit code is 1 if a figure of a broker, of the clients or of the cluster passes its bound,
// if a visit fails, or if the producers cannot hold the rate.

import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import type { BrokerProcess } from "../../support/process/broker-process.js";
import { withInspector } from "../../support/process/inspector.js";
import { createStore } from "../rig/object-store.js";
import { Rig } from "../rig/rig.js";
import { startFeatures } from "./features.js";
import { figures, Gauges, type Reading } from "./figures.js";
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
    help: "a folder for heap snapshots after the warm-up and at the end, which show what grows",
  },
  json: { kind: "flag", help: "prints the result as JSON" },
});

const MINUTE_MS = 60_000;
const CALIBRATION_MS = 15_000;
const SAMPLE_MS = 5_000;
/** Caches fill and code is compiled: the first part of the time is not judged. */
const WARMUP_SHARE = 1 / 6;
/** How often garbage is collected for a look at what stays, if the run is long enough. */
const COLLECTION_MS = MINUTE_MS;
const COLLECTIONS_MIN = 12;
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
const round = (value: number): number => Number(value.toPrecision(3));
const runMs = values.minutes * MINUTE_MS;
/** Of a shorter run nobody could say whether something grows. */
const isJudged = runMs >= COLLECTIONS_MIN * COLLECTION_MS;

interface Series extends Omit<Reading, "value"> {
  readonly points: Point[];
}

/** Looks at the processes until the time is over. Resolves to what was seen after the warm-up. */
async function watch(brokers: readonly BrokerProcess[], gauges: Gauges): Promise<Series[]> {
  const seen = new Map<string, Series>();
  const startedAtMs = performance.now();
  const collectionMs = Math.min(COLLECTION_MS, runMs / COLLECTIONS_MIN);
  let collectAtMs = collectionMs;
  for (let atMs = 0; atMs < runMs; ) {
    await sleep(Math.min(SAMPLE_MS, collectionMs));
    atMs = performance.now() - startedAtMs;
    const dead = brokers.find(({ isRunning }) => !isRunning);
    if (dead !== undefined) {
      throw new Error(`a broker died:\n${dead.log.slice(-4_000)}`);
    }
    const readings = await gauges.read();
    if (atMs >= collectAtMs) {
      collectAtMs += collectionMs;
      readings.push(...(await gauges.readAfterCollection()));
      say(`${(atMs / MINUTE_MS).toFixed(1)} min: ${lineOf(readings)}`);
    }
    const isFirstJudged = atMs >= runMs * WARMUP_SHARE && seen.size === 0;
    if (values.snapshots !== undefined && (isFirstJudged || atMs >= runMs)) {
      await gauges.writeSnapshots(values.snapshots, isFirstJudged ? "start" : "end");
    }
    for (const { figure, of, value } of atMs >= runMs * WARMUP_SHARE ? readings : []) {
      const series = seen.get(`${figure} ${of}`) ?? { figure, of, points: [] };
      series.points.push({ atMs, value });
      seen.set(`${figure} ${of}`, series);
    }
  }
  return Object.keys(figures).flatMap((name) =>
    [...seen.values()].filter(({ figure }) => figure === name),
  );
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
const [before, startedAtMs] = [load.sent, performance.now()];
const seen = await watch(
  cluster.urls.map((_, index) => cluster.broker(index)),
  gauges,
);
const recordsPerSecond = ((load.sent - before) / (performance.now() - startedAtMs)) * 1_000;
await visitors.stop();
await load.stop();

const table = seen.map(({ figure, of, points }) => {
  const { end, middle, perHour, start } = trendOf(points);
  const { bound, problem = "ok", smallestLeak } = verdictOn(points, figures[figure]);
  return {
    figure,
    of,
    start: round(start),
    middle: round(middle),
    end: round(end),
    "per hour": round(perHour),
    bound,
    ...(smallestLeak !== undefined && { "smallest leak seen": round(smallestLeak) }),
    verdict: isJudged ? problem : "",
  };
});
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
  : `no visit failed; too short to say whether something grows, which takes ${COLLECTIONS_MIN} minutes`;
if (values.json) {
  console.log(JSON.stringify({ isSound, isJudged, limit, recordsPerSecond, table, visits }));
} else {
  console.table(table);
  console.table(visits);
  console.log(
    `${Math.round(recordsPerSecond)} records/s for ${values.minutes} minutes: ${isSound ? verdict : "see above"}`,
  );
}
process.exitCode = isSound ? 0 : 1;
