// npm run bench:peers -- --sustained [--rounds 1] [--seconds 30] [--brokers 1,3] [--only millrace,kafka]
//   [--rates 0,5000,500] [--partitions 48] [--lz4] [--against CHECKOUT] [--json]
//
// The shape of a service: keyed records of 1 KiB over 48 partitions, acks=all, with a producer and a group member at once.
// Each server is warmed up until its rate stops rising, and then runs saturated, and paced at two rates.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { clients, type ServerKind } from "./clients.js";
import { diskMegabytesPerSecond } from "./disk.js";
import { fetchNewestNode, kafkaClassPath, newestNode, prepare } from "./fetch.js";
import { Medians } from "./medians.js";
import { createPayloads } from "./payload.js";
import { builtDirectory, checkout } from "./places.js";
import { cpuSeconds, deviceWrittenBytes, peakBytes } from "./proc.js";
import { clientJvm } from "./run-process.js";
import { startServer } from "./servers/start.js";
import { type LoadProcess, startLoad } from "./sustained/load-process.js";
import { isWarm, WINDOW_SECONDS } from "./sustained/warm-up.js";

interface Contender {
  readonly name: string;
  readonly server: ServerKind;
  readonly durability: string;
  /** The client that makes the load. */
  readonly load: "millrace" | "java" | "nats";
  /** The built checkout that has Millrace's broker and SDK. Default: this one. */
  readonly root?: string;
  /** The Node.js that runs broker and SDK. Default: this process' own. */
  readonly node?: string;
}

const contenders: readonly Contender[] = [
  { name: "millrace", server: "millrace", durability: "sync", load: "millrace" },
  { name: "kafka", server: "kafka", durability: "default", load: "java" },
  { name: "kafka-synced", server: "kafka", durability: "strict", load: "java" },
  { name: "millrace-java", server: "millrace", durability: "sync", load: "java" },
  { name: "millrace-os", server: "millrace", durability: "os", load: "millrace" },
  {
    name: "millrace-newest",
    server: "millrace",
    durability: "sync",
    load: "millrace",
    node: newestNode(),
  },
  { name: "nats", server: "nats", durability: "default", load: "nats" },
];
/** The contenders that `--against` also runs from the other checkout. */
const compared: ReadonlySet<string> = new Set(["millrace", "millrace-java"]);

const shape = { topic: "orders", recordBytes: 1024, keys: 100_000, window: 20_000 };
/** A JVM's rate can rest on a plateau while its compiler is busy. */
const LEAST_WARM_UP_SECONDS = { java: 60, other: 30 };
/** Small batches take other paths than a saturated warm-up, and those need compiling too. */
const PACED_WARM_UP_SECONDS = { first: 15, later: 2 };
const BARE_DISK_SECONDS = 3;

const { values } = parseArgs({
  options: {
    sustained: { type: "boolean" },
    partitions: { type: "string", default: "48" },
    /** Sends JSON-like records with lz4, in place of random ones. */
    lz4: { type: "boolean", default: false },
    rounds: { type: "string", default: "1" },
    seconds: { type: "string", default: "30" },
    brokers: { type: "string", default: "1,3" },
    only: { type: "string", default: contenders.map(({ name }) => name).join() },
    /** 0 stands for saturation. A repeated rate is reported with its range. */
    rates: { type: "string", default: "0,5000,500" },
    /** Another built checkout, which takes turns with this one. */
    against: { type: "string" },
    /** Skips the warm-up, to see whether the benchmark works here. */
    quick: { type: "boolean", default: false },
    "data-dir": { type: "string", default: tmpdir() },
    json: { type: "boolean", default: false },
  },
});

const say = (message: string): void => void process.stderr.write(`${message}\n`);

const chosen = values.only.split(",").flatMap((wanted): Contender[] => {
  const contender = contenders.find(({ name }) => name === wanted);
  if (contender === undefined) {
    say(`--only takes ${contenders.map(({ name }) => name).join(", ")}, not ${wanted}`);
    process.exit(64);
  }
  return values.against === undefined || !compared.has(wanted)
    ? [contender]
    : [contender, { ...contender, name: `${wanted}, before`, root: resolve(values.against) }];
});

async function warmUp(load: LoadProcess, leastSeconds: number): Promise<void> {
  const rates: number[] = [];
  do {
    const { records, seconds } = await load.run({
      rate: 0,
      seconds: values.quick ? 1 : WINDOW_SECONDS,
    });
    rates.push(Math.round(records / seconds));
  } while (!values.quick && !isWarm(rates, leastSeconds));
  say(`  warm-up, records/s in each ${WINDOW_SECONDS} s: ${rates.join(" ")}`);
}

