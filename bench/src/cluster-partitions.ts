// node bench/dist/cluster-partitions.js [--brokers 3] [--partitions 1000] [--records 100] [--rounds 3] [--directory DIR] [--json]
//
// Many partitions on three brokers, each with three replicas: how long they take to create, how long the cluster takes to start, to
// go on after a broker was killed, and to have that broker in sync again; how large a snapshot of the metadata is; and what it costs
// while nothing happens. With `--brokers 1` what remains of that. All of it on one machine. Linux.

import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect, parseArgs } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { BrokerProcess } from "@millrace/tests/broker-process";
import { freePort } from "@millrace/tests/ports";
import { processFigures } from "@millrace/tests/proc";
import { median } from "@millrace/tests/statistics";
import { until } from "@millrace/tests/until";
import { Millrace, type PartitionDescription } from "millrace";

const topic = "many";
/** A start is followed by compilation, garbage collection and checkpoints, which are no idle cost. */
const SETTLE_MS = 30_000;
const IDLE_MS = 15_000;
const POLL_MS = 20;
const RECORD_BYTES = 1024;
const MEGABYTE = 1_000_000;
/** Soon enough that the partitions' records make one. */
const SNAPSHOT_INTERVAL = "metadata.log.max.record.bytes.between.snapshots=65536";

const { values } = parseArgs({
  options: {
    brokers: { type: "string", default: "3" },
    partitions: { type: "string", default: "1000" },
    records: { type: "string", default: "100" },
    rounds: { type: "string", default: "3" },
    directory: { type: "string", default: tmpdir() },
    json: { type: "boolean", default: false },
  },
});
const partitions = Number(values.partitions);
const brokerCount = Number(values.brokers);

const progress = (text: string): void => void process.stderr.write(`${text}\n`);

/** One of three, that can be killed and started again over its data. */
class Broker {
  nodeId = -1;
  readonly url: string;
  readonly #directory: string;
  readonly #flags: readonly string[];
  readonly #secret: string;
  readonly #port: number;
  #process: BrokerProcess | undefined;

  constructor(port: number, { urls, secret, directory }: ClusterOptions) {
    this.url = `ws://127.0.0.1:${port}`;
    this.#port = port;
    this.#secret = secret;
    this.#directory = join(directory, `broker-${port}`);
    this.#flags = [
      ...["--set", SNAPSHOT_INTERVAL, "--log-level", "error"],
      ...(urls.length > 1 ? ["--join", urls.join(",")] : []),
    ];
  }

  get pid(): number {
    return this.#process?.pid ?? 0;
  }

  /** Resolves when it serves. */
  async start(): Promise<void> {
    this.#process = await BrokerProcess.start({
      dataDirectory: this.#directory,
      port: this.#port,
      arguments: this.#flags,
      environment: { MILLRACE_CLUSTER_SECRET: this.#secret },
      showsLog: true,
    });
    this.nodeId = Number(this.#process.listening["nodeId"]);
  }

  /** Of the newest snapshot of the metadata. */
  get snapshotMegabytes(): number {
    const metadata = join(this.#directory, "__cluster_metadata-0");
    const newest = readdirSync(metadata)
      .filter((name) => name.endsWith(".checkpoint"))
      .sort()
      .at(-1);
    return newest === undefined ? 0 : statSync(join(metadata, newest)).size / MEGABYTE;
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    await this.#process?.kill(signal);
  }
}

interface ClusterOptions {
  readonly urls: readonly string[];
  readonly secret: string;
  readonly directory: string;
}

async function describe(client: Millrace): Promise<readonly PartitionDescription[]> {
  return (await client.admin().describeTopic(topic)).partitions;
}

const areInSync = async (client: Millrace): Promise<boolean> =>
  (await describe(client)).every(
    ({ isr, leaderId }) => isr.length === brokerCount && leaderId >= 0,
  );

/** Seconds until `work` is done. */
async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1000;
}

interface Start {
  /** Until all brokers serve. */
  readonly servingSeconds: number;
  /** Until all replicas are in sync. */
  readonly inSyncSeconds: number;
}

interface Idle {
  /** Of one core, all brokers together. */
  readonly cpuPercent: number;
  /** The largest broker. */
  readonly residentMegabytes: number;
}

interface Failover {
  /** Of each partition that the killed broker led: from the kill to the acknowledgement of a record. */
  readonly medianSeconds: number;
  readonly worstSeconds: number;
}

