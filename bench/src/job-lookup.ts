// node bench/dist/job-lookup.js [--jobs 1000000,10000000]
//
// The cost of finding a job after a failover. Three brokers store a queue's jobs, each with an id, and
// the leader is killed. The script then counts the bytes that the new leader reads for its first
// look-ups, and takes its memory. It ends with 1 if they read 2 MB, or if the memory differs by more
// than a fifth between the numbers of jobs. Linux.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { ClusterProcesses } from "@millrace/tests/cluster-processes";
import { processFigures, readMegabytes } from "@millrace/tests/proc";
import { defineQueue, Millrace } from "millrace";

const topic = "jobs";
const value = JSON.stringify("x".repeat(100));
const LIST_RECORDS = 1_000;
const LISTS_IN_FLIGHT = 8;
const READ_MEGABYTES_MAX = 2;
const MEMORY_RATIO_MAX = 1.2;

const { values: options } = parseArgs({
  options: { jobs: { type: "string", default: "1000000,10000000" } },
});

interface Figures {
  readonly readMegabytes: number;
  readonly residentMegabytes: number;
}

async function addJobs(client: Millrace, count: number): Promise<void> {
  const producer = client.producer();
  let next = 0;
  const sendLists = async (): Promise<void> => {
    while (next < count) {
      const length = Math.min(count - next, LIST_RECORDS);
      await producer.send(
        Array.from({ length }, () => ({ topic, value, recordId: `order-${next++}` })),
      );
    }
  };
  await Promise.all(Array.from({ length: LISTS_IN_FLIGHT }, sendLists));
}

/** A merge in the background reads files too, and would be counted for the look-up. */
async function untilQuiet(pid: number): Promise<void> {
  for (let before = -1; readMegabytes(pid) - before > 0.1; await sleep(1_500)) {
    before = readMegabytes(pid);
  }
}

async function measure(cluster: ClusterProcesses, count: number): Promise<Figures> {
  await using client = new Millrace({ bootstrap: cluster.urls, logger: silentLogger });
  const admin = client.admin();
  const leader = async (): Promise<number> =>
    cluster.indexOf((await admin.describeTopic(topic)).partitions[0]?.leaderId ?? -1);
  await admin.createTopic(topic, { partitions: 1, replicationFactor: 3 });
  const queue = client.queue(defineQueue(topic));
  await queue.ready();
  await addJobs(client, count);
  const pids = cluster.urls.map((_, index) => cluster.broker(index).pid);
  await Promise.all(pids.map(untilQuiet));
  // The count begins before the failover, so that no work of the new leader escapes it.
  const readBefore = pids.map(readMegabytes);
  await cluster.broker(await leader()).kill("SIGKILL");
  const expected = { "order-0": "waiting", [`order-${count - 1}`]: "waiting", other: "unknown" };
  for (const [id, wanted] of Object.entries(expected)) {
    const { state } = await queue.job(id);
    if (state !== wanted) {
      throw new Error(`job ${id} is ${state}, and should be ${wanted}`);
    }
  }
  const index = await leader();
  const { pid } = cluster.broker(index);
  const { residentMegabytes } = processFigures(pid);
  return { readMegabytes: readMegabytes(pid) - (readBefore[index] ?? 0), residentMegabytes };
}

const all: Figures[] = [];
for (const count of options.jobs.split(",").map(Number)) {
  const directory = mkdtempSync(join(tmpdir(), "millrace-bench-"));
  const cluster = await ClusterProcesses.start({ brokers: 3, directory });
  try {
    const figures = await measure(cluster, count);
    all.push(figures);
    console.log(
      `${count} jobs: the failover and three look-ups read ${figures.readMegabytes.toFixed(2)} MB; the new leader has ${figures.residentMegabytes.toFixed(0)} MB of memory`,
    );
  } finally {
    await cluster.killAll();
    rmSync(directory, { recursive: true, force: true });
  }
}
const memories = all.map((figures) => figures.residentMegabytes);
const ratio = Math.max(...memories) / Math.min(...memories);
console.log(`ratio of the largest memory to the smallest: ${ratio.toFixed(2)}`);
const readsLittle = all.every((figures) => figures.readMegabytes < READ_MEGABYTES_MAX);
process.exitCode = readsLittle && ratio <= MEMORY_RATIO_MAX ? 0 : 1;
