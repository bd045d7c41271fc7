// npm run verify -- soak
//
// Runs a broker at half of the rate that this machine can reach, with small topics whose segments
// are deleted all the time. Meanwhile clients, topics, transactions and group members come and go,
// and every feature has a light client.
//
// The exit code is 1 if the broker's memory, open files, disk use or object store grow, if the group
// falls behind, if a visit fails, or if the producers cannot hold the rate.

import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { withInspector } from "../../support/process/inspector.js";
import { createStore } from "../feature-load/object-store.js";
import { startFeatures } from "./features.js";
import { type FigureName, figures, Gauges, type Readings } from "./figures.js";
import { accounts, events, Load } from "./load.js";
import { grows, type Point, trendOf } from "./trend.js";
import { Visitors } from "./visitors.js";

const about =
  "A busy broker, while clients come and go: do its memory, open files or disk use grow?";
const values = commandOptions("soak", about, {
  minutes: { kind: "amount", default: 60, help: "how long it lasts" },
  brokers: { kind: "count", default: 1, help: "with 3, each partition has three replicas" },
  rate: { kind: "count", help: "records per second; by default half of what the machine can do" },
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
  "metadata.log.max.record.bytes.between.snapshots": 1_048_576,
};

const say = (line: string): void => console.error(line);
const round = (value: number): number => Number(value.toPrecision(3));
const runMs = values.minutes * MINUTE_MS;
/** Of a shorter run nobody could say whether something grows. */
const isJudged = runMs >= COLLECTIONS_MIN * COLLECTION_MS;

/** Looks at the broker until the time is over. Resolves to what was seen after the warm-up. */
async function watch(
  broker: BrokerProcess,
  gauges: Gauges,
): Promise<ReadonlyMap<FigureName, readonly Point[]>> {
  const seen = new Map((Object.keys(figures) as FigureName[]).map((name) => [name, [] as Point[]]));
  const startedAtMs = performance.now();
  const collectionMs = Math.min(COLLECTION_MS, runMs / COLLECTIONS_MIN);
  let collectAtMs = collectionMs;
  for (let atMs = 0; atMs < runMs; ) {
    await sleep(Math.min(SAMPLE_MS, collectionMs));
    atMs = performance.now() - startedAtMs;
    if (!broker.isRunning) {
      throw new Error(`the broker died:\n${broker.log.slice(-4_000)}`);
    }
    const isCollecting = atMs >= collectAtMs;
    const readings: Readings = {
      ...(await gauges.read()),
      ...(isCollecting ? await gauges.readAfterCollection() : {}),
    };
    if (isCollecting) {
      collectAtMs += collectionMs;
      const all = Object.entries(readings).map(([name, value]) => `${name} ${round(value)}`);
      say(`${(atMs / MINUTE_MS).toFixed(1)} min: ${all.join("; ")}`);
    }
    if (atMs >= runMs * WARMUP_SHARE) {
      for (const [name, value] of Object.entries(readings)) {
        seen.get(name as FigureName)?.push({ atMs, value });
      }
    }
  }
  return seen;
}

const directory = scratchFolder("soak");
const store = scratchFolder("soak-store");
const setArguments = Object.entries(settings).flatMap(([key, value]) => [
  "--set",
  `${key}=${value}`,
]);
const cluster = await ClusterProcesses.start({
  brokers: values.brokers,
  directory,
  arguments: [...setArguments, ...createStore(store)],
  environment: withInspector,
});
const broker = cluster.broker(0);
const client = new Millrace({ bootstrap: broker.url, logger: silentLogger });
const sourceBroker = await BrokerProcess.start({
  dataDirectory: scratchFolder("soak-source"),
  arguments: setArguments,
});
const source = {
  url: sourceBroker.url,
  client: new Millrace({ bootstrap: sourceBroker.url, logger: silentLogger }),
};
try {
  for (const { name, ...topic } of [events, accounts]) {
    await client.admin().createTopic(name, topic);
  }
  const gauges = new Gauges(cluster, directory, store);
  const load = new Load(client);
  load.goOnAt(values.rate);
  const features = await startFeatures({ client, store, source });
  const visitors = new Visitors({ client, load, url: new URL(broker.url) }, features);
  // The visitors need much of a small machine, so they already run while its limit is measured.
  await visitors.start();
  // With a given rate, this time only lets the group settle.
  const limit = await load.measureLimit(CALIBRATION_MS);
  const rate = values.rate ?? limit / 2;
  load.goOnAt(rate);
  say(`the soak runs at ${Math.round(rate)} records/s`);
  await gauges.start();
  const [before, startedAtMs] = [load.sent, performance.now()];
  const seen = await watch(broker, gauges);
  const recordsPerSecond = ((load.sent - before) / (performance.now() - startedAtMs)) * 1_000;
  await visitors.stop();
  await load.stop();

  const table = [...seen].map(([name, points]) => {
    const { end, middle, perHour, start } = trendOf(points);
    const noise = figures[name];
    return {
      figure: name,
      start: round(start),
      middle: round(middle),
      end: round(end),
      "per hour": round(perHour),
      verdict:
        noise === undefined || !isJudged ? "" : grows(points, noise) ? "GROWS" : "does not grow",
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
    table.every(({ verdict }) => verdict !== "GROWS") &&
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
} finally {
  await client.close({ timeoutMs: 0 });
  await source.client.close({ timeoutMs: 0 });
  await Promise.all([cluster.killAll(), sourceBroker.kill()]);
}
