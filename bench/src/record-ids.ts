// node bench/dist/record-ids.js [--ids 100000,1000000]
//
// The cost of record ids. One partition gets the given numbers of ids, for the memory of its index and
// the time that the index adds to a start and a failover. Linux.

import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { ClusterProcesses } from "@millrace/tests/cluster-processes";
import { processFigures } from "@millrace/tests/proc";
import { Millrace, type Producer, type ProducerRecord } from "millrace";

const topic = "bench";
const value = new Uint8Array(100).fill(120);
const LIST_RECORDS = 1_000;
const LISTS_IN_FLIGHT = 8;

const { values: options } = parseArgs({
  options: {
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
