// node bench/dist/scaling.js [--brokers 1,4] [--percent 10] [--seconds 10] [--rounds 3]
//
// Measures how throughput grows with brokers on a machine that has too few cores for them:
// `cpulimit` holds each broker to the same share of a core. The clusters take turns, and their
// partitions have one replica. Linux only.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { ClusterProcesses } from "@millrace/tests/cluster-processes";
import { cpuMicroseconds } from "@millrace/tests/proc";
import { Millrace } from "millrace";

const { values } = parseArgs({
  options: {
    brokers: { type: "string", default: "1,4" },
    percent: { type: "string", default: "10" },
    seconds: { type: "string", default: "10" },
    rounds: { type: "string", default: "3" },
  },
});
const PARTITIONS_PER_BROKER = 3;
const CALLS_AT_ONCE = 4;
const RECORDS_PER_CALL = 250;
const WARM_UP_MS_PER_BROKER = 2_000;
/** `cpulimit` needs this long to find its duty cycle. */
const ADJUST_MS = 4_000;
const topic = "bench";
const value = new Uint8Array(1024).fill(120);

interface Round {
  readonly recordsPerSecond: number;
  readonly brokerPercent: number;
  readonly clientPercent: number;
}

interface Layout {
  readonly cluster: ClusterProcesses;
  readonly pids: readonly number[];
  readonly rounds: Round[];
}

/** Gives each partition a producer of its own, so that a stopped broker holds up no other. */
async function underLoad<Result>(
  { cluster, pids }: Layout,
  work: (acknowledged: () => number) => Promise<Result>,
): Promise<Result> {
  await using client = new Millrace({ bootstrap: [...cluster.urls] });
  const partitions = PARTITIONS_PER_BROKER * pids.length;
  await client.admin().createTopic(topic, { partitions, replicationFactor: 1 });
  let acknowledged = 0;
  let isRunning = true;
  const writers = Array.from({ length: partitions }, async (_, partition) => {
    await using producer = client.producer();
    const call = Array.from({ length: RECORDS_PER_CALL }, () => ({ topic, partition, value }));
    const write = async (): Promise<void> => {
      while (isRunning) {
        await producer.send(call);
        acknowledged += call.length;
      }
    };
    await Promise.all(Array.from({ length: CALLS_AT_ONCE }, write));
  });
  const result = await work(() => acknowledged);
  isRunning = false;
  await Promise.all(writers);
  await client.admin().deleteTopic(topic);
  return result;
}

async function measure(pids: readonly number[], acknowledged: () => number): Promise<Round> {
  const read = () => ({
    seconds: performance.now() / 1000,
    records: acknowledged(),
    broker: pids.reduce((sum, pid) => sum + cpuMicroseconds(pid), 0) / pids.length,
    client: cpuMicroseconds(process.pid),
  });
  const limiters = pids.map((pid) =>
    spawn("cpulimit", ["--lazy", `--pid=${pid}`, `--limit=${values.percent}`], { stdio: "ignore" }),
  );
  const exits = limiters.map((limiter) => once(limiter, "exit"));
  try {
    await sleep(ADJUST_MS);
    const before = read();
    await sleep(Number(values.seconds) * 1000);
    const after = read();
    const rate = (name: keyof typeof after): number =>
      (after[name] - before[name]) / (after.seconds - before.seconds);
    return {
      recordsPerSecond: rate("records"),
      brokerPercent: rate("broker") / 1e4,
      clientPercent: rate("client") / 1e4,
    };
  } finally {
    for (const limiter of limiters) {
      limiter.kill();
    }
    await Promise.all(exits);
    for (const pid of pids) {
      process.kill(pid, "SIGCONT");
    }
  }
}

const mean = ({ rounds }: Layout, name: keyof Round): number =>
  rounds.reduce((sum, round) => sum + round[name], 0) / rounds.length;

function rowOf(layout: Layout, first: Layout) {
  const ratio = (name: keyof Round): number => mean(layout, name) / mean(first, name);
  return {
    brokers: layout.pids.length,
    "records/s": layout.rounds.map((round) => Math.round(round.recordsPerSecond)).join(" "),
    "to the first row": ratio("recordsPerSecond").toFixed(2),
    "% CPU per broker": mean(layout, "brokerPercent").toFixed(1),
    "at equal CPU": (ratio("recordsPerSecond") / ratio("brokerPercent")).toFixed(2),
    "% CPU of the client": mean(layout, "clientPercent").toFixed(0),
  };
}

if (spawnSync("cpulimit", ["--help"]).error !== undefined) {
  throw new Error("this benchmark needs the program cpulimit: apt-get install cpulimit");
}
const scratch = mkdtempSync(join(tmpdir(), "millrace-bench-"));
const layouts: Layout[] = [];
try {
  for (const brokers of values.brokers.split(",").map(Number)) {
    const directory = join(scratch, String(layouts.length));
    const cluster = await ClusterProcesses.start({ brokers, directory });
    const pids = cluster.urls.map((_, index) => cluster.broker(index).pid);
    const layout = { cluster, pids, rounds: [] };
    layouts.push(layout);
    await underLoad(layout, () => sleep(WARM_UP_MS_PER_BROKER * brokers));
  }
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const layout of layouts) {
      layout.rounds.push(await underLoad(layout, (count) => measure(layout.pids, count)));
    }
  }
  console.table(layouts.map((layout) => rowOf(layout, layouts[0] ?? layout)));
} finally {
  await Promise.all(layouts.map(({ cluster }) => cluster.killAll()));
  rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
}