interface Round {
  readonly start: Start;
  readonly idle: Idle;
  readonly failover?: Failover;
  /** The killed broker is started again. */
  readonly comeback?: Start;
}

async function fill(client: Millrace): Promise<void> {
  const producer = client.producer();
  const value = new Uint8Array(RECORD_BYTES).fill(120);
  for (let record = 0; record < Number(values.records); record++) {
    await Promise.all(
      Array.from({ length: partitions }, (_, partition) =>
        producer.send({ topic, partition, value }),
      ),
    );
  }
  await producer.close();
}

/** A record for each partition that the broker led, from the moment it is dead. */
async function failOver(client: Millrace, victim: Broker): Promise<readonly number[]> {
  const led = (await describe(client)).filter(({ leaderId }) => leaderId === victim.nodeId);
  const producer = client.producer();
  // Connected to all, as a producer is that is at work.
  await Promise.all(
    Array.from({ length: partitions }, (_, partition) =>
      producer.send({ topic, partition, value: "before" }),
    ),
  );
  await victim.end("SIGKILL");
  const seconds = await Promise.all(
    led.map(({ partition }) => timed(() => producer.send({ topic, partition, value: "after" }))),
  );
  await producer.close();
  return seconds.sort((one, other) => one - other);
}

async function start(brokers: readonly Broker[], client: Millrace): Promise<Start> {
  let servingSeconds = 0;
  const inSyncSeconds = await timed(async () => {
    servingSeconds = await timed(() => Promise.all(brokers.map((broker) => broker.start())));
    await until("all replicas in sync", () => areInSync(client), {
      timeoutMs: Number.POSITIVE_INFINITY,
      pollMs: POLL_MS,
    });
  });
  return { servingSeconds, inSyncSeconds };
}

async function rest(brokers: readonly Broker[]): Promise<Idle> {
  await sleep(SETTLE_MS);
  const cpuSeconds = (): number =>
    brokers.reduce((sum, { pid }) => sum + processFigures(pid).cpuSeconds, 0);
  const before = cpuSeconds();
  await sleep(IDLE_MS);
  return {
    cpuPercent: ((cpuSeconds() - before) / (IDLE_MS / 1000)) * 100,
    residentMegabytes: Math.max(...brokers.map(({ pid }) => processFigures(pid).residentMegabytes)),
  };
}

async function measure(brokers: readonly Broker[], client: Millrace): Promise<Round> {
  const started = { start: await start(brokers, client), idle: await rest(brokers) };
  progress(JSON.stringify(started));
  // The first broker has the metadata.
  const [, victim] = brokers;
  if (victim === undefined) {
    return started;
  }
  const seconds = await failOver(client, victim);
  const failover = {
    medianSeconds: median(seconds),
    worstSeconds: seconds.at(-1) ?? 0,
  };
  progress(JSON.stringify(failover));
  const comeback = await start([victim], client);
  progress(JSON.stringify(comeback));
  return { ...started, failover, comeback };
}

async function stop(brokers: readonly Broker[]): Promise<void> {
  for (const broker of [...brokers].reverse()) {
    await broker.end("SIGTERM");
  }
}

const directory = mkdtempSync(join(values.directory, "millrace-cluster-"));
const ports = await Promise.all(Array.from({ length: brokerCount }, freePort));
const urls = ports.map((port) => `ws://127.0.0.1:${port}`);
const secret = randomBytes(32).toString("base64");
const brokers = ports.map((port) => new Broker(port, { urls, secret, directory }));
const client = new Millrace({ bootstrap: urls, logger: silentLogger });
try {
  await Promise.all(brokers.map((broker) => broker.start()));
  const createSeconds = await timed(() => client.admin().createTopic(topic, { partitions }));
  progress(`${partitions} partitions created in ${createSeconds.toFixed(2)} s`);
  await fill(client);
  const snapshotMegabytes = Math.max(...brokers.map((broker) => broker.snapshotMegabytes));
  await stop(brokers);
  const rounds: Round[] = [];
  for (let round = 1; round <= Number(values.rounds); round++) {
    progress(`round ${round}`);
    rounds.push(await measure(brokers, client));
    await stop(brokers);
  }
  const result = { createSeconds, snapshotMegabytes, rounds };
  console.log(values.json ? JSON.stringify(result) : inspect(result, { depth: 4 }));
} finally {
  await Promise.all(brokers.map((broker) => broker.end("SIGKILL")));
  await client.close();
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
}
