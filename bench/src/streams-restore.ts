// Measures the restore of a stream application's state: 100,000 and 1,000,000 keys into each store,
// a restart of the disk store, and a state of five times the heap limit. Each run is a process.
// Run: node bench/dist/streams-restore.js

import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { getHeapStatistics } from "node:v8";
import { Streams } from "@millrace/streams";
import { diskStore } from "@millrace/streams/disk";
import { Millrace, text } from "millrace";
import { ScratchBroker } from "./scratch-broker.js";

const PARTITIONS = 4;
const SEND_RECORDS = 10_000;
const SMALL_HEAP = ["--max-old-space-size=80", "--max-semi-space-size=4"];

interface Job {
  readonly url: string;
  readonly name: string;
  /** The length of each key's state. */
  readonly stateBytes: number;
  /** The number of new records. A record holds the round that its key's state must show. */
  readonly records: number;
  readonly directory?: string;
}

async function runJob({ url, name, stateBytes, records, directory }: Job): Promise<object> {
  await using client = new Millrace(url);
  const app = new Streams({
    client,
    name,
    store: directory === undefined ? undefined : diskStore({ directory }),
  });
  app.stream(name, { value: text() }).process<string>("rounds", ({ key, value }, { state }) => {
    const round = Number(value);
    const stateOf = (number: number): string => `${number} ${key}`.padEnd(stateBytes, ".");
    if (state.get() !== (round === 0 ? undefined : stateOf(round - 1))) {
      throw new Error(`the state of ${key} is wrong in round ${round}`);
    }
    state.set(stateOf(round));
  });
  const stop = new AbortController();
  const [startMs, cpuBefore] = [performance.now(), process.cpuUsage()];
  const running = app.run({ signal: stop.signal });
  const runningTasks = (): number =>
    app.health().tasks.filter(({ state }) => state === "running").length;
  while (runningTasks() < PARTITIONS) {
    await Promise.race([running, sleep(5)]);
  }
  const seconds = (performance.now() - startMs) / 1000;
  const { user, system } = process.cpuUsage(cpuBefore);
  while (app.health().processed < records) {
    await Promise.race([running, sleep(20)]);
  }
  const { tasks } = app.health();
  globalThis.gc?.();
  const { used_heap_size: heap, heap_size_limit: limit } = getHeapStatistics();
  stop.abort();
  await running;
  return {
    restored: tasks.reduce((sum, task) => sum + task.restoredRecords, 0),
    "start s": Number(seconds.toFixed(2)),
    "CPU s": Number(((user + system) / 1e6).toFixed(2)),
    "heap MB": Math.round(heap / 1e6),
    "heap limit MB": Math.round(limit / 1e6),
    "peak RSS MB": Math.round(process.resourceUsage().maxRSS / 1e3),
  };
}

async function inProcess(job: Job, flags: readonly string[] = []): Promise<object> {
  const parameters = ["--expose-gc", ...flags, fileURLToPath(import.meta.url), JSON.stringify(job)];
  return JSON.parse((await promisify(execFile)(process.execPath, parameters)).stdout);
}

async function sendRound(
  client: Millrace,
  topic: string,
  keys: number,
  round: number,
): Promise<void> {
  await client.admin().createTopic(topic, { partitions: PARTITIONS, ifNotExists: true });
  await using producer = client.producer();
  for (let sent = 0; sent < keys; sent += SEND_RECORDS) {
    const length = Math.min(SEND_RECORDS, keys - sent);
    await producer.send(
      Array.from({ length }, (_, index) => ({
        topic,
        key: `key-${sent + index}`,
        value: String(round),
      })),
    );
  }
}

async function main(folder: string): Promise<void> {
  await using broker = await ScratchBroker.start();
  await using client = new Millrace(broker.url);
  const rows: Record<string, object> = {};
  for (const keys of [100_000, 1_000_000]) {
    const job = { url: broker.url, name: `keys-${keys}`, stateBytes: 30, records: 0 };
    const onDisk = { ...job, directory: folder };
    await sendRound(client, job.name, keys, 0);
    await inProcess({ ...job, records: keys });
    rows[`${keys} keys, memory`] = await inProcess(job);
    rows[`${keys} keys, empty disk`] = await inProcess(onDisk);
    await sendRound(client, job.name, 1_000, 1);
    await inProcess({ ...job, records: 1_000 });
    rows[`${keys} keys, disk, 1000 changed`] = await inProcess(onDisk);
  }
  const keys = 130_000;
  const large = { url: broker.url, name: "large", stateBytes: 4_000, records: keys };
  for (const [round, title] of [
    "520 MB, disk: write",
    "520 MB, empty disk: restore, check",
  ].entries()) {
    await sendRound(client, large.name, keys, round);
    rows[title] = await inProcess(
      { ...large, directory: join(folder, `round-${round}`) },
      SMALL_HEAP,
    );
  }
  console.table(rows);
}

const [job] = process.argv.slice(2);
if (job === undefined) {
  const folder = await mkdtemp(join(tmpdir(), "millrace-streams-restore-"));
  await main(folder).finally(() => rm(folder, { recursive: true, force: true }));
} else {
  console.log(JSON.stringify(await runJob(JSON.parse(job))));
}
