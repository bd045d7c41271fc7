// npm run bench:peers -- --mirrors [--megabytes 1000] [--only copy,partitions,producers]
//
// Copies a backlog of 1 KB records from one broker to another: with a mirror, and with
// MirrorMaker 2 between two Kafka brokers. Rate and CPU time count from the first tenth on, so that
// no start is measured, and the CPU time covers all processes on the path.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { cpuSeconds, peakBytes } from "@millrace/tests/proc";
import { Kafka, logLevel } from "kafkajs";
import { Millrace } from "millrace";
import { startDelayProxy } from "./delay-proxy.js";
import { fetchKafka, fetchMirrorMaker, kafkaClassPath } from "./fetch.js";
import { createPayloads } from "./payload.js";
import { startKafka } from "./servers/kafka.js";
import { startMillrace } from "./servers/millrace.js";
import { startMirrorMaker } from "./servers/mirror-maker.js";
import type { RunningServer } from "./servers/server.js";

const TOPIC = "backlog";
const RECORD_BYTES = 1_000;
const ROUND_TRIP_MS = 80;
const TIMEOUT_MS = 180_000;
const PRODUCE_MS = 3_000;

const { values } = parseArgs({
  options: {
    mirrors: { type: "boolean" },
    only: { type: "string" },
    megabytes: { type: "string", default: "1000" },
  },
});
const records = (Number(values.megabytes) * 1e6) / RECORD_BYTES;
const payloads = createPayloads("random", RECORD_BYTES);
const root = mkdtempSync(join(tmpdir(), "millrace-bench-mirrors-"));
process.on("exit", () => rmSync(root, { recursive: true, force: true }));
const say = (line: string): void => void process.stdout.write(`${line}\n`);

interface Copy {
  readonly megabytesPerSecond: number;
  readonly cpuSecondsPerGigabyte: number;
}

