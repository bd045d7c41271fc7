// node bench/dist/record-ids.js [--against CHECKOUT] [--rounds 8] [--ids 100000,1000000]
//
// The cost of record ids. With --against, this checkout and another built one take turns in producing
// records without ids, each with its own broker and SDK. Then one partition gets the given numbers of
// ids, for the memory of its index and the time that the index adds to a start and a failover. Linux.

import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { ClusterProcesses } from "@millrace/tests/cluster-processes";
import { Millrace, type Producer, type ProducerRecord } from "millrace";
import { processFigures } from "./process-figures.js";
import { ScratchBroker } from "./scratch-broker.js";

const topic = "bench";
const value = new Uint8Array(100).fill(120);
const LIST_RECORDS = 1_000;
const LISTS_IN_FLIGHT = 8;
const TURN_RECORDS = 500_000;
const TURNS_PER_ROUND = 4;

const { values: options } = parseArgs({
  options: {
    against: { type: "string" },
    rounds: { type: "string", default: "8" },
    ids: { type: "string", default: "100000,1000000" },
  },
});

async function millisecondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}

/** Returns the records per second. */
async function fill(
  producer: Producer,
  count: number,
  next: () => ProducerRecord,
): Promise<number> {
  let left = count;
  const sendLists = async (): Promise<void> => {
    while (left > 0) {
      const length = Math.min(left, LIST_RECORDS);
      left -= length;
      await producer.send(Array.from({ length }, next));
    }
  };
  const ms = await millisecondsOf(() =>
    Promise.all(Array.from({ length: LISTS_IN_FLIGHT }, sendLists)),
  );
  return (1_000 * count) / ms;
}

interface Side extends AsyncDisposable {
  /** Returns the records per second. */
  turn(): Promise<number>;
}

async function startSide(checkout: string): Promise<Side> {
  const sdkUrl = pathToFileURL(resolve(checkout, "apps/sdk/dist/index.js"));
  const sdk: { Millrace: typeof Millrace } = await import(sdkUrl.href);
  const broker = await ScratchBroker.start({
    cli: resolve(checkout, "packages/cli/dist/main.cjs"),
  });
  const client = new sdk.Millrace(broker.url);
  const producer = client.producer();
  return {
    async turn() {
      await client.admin().createTopic(topic, { partitions: 1, ifNotExists: true });
      return await fill(producer, TURN_RECORDS, () => ({ topic, value }));
    },
    async [Symbol.asyncDispose]() {
      await client.close();
      await broker[Symbol.asyncDispose]();
    },
  };
}

const quantile = (list: readonly number[], share: number): number =>
  list.toSorted((one, other) => one - other)[Math.floor(list.length * share)] ?? Number.NaN;

/** Each round has new brokers, because two processes of the same code differ in speed. */
async function compareThroughput(against: string): Promise<void> {
  const ownRates: number[] = [];
  const otherRates: number[] = [];
  for (let round = 0; round < Number(options.rounds); round++) {
    await using own = await startSide(fileURLToPath(new URL("../..", import.meta.url)));
    await using other = await startSide(against);
    await own.turn();
    await other.turn();
    for (let turn = 0; turn < TURNS_PER_ROUND; turn++) {
      for (const side of turn % 2 === 0 ? [own, other] : [other, own]) {
        (side === own ? ownRates : otherRates).push(await side.turn());
      }
    }
  }
  const ratios = ownRates.map((rate, index) => rate / (otherRates[index] ?? Number.NaN));
  const [low, median, high] = [0.25, 0.5, 0.75].map((share) => quantile(ratios, share).toFixed(3));
  const [ownRate, otherRate] = [ownRates, otherRates].map((it) => Math.round(quantile(it, 0.5)));
  console.log(`without ids: ${ownRate} records/s here, ${otherRate} in ${against}`);
  console.log(`  ratio of ${ratios.length} pairs: median ${median}, quartiles ${low} and ${high}`);
}

async function indexMegabytes(url: string): Promise<number> {
  const page = await (await fetch(`${url.replace("ws", "http")}/metrics`)).text();
  return Number(/^millrace_record_id_index_bytes (.*)/m.exec(page)?.[1]) / 1e6;
}

/** Kills the leader. A single broker starts again, and in a cluster another one takes over. */
async function measureKill(cluster: ClusterProcesses, count: number): Promise<void> {
  const replicationFactor = cluster.urls.length;
  await using client = new Millrace({ bootstrap: cluster.urls, logger: silentLogger });
  const [admin, producer] = [client.admin(), client.producer()];
  const leader = async (): Promise<number> =>
    cluster.indexOf((await admin.describeTopic(topic)).partitions[0]?.leaderId ?? -1);
  await admin.createTopic(topic, { partitions: 1, replicationFactor });
  const first = { topic, value, recordId: randomUUID() };
  await producer.send(first);
  const rate = await fill(producer, count - 1, () => ({ topic, value, recordId: randomUUID() }));
  await cluster.broker(await leader()).kill("SIGKILL");
  const plainMs = await millisecondsOf(async () => {
    if (replicationFactor === 1) {
      await cluster.start(0);
    }
    await producer.send({ topic, value });
  });
  const { pid, url } = cluster.broker(await leader());
  const before = processFigures(pid).residentMegabytes;
  const loadMs = await millisecondsOf(async () => {
    if ((await producer.send(first)).duplicate !== true) {
      throw new Error("the leader has forgotten the first id");
    }
  });
  const grown = processFigures(pid).residentMegabytes - before;
  const index = await indexMegabytes(url);
  console.log(
    `${count} ids, ${replicationFactor === 1 ? "start" : "failover"}: sent at ${Math.round(rate)} records/s`,
  );
  console.log(
    `  a record without an id after ${plainMs.toFixed(0)} ms, one with an id ${loadMs.toFixed(0)} ms later`,
  );
  console.log(`  index ${index.toFixed(1)} MB; resident memory grew by ${grown.toFixed(1)} MB`);
}

if (options.against !== undefined) {
  await compareThroughput(options.against);
}
for (const brokers of [1, 3]) {
  for (const count of options.ids.split(",").map(Number)) {
    const directory = mkdtempSync(join(tmpdir(), "millrace-bench-"));
    const cluster = await ClusterProcesses.start({ brokers, directory });
    try {
      await measureKill(cluster, count);
    } finally {
      await cluster.killAll();
      rmSync(directory, { recursive: true, force: true });
    }
  }
}
