// npm run verify -- streams-disaster
//
// Real processes: 200,000 flights flow through the flights application on three brokers, which lose
// all their disks half way. The application continues on a restored broker or a promoted mirror,
// with its old disk store if it has one. Exit code 1 when a result differs from SQL over the
// surviving input.

import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { type Flight, loadDemoFlights } from "../../support/flights/flights.js";
import { FlightsRun } from "../../support/flights/flights-run.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { randomFrom } from "../rig/random.js";
import { countRecords } from "../rig/reading.js";
import { Rig } from "../rig/rig.js";
import { WorkerProcess } from "../rig/worker-process.js";

const PROGRESS_TIMEOUT_MS = 120_000;
const SLICES = 100;
const WORKER = new URL("flights-worker.js", import.meta.url);
const CLI = fileURLToPath(new URL("../../../../packages/cli/dist/main.cjs", import.meta.url));

const about = "Removes all disks under a stream application, and continues on a copy.";
const {
  flights: count,
  rounds,
  seed,
  store,
  way,
} = commandOptions("streams-disaster", about, {
  way: { kind: "text", of: ["restore", "promote"], default: "restore", help: "the recovery" },
  store: { kind: "text", of: ["disk", "memory"], default: "disk", help: "the state's place" },
  rounds: { kind: "count", default: 10, help: "how many disasters" },
  flights: { kind: "count", default: 200_000, help: "how many flights in each" },
  seed: { kind: "seed", help: "the same moments again" },
});
const random = randomFrom(seed);
const flights = loadDemoFlights(count);

const millrace = (...argv: string[]): Promise<unknown> =>
  promisify(execFile)(process.execPath, [CLI, ...argv]);

const startWorker = (url: string, folder: string): WorkerProcess =>
  new WorkerProcess(WORKER, [url, ...(store === "disk" ? [join(folder, "state")] : [])]);

/** Waits for a number of results, as long as new ones keep arriving. */
async function untilResults({ results }: FlightsRun, wanted: number): Promise<void> {
  let last = { count: -1, atMs: 0 };
  while (results.length < wanted) {
    last =
      results.length === last.count ? last : { count: results.length, atMs: performance.now() };
    if (performance.now() - last.atMs > PROGRESS_TIMEOUT_MS) {
      return;
    }
    await sleep(20);
  }
}

async function storedFlights(client: Millrace): Promise<Flight[]> {
  const stored: Flight[] = [];
  const total = await countRecords(client, "flights");
  for await (const record of client.consumer({ topics: "flights", from: "earliest" })) {
    if (stored.push(record.json() as Flight) === total) {
      break;
    }
  }
  return stored;
}

/** Waits until the mirror has a cut of this moment. A small run could end before its first one. */
async function untilCut({ url }: BrokerProcess): Promise<void> {
  await using client = new Millrace({ bootstrap: url, logger: silentLogger });
  const sinceMs = Date.now();
  while (((await client.admin().mirrors.list())[0]?.cutTimeMs ?? 0) < sinceMs) {
    if (Date.now() - sinceMs > PROGRESS_TIMEOUT_MS) {
      throw new Error("the mirror has got no cut of its source");
    }
    await sleep(200);
  }
}

/** Runs the application until the disaster. Returns the run, with the flights that it has not sent. */
async function runUntilDisaster(folder: string, standby: BrokerProcess | undefined) {
  const backups = [
    `remote.storage.url=${pathToFileURL(join(folder, "store")).href}`,
    "remote.storage.backup.interval.ms=1000",
  ];
  const directory = join(folder, "cluster");
  const settings = standby === undefined ? backups.flatMap((it) => ["--set", it]) : [];
  await using rig = await Rig.start({ brokers: 3, directory, arguments: settings });
  const { client, url } = rig;
  const run = new FlightsRun(client, flights, random);
  await run.createTopics({ partitions: 4, replicationFactor: 3 });
  await (standby && millrace("mirrors", "create", "*", "--from", url, "-b", standby.url));
  using _worker = startWorker(url, folder);
  run.collect().catch(() => undefined);
  const lastSlice = SLICES * (0.45 + 0.1 * random());
  for (let slice = 0; slice < lastSlice; slice++) {
    // Each flight has at least one result, so the application is never far behind or idle.
    await untilResults(run, ((slice - 1) * count) / SLICES);
    await run.send(Math.ceil(count / SLICES));
    if (standby !== undefined && slice === SLICES / 4) {
      await untilCut(standby);
    }
  }
  return run;
}

async function recover(folder: string, standby: BrokerProcess | undefined): Promise<BrokerProcess> {
  if (standby !== undefined) {
    await millrace("mirrors", "promote", "*", "--now", "--consistent", "-b", standby.url);
    return standby;
  }
  const dataDirectory = join(folder, "restored");
  await millrace("restore", join(folder, "store"), "--data-dir", dataDirectory);
  return await BrokerProcess.start({ dataDirectory });
}

/** Returns whether all results are right. */
async function survives(round: number): Promise<boolean> {
  const folder = scratchFolder("streams-disaster");
  const standby =
    way === "promote"
      ? await BrokerProcess.start({ dataDirectory: join(folder, "standby") })
      : undefined;
  const before = await runUntilDisaster(folder, standby);
  rmSync(join(folder, "cluster"), { recursive: true });
  const broker = await recover(folder, standby);
  const client = new Millrace({ bootstrap: broker.url, logger: silentLogger });
  const worker = startWorker(broker.url, folder);
  try {
    const kept = await storedFlights(client);
    const run = before.continuedOn(client, kept);
    const collecting = run.collect();
    await run.finish();
    await untilResults(run, run.expected.length);
    // A surplus result would follow within a few commits.
    await sleep(1_000);
    await client.close();
    await collecting;
    const { problem } = run;
    const outcome = problem ?? `all ${run.expected.length} results equal those of SQL`;
    const sent = count - before.unsentCount;
    console.log(`round ${round}/${rounds}: ${kept.length} of ${sent} flights kept; ${outcome}`);
    return problem === undefined;
  } finally {
    worker[Symbol.dispose]();
    await broker.kill();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

let right = 0;
for (let round = 1; round <= rounds; round++) {
  right += Number(await survives(round));
}
console.log(`${right} of ${rounds} right after ${way} (seed ${seed})`);
process.exitCode = right === rounds ? 0 : 1;