async function withServer<T>(
  kind: "kafka" | "millrace",
  work: (server: RunningServer) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(join(root, kind));
  const request = { kind, directory, durability: "default", logFile: `${directory}.log` };
  const server = await (kind === "kafka" ? startKafka : startMillrace)(request);
  try {
    return await work(server);
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

const withMillrace = <T>(work: (server: RunningServer, client: Millrace) => Promise<T>) =>
  withServer("millrace", async (server) => {
    const client = new Millrace({ bootstrap: server.address, logger: silentLogger });
    return await work(server, client).finally(() => client.close());
  });

/** Watches a copy until it is complete. `copier` is the process whose memory is reported. */
async function measure(
  name: string,
  { copier, pids }: { readonly pids: readonly number[]; readonly copier: readonly number[] },
  arrived: () => Promise<number>,
): Promise<Copy> {
  const deadlineMs = performance.now() + TIMEOUT_MS;
  const reach = async (share: number) => {
    for (; performance.now() < deadlineMs; await sleep(50)) {
      // The topic does not exist at first.
      const count = await arrived().catch(() => 0);
      if (count >= share * records) {
        const peak = (peakBytes(copier) / 1e6).toFixed(0);
        return { count, atMs: performance.now(), cpu: cpuSeconds(pids), peak };
      }
    }
    throw new Error(`${name} did not finish within ${TIMEOUT_MS / 1000} s`);
  };
  const [start, half, end] = [await reach(0.1), await reach(0.5), await reach(1)];
  const bytes = (end.count - start.count) * RECORD_BYTES;
  const megabytesPerSecond = bytes / 1e3 / (end.atMs - start.atMs);
  const cpuSecondsPerGigabyte = (end.cpu - start.cpu) / (bytes / 1e9);
  const cells = [
    megabytesPerSecond.toFixed(0),
    cpuSecondsPerGigabyte.toFixed(1),
    half.peak,
    end.peak,
  ];
  say(`| ${name} | ${cells.join(" | ")} |`);
  return { megabytesPerSecond, cpuSecondsPerGigabyte };
}

/** Sends records as fast as the broker takes them, until `isDone`. Returns their number. */
async function produce(client: Millrace, isDone: (count: number) => boolean): Promise<number> {
  const producer = client.producer();
  let count = 0;
  const lane = async (): Promise<void> => {
    while (!isDone(count)) {
      const sends = Array.from({ length: 1_000 }, () => {
        const value = payloads[count++ % payloads.length] ?? null;
        return producer.send({ topic: TOPIC, key: String(count), value });
      });
      await Promise.all(sends);
    }
  };
  await Promise.all(Array.from({ length: 16 }, lane));
  return count;
}

const mirror = (name: string, source: RunningServer, from = source.address): Promise<Copy> =>
  withMillrace(async (target, client) => {
    const admin = client.admin();
    const created = admin.mirrors.create(TOPIC, { from });
    const processes = { pids: [...source.pids, ...target.pids], copier: target.pids };
    const measured = measure(name, processes, async () =>
      (await admin.listOffsets(TOPIC, "latest")).reduce(
        (sum, { offset }) => sum + (offset ?? 0),
        0,
      ),
    );
    return (await Promise.all([measured, created]))[0];
  });

const withBacklog = <T>(partitions: number, work: (source: RunningServer) => Promise<T>) =>
  withMillrace(async (source, client) => {
    await client.admin().createTopic(TOPIC, { partitions });
    await produce(client, (count) => count >= records);
    return await work(source);
  });

async function mirrorMaker(source: RunningServer, target: RunningServer): Promise<Copy> {
  const adminOf = ({ address }: RunningServer) =>
    new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).admin();
  const admins = [adminOf(source), adminOf(target)];
  for (const admin of admins) {
    await admin.createTopics({
      topics: [{ topic: TOPIC, numPartitions: 10 }],
      waitForLeaders: false,
    });
  }
  const fill = `org.apache.kafka.tools.ProducerPerformance --topic ${TOPIC} --num-records ${records} --record-size ${RECORD_BYTES} --throughput -1 --producer-props bootstrap.servers=${source.address} batch.size=262144`;
  execFileSync("java", ["-cp", kafkaClassPath(), ...fill.split(" ")], { stdio: "ignore" });
  const addresses = { source: source.address, target: target.address };
  const maker = startMirrorMaker({
    classPath: fetchMirrorMaker(say),
    directory: root,
    topic: TOPIC,
    ...addresses,
  });
  try {
    const processes = { pids: [...source.pids, ...target.pids, maker.pid], copier: [maker.pid] };
    return await measure("MirrorMaker 2, 10 partitions", processes, async () => {
      const ends = (await admins[1]?.fetchTopicOffsets(TOPIC)) ?? [];
      return ends.reduce((sum, { high }) => sum + Number(high), 0);
    });
  } finally {
    await maker.stop();
    await Promise.all(admins.map((admin) => admin.disconnect()));
  }
}

/** Compares a producer's rate and its broker's CPU time with and without a mirror, in turns. */
const producerCost = () =>
  withMillrace((source, client) =>
    withMillrace(async (_target, other) => {
      const admin = client.admin();
      await admin.createTopic(TOPIC, { partitions: 10 });
      const totals = { alone: { count: 0, cpu: 0 }, mirrored: { count: 0, cpu: 0 } };
      for (const turn of ["alone", "mirrored", "mirrored", "alone"] as const) {
        if (turn === "mirrored") {
          await other.admin().mirrors.create(TOPIC, { from: source.address, last: 0 });
        }
        const [untilMs, cpu] = [performance.now() + PRODUCE_MS, cpuSeconds(source.pids)];
        totals[turn].count += await produce(client, () => performance.now() > untilMs);
        totals[turn].cpu += cpuSeconds(source.pids) - cpu;
        if (turn === "mirrored") {
          await other.admin().mirrors.delete(TOPIC);
          await other.admin().deleteTopic(TOPIC);
        }
      }
      const { alone, mirrored } = totals;
      const rate = mirrored.count / alone.count;
      return { rate, cpu: mirrored.cpu / alone.cpu / rate };
    }),
  );

const HEADING = `| copy | MB/s | CPU s/GB | peak MB at half | peak MB at the end |\n${"| --- ".repeat(5)}|`;
const ratio = (name: string, value: number): void => say(`${name}: ${value.toFixed(2)}`);

const parts: Record<string, () => Promise<void>> = {
  async copy() {
    fetchKafka(say);
    say(HEADING);
    const [near, far] = await withBacklog(10, async (source) => {
      const proxy = await startDelayProxy(Number(new URL(source.address).port), ROUND_TRIP_MS);
      const delayed = `ws://127.0.0.1:${proxy.port}`;
      try {
        return [
          await mirror("mirror, 10 partitions", source),
          await mirror(`mirror, ${ROUND_TRIP_MS} ms round trip`, source, delayed),
        ] as const;
      } finally {
        proxy.stop();
      }
    });
    const maker = await withServer("kafka", (source) =>
      withServer("kafka", (target) => mirrorMaker(source, target)),
    );
    const rate = near.megabytesPerSecond;
    ratio("rate, of MirrorMaker's (at least 2)", rate / maker.megabytesPerSecond);
    const cpu = near.cpuSecondsPerGigabyte / maker.cpuSecondsPerGigabyte;
    ratio("CPU per byte, of MirrorMaker's (at most 0.33)", cpu);
    const delayedRate = far.megabytesPerSecond / Math.min(100, rate);
    ratio("delayed rate, of the direct one or 100 MB/s (at least 0.7)", delayedRate);
  },
  async partitions() {
    say(HEADING);
    await withBacklog(1_000, (source) => mirror("mirror, 1,000 partitions", source));
  },
  async producers() {
    const { cpu, rate } = await producerCost();
    ratio("a saturating producer's rate, of its rate without a mirror (at least 0.9)", rate);
    ratio("the source's CPU per produced byte, of that without a mirror", cpu);
  },
};

for (const name of values.only?.split(",") ?? Object.keys(parts)) {
  const part = parts[name];
  if (part === undefined) {
    throw new Error(`--only takes ${Object.keys(parts).join(", ")}`);
  }
  await part();
}
