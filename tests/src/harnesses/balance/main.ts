// npm run verify -- balance
//
// Three loaded brokers become six, then four, and the controller among those dies for good. The only
// commands are start and drain. Exit code 1 if a phase ends more than 10 % from even, a record is
// lost or refused, or the producer's p99 more than doubles while data moves.

import { setTimeout as sleep } from "node:timers/promises";
import type { BrokerLoad } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { comesTrue } from "../../support/process/until.js";
import { Rig } from "../rig/rig.js";
import { SteadyLoad } from "../rig/steady-load.js";

const topic = "orders";
const WAIT_MS = 4_000;
const LOOK_EVERY_MS = 500;
const PHASE_MS_MAX = 120_000;

const values = commandOptions("balance", "Grows, shrinks and repairs a cluster under load.", {
  partitions: { kind: "count", default: 36, help: "partitions, with three replicas each" },
  rate: { kind: "count", default: 500, help: "records of 1,000 bytes per second" },
  megabytes: { kind: "count", default: 100, help: "size of the topic at the start" },
  bandwidth: { kind: "count", default: 10, help: "limit of moves, in MB/s per broker" },
  seconds: { kind: "amount", default: 8, help: "length of each measurement at rest" },
});

const p99 = (latencies: readonly number[]): number =>
  latencies.toSorted((one, other) => one - other)[Math.floor(latencies.length * 0.99)] ??
  Number.NaN;

function isEven(counts: readonly number[]): boolean {
  const mean = counts.reduce((sum, count) => sum + count, 0) / counts.length;
  return counts.every((count) => Math.abs(count - mean) <= 0.1 * mean);
}

await using rig = await Rig.start({ brokers: 3, spares: 3, directory: scratchFolder("balance") });
const { client, cluster } = rig;
const admin = client.admin();

async function prepare(): Promise<void> {
  await admin.createTopic(topic, { partitions: values.partitions, replicationFactor: 3 });
  // The balancer is on by default. Its waits would make the run last a quarter of an hour.
  const set = {
    "balancer.settle.ms": WAIT_MS,
    "balancer.repair.after.ms": WAIT_MS,
    "replica.move.bytes.per.second": values.bandwidth * 1e6,
  };
  await admin.alterConfig("cluster", { set });
  await using producer = client.producer();
  const value = "x".repeat(1000);
  const megabyte = Array.from({ length: 1000 }, (_, key) => ({ topic, key: String(key), value }));
  for (let count = 0; count < values.megabytes; count++) {
    await producer.send(megabyte);
  }
}

async function readyBrokers(): Promise<BrokerLoad[]> {
  return (await admin.describeBalance()).brokers.filter(({ state }) => state === "ready");
}

async function untilAtRest(): Promise<void> {
  for (const endMs = performance.now() + PHASE_MS_MAX; ; await sleep(LOOK_EVERY_MS)) {
    const balance = await admin.describeBalance();
    if (balance.waitReason === null && balance.plannedCount + balance.runningCount === 0) {
      return;
    }
    if (performance.now() > endMs) {
      throw new Error(`the balancer does not come to rest: ${JSON.stringify(balance)}`);
    }
  }
}

/** The controller elects preferred leaders within ten seconds. */
async function untilPreferredLead(): Promise<void> {
  const doPreferredLead = async (): Promise<boolean> => {
    const { partitions } = await admin.describeTopic(topic);
    return partitions.every(({ leaderId, replicas }) => leaderId === replicas[0]);
  };
  await comesTrue(doPreferredLead, { pollMs: LOOK_EVERY_MS, timeoutMs: 15_000 });
}

/** Returns the latencies of the records that are sent during the work. */
async function during(load: SteadyLoad, work: Promise<void>): Promise<number[]> {
  const latencies: number[] = [];
  load.latencies = latencies;
  await work;
  load.latencies = [];
  return latencies;
}

/** Each phase resolves just before data begins to move: starts and failovers are not measured. */
const phases: Readonly<Record<string, () => Promise<void>>> = {
  async "3 to 6"() {
    await Promise.all([3, 4, 5].map((index) => cluster.start(index)));
    await sleep(WAIT_MS - LOOK_EVERY_MS);
  },
  async "6 to 4"() {
    for (const { nodeId } of (await readyBrokers()).slice(-2)) {
      await admin.drainBroker(nodeId);
    }
  },
  async "one dies"() {
    const { brokers, controllerId } = await admin.describeCluster();
    for (const { nodeId } of brokers.filter(({ isDraining }) => isDraining)) {
      await cluster.broker(cluster.indexOf(nodeId)).kill("SIGTERM");
    }
    await cluster.broker(cluster.indexOf(controllerId)).kill();
    await sleep(WAIT_MS - LOOK_EVERY_MS);
  },
};

async function run(load: SteadyLoad): Promise<boolean> {
  const atRest = (): Promise<number[]> => during(load, sleep(values.seconds * 1000));
  const rows = [];
  // The first measurement warms the processes up.
  await atRest();
  let before = await atRest();
  for (const [phase, begin] of Object.entries(phases)) {
    await begin();
    const startMs = performance.now();
    const moving = await during(load, untilAtRest());
    const seconds = Math.round((performance.now() - startMs) / 1000);
    await untilPreferredLead();
    const after = await atRest();
    const brokers = await readyBrokers();
    const replicas = brokers.map((broker) => broker.replicas);
    const leaders = brokers.map((broker) => broker.leaders);
    const isWhole = replicas.reduce((sum, count) => sum + count, 0) === 3 * values.partitions;
    // All brokers share the machine, so their number alone changes the latency.
    const ratio = p99(moving) / p99([...before, ...after]);
    rows.push({
      phase,
      seconds,
      replicas: replicas.join(" "),
      leaders: leaders.join(" "),
      "p99 ms before, moving, after": [before, moving, after]
        .map((it) => p99(it).toFixed(1))
        .join(" "),
      "to rest": Number(ratio.toFixed(2)),
      ok: isWhole && isEven(replicas) && isEven(leaders) && ratio <= 2,
    });
    before = after;
  }
  console.table(rows);
  return rows.every(({ ok }) => ok);
}

await prepare();
const load = new SteadyLoad(client, {
  topic,
  recordsPerSecond: values.rate,
  intervalMs: 10,
  valueBytes: 1_000,
});
const isFine = await run(load).finally(() => load.stop());
const { acknowledged, errors } = load;
const lost = await load.countLost();
console.log({ acknowledged: acknowledged.size, lost, errors: [...new Set(errors)] });
process.exitCode = isFine && lost === 0 && errors.length === 0 ? 0 : 1;