async function measureStretch(
  load: LoadProcess,
  pids: readonly number[],
  { rate, warmUpSeconds }: { readonly rate: number; readonly warmUpSeconds: number },
): Promise<Record<string, number>> {
  if (rate > 0) {
    spawnSync("sync");
    await load.run({ rate, seconds: values.quick ? 1 : warmUpSeconds });
  }
  // Bytes count for the stretch that wrote them, whenever they reach the disk.
  spawnSync("sync");
  const before = {
    cpu: cpuSeconds(pids),
    client: cpuSeconds([load.pid]),
    disk: deviceWrittenBytes(values["data-dir"]),
  };
  const { p50, p99, records, seconds } = await load.run({ rate, seconds: Number(values.seconds) });
  const cpu = { brokers: cpuSeconds(pids), client: cpuSeconds([load.pid]) };
  spawnSync("sync");
  const diskBytes = deviceWrittenBytes(values["data-dir"]) - before.disk;
  const replicatedBytes = records * shape.recordBytes * pids.length;
  return {
    "records/s": Math.round(records / seconds),
    ...(p50 !== undefined && p99 !== undefined && { "p50 ms": p50, "p99 ms": p99 }),
    "brokers' CPU µs/record": ((cpu.brokers - before.cpu) * 1e6) / records,
    "client's CPU µs/record": ((cpu.client - before.client) * 1e6) / records,
    ...(Number.isFinite(diskBytes) && { "disk bytes/byte": diskBytes / replicatedBytes }),
    "peak MB": Math.round(Math.max(...pids.map((pid) => peakBytes([pid]))) / 1e6),
  };
}

async function measure(contender: Contender, brokers: number, medians: Medians): Promise<void> {
  const { durability, name, node = process.execPath, root = checkout, server: kind } = contender;
  const directory = mkdtempSync(join(values["data-dir"], "millrace-sustained-"));
  const logFile = join(directory, "server.log");
  const server = await startServer({ kind, durability, brokers, directory, logFile, node, root });
  const isJava = contender.load === "java";
  const payloadFile = join(directory, "payloads");
  const payloads = createPayloads(values.lz4 ? "json" : "random", shape.recordBytes);
  writeFileSync(payloadFile, Buffer.concat(payloads));
  const load = startLoad(
    isJava
      ? ["java", ...clientJvm, "-cp", kafkaClassPath(), "Load"]
      : [node, join(builtDirectory, "sustained", `${contender.load}.js`)],
    {
      ...shape,
      partitions: Number(values.partitions),
      address: isJava ? server.address.replace("ws://", "") : server.address,
      payloadFile,
      compression: values.lz4 ? "lz4" : "none",
      replicas: brokers,
      root,
      topicConfig: server.topicConfig,
    },
  );
  try {
    await warmUp(load, LEAST_WARM_UP_SECONDS[isJava ? "java" : "other"]);
    const rates = values.rates.split(",").map(Number);
    const firstPaced = rates.findIndex((rate) => rate > 0);
    for (const [index, rate] of rates.entries()) {
      const warmUpSeconds = PACED_WARM_UP_SECONDS[index === firstPaced ? "first" : "later"];
      const title = `${name} ×${brokers}, ${rate === 0 ? "saturated" : `${rate}/s`}`;
      const figures = await measureStretch(load, server.pids, { rate, warmUpSeconds });
      say(`  ${title}: ${JSON.stringify(figures)}`);
      medians.add(title, figures);
    }
  } finally {
    await load.stop();
    await server.stop();
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
    spawnSync("sync");
  }
}

const needed = new Set<string>(chosen.map(({ load }) => (load === "java" ? "kafka-java" : load)));
for (const client of clients.filter(({ name }) => needed.has(name))) {
  prepare(client, say);
}
if (chosen.some(({ node }) => node !== undefined)) {
  fetchNewestNode(say);
}
const medians = new Medians();
for (let round = 1; round <= Number(values.rounds); round++) {
  for (const brokers of values.brokers.split(",").map(Number)) {
    for (const contender of chosen) {
      say(`round ${round}: ${contender.name} ×${brokers}`);
      const bare = { "MB/s": diskMegabytesPerSecond(values["data-dir"], BARE_DISK_SECONDS) };
      say(`  the bare disk, with a sync for each MiB: ${JSON.stringify(bare)}`);
      medians.add("bare disk", bare);
      await measure(contender, brokers, medians).catch((error: unknown) => {
        say(`  it failed: ${error instanceof Error ? error.message : String(error)}`);
        process.exitCode = 1;
      });
    }
  }
}
medians.print(values);
