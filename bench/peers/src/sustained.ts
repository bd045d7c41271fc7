// npm run bench:peers -- --sustained [--help]
//
// The shape of a service: keyed records of 1 KiB over 48 partitions, acks=all, with a producer and a group member at once.
// Each server is warmed up until its rate stops rising, and then runs saturated, and paced at two rates.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { clients } from "./clients.js";
import { diskMegabytesPerSecond } from "./disk.js";
import { fetchNewestNode, kafkaClassPath, newestNode, prepare } from "./fetch.js";
import { Medians } from "./medians.js";
import { createPayloads } from "./payload.js";
import { builtDirectory, checkout } from "./places.js";
import { cpuSeconds, deviceWrittenBytes, peakBytes } from "./proc.js";
import { clientJvm } from "./run-process.js";
import { startServer } from "./servers/start.js";
import type { Contender } from "./sustained/contenders.js";
import { type LoadProcess, startLoad } from "./sustained/load-process.js";
import { type Options, parseOptions, usage } from "./sustained/options.js";
import { isWarm, WINDOW_SECONDS } from "./sustained/warm-up.js";

const shape = { topic: "orders", recordBytes: 1024, keys: 100_000, window: 20_000 };
/** A JVM's rate can rest on a plateau while its compiler is busy. */
const LEAST_WARM_UP_SECONDS = { java: 60, other: 30 };
/** Small batches take other paths than a saturated warm-up, and those need compiling too. */
const PACED_WARM_UP_SECONDS = { first: 15, later: 2 };
const BARE_DISK_SECONDS = 3;

const say = (message: string): void => void process.stderr.write(`${message}\n`);

function optionsOrExit(): Options {
  if (process.argv.includes("--help")) {
    console.log(usage);
    process.exit(0);
  }
  try {
    return parseOptions(process.argv.slice(2));
  } catch (error) {
    say(`${(error as Error).message}\n\n${usage}`);
    process.exit(64);
  }
}

const options = optionsOrExit();

async function warmUp(load: LoadProcess, leastSeconds: number): Promise<void> {
  const rates: number[] = [];
  const windowSeconds = options.quick ? 1 : WINDOW_SECONDS;
  do {
    const { records, seconds } = await load.run({ rate: 0, seconds: windowSeconds });
    rates.push(Math.round(records / seconds));
  } while (!options.quick && !isWarm(rates, leastSeconds));
  say(`  warm-up, records/s in each ${windowSeconds} s: ${rates.join(" ")}`);
}

async function measureStretch(
  load: LoadProcess,
  pids: readonly number[],
  { rate, warmUpSeconds }: { readonly rate: number; readonly warmUpSeconds: number },
): Promise<Record<string, number>> {
  if (rate > 0) {
    spawnSync("sync");
    await load.run({ rate, seconds: options.quick ? 1 : warmUpSeconds });
  }
  // Bytes count for the stretch that wrote them, whenever they reach the disk.
  spawnSync("sync");
  const before = {
    cpu: cpuSeconds(pids),
    client: cpuSeconds([load.pid]),
    disk: deviceWrittenBytes(options.dataDirectory),
  };
  const { p50, p99, records, seconds } = await load.run({ rate, seconds: options.seconds });
  const cpu = { brokers: cpuSeconds(pids), client: cpuSeconds([load.pid]) };
  spawnSync("sync");
  const diskBytes = deviceWrittenBytes(options.dataDirectory) - before.disk;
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
  const directory = mkdtempSync(join(options.dataDirectory, "millrace-sustained-"));
  const logFile = join(directory, "server.log");
  const server = await startServer({ kind, durability, brokers, directory, logFile, node, root });
  const isJava = contender.load === "java";
  const payloadFile = join(directory, "payloads");
  const payloads = createPayloads(options.lz4 ? "json" : "random", shape.recordBytes);
  writeFileSync(payloadFile, Buffer.concat(payloads));
  const load = startLoad(
    isJava
      ? ["java", ...clientJvm, "-cp", kafkaClassPath(), "Load"]
      : [node, join(builtDirectory, "sustained", `${contender.load}.js`)],
    {
      ...shape,
      partitions: options.partitions,
      address: isJava ? server.address.replace("ws://", "") : server.address,
      payloadFile,
      compression: options.lz4 ? "lz4" : "none",
      replicas: brokers,
      root,
      topicConfig: server.topicConfig,
    },
  );
  try {
    await warmUp(load, LEAST_WARM_UP_SECONDS[isJava ? "java" : "other"]);
    const { rates } = options;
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

const needed = new Set<string>(
  options.contenders.map(({ load }) => (load === "java" ? "kafka-java" : load)),
);
for (const client of clients.filter(({ name }) => needed.has(name))) {
  prepare(client, say);
}
if (options.contenders.some(({ node }) => node !== undefined)) {
  fetchNewestNode(say);
  const { stdout } = spawnSync(newestNode(), ["--version"], { encoding: "utf8" });
  say(`the newest Node.js is ${stdout.trim()}; the others run on ${process.version}`);
}
const medians = new Medians();
for (let round = 1; round <= options.rounds; round++) {
  for (const brokers of options.brokers) {
    for (const contender of options.contenders) {
      say(`round ${round}: ${contender.name} ×${brokers}`);
      const bare = { "MB/s": diskMegabytesPerSecond(options.dataDirectory, BARE_DISK_SECONDS) };
      say(`  the bare disk, with a sync for each MiB: ${JSON.stringify(bare)}`);
      medians.add("bare disk", bare);
      await measure(contender, brokers, medians).catch((error: unknown) => {
        say(`  it failed: ${error instanceof Error ? error.message : String(error)}`);
        process.exitCode = 1;
      });
    }
  }
}
medians.print(options);
