// npm run verify -- s3 bench/dist/tiering/cold-read.js
//
// Writes a history of more than ten times its peak size on disk, and reads it from offset 0 with
// the SDK and Kafka's Java consumer. It compares their speed with a plain download, and a live
// reader's latency with that beside no reader and beside a reader of an untiered topic.

import { ok } from "node:assert";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createNodeRuntime } from "@millrace/runtime/node";
import { fetchJars } from "@millrace/tests/apache-kafka";
import { MeasuredBroker, MIB, s3Endpoint, TOPIC } from "./broker.js";

const RECORDS = 800_000;
const RECORD_BYTES = 1000;
const SEGMENT_BYTES = 16 * MIB;
const RANGE_BYTES = 4 * MIB;
const ROUNDS = 3;

const url = `s3://millrace/cold-read?endpoint=${s3Endpoint()}`;
const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const java = ["-cp", fetchJars(), pathOf("../../src/tiering/ReadAll.java")];
const megabytesPerSecond = (seconds: number): number => (RECORDS * RECORD_BYTES) / 1e6 / seconds;

await using broker = await MeasuredBroker.start({ "remote.storage.url": url }, SEGMENT_BYTES);
const { client } = broker;
const producer = client.producer();

/** Writes both topics no faster than the uploads, and returns the tiered one's peak size on disk. */
async function fill(): Promise<number> {
  const value = randomBytes(RECORD_BYTES);
  let peakBytes = 0;
  for (let written = 0; written < RECORDS; written += 1000) {
    for (const topic of [TOPIC, "local"]) {
      await producer.send(Array.from({ length: 1000 }, () => ({ topic, value })));
    }
    peakBytes = Math.max(peakBytes, broker.localBytes);
    await broker.whenLocalBytesBelow(4 * SEGMENT_BYTES);
  }
  return peakBytes;
}

/** Downloads the topic's chunks, one range after the other. Returns MB/s. */
async function download(): Promise<number> {
  const store = await createNodeRuntime().openObjectStore?.(url);
  ok(store);
  const { topicId } = await client.admin().describeTopic(TOPIC);
  const startMs = performance.now();
  let bytes = 0;
  for await (const { key, sizeBytes } of store.list("logs/")) {
    const isChunk = key.includes(topicId) && key.endsWith(".log");
    for (let position = 0; isChunk && position < sizeBytes; position += RANGE_BYTES) {
      bytes += (await store.get(key, { position, length: RANGE_BYTES })).length;
    }
  }
  return bytes / 1000 / (performance.now() - startMs);
}

async function read(reader: "SDK" | "Java", topic: string): Promise<number> {
  const [program, argv] =
    reader === "SDK"
      ? [process.execPath, [pathOf("read-all.js"), broker.process.url]]
      : ["java", [...java, `127.0.0.1:${broker.process.port}`]];
  const { stdout } = await promisify(execFile)(program, [...argv, topic, String(RECORDS)]);
  return megabytesPerSecond(Number(stdout.trim().split("\n").at(-1)));
}

/** Returns the work's result, and the p99 in milliseconds from a send to its delivery meanwhile. */
async function beside<T>(work: Promise<T>): Promise<{ result: T; p99: string }> {
  const latencies: number[] = [];
  let isOver = false;
  const ended = work.finally(() => {
    isOver = true;
  });
  while (!isOver) {
    const startMs = performance.now();
    await Promise.all([live.next(), producer.send({ topic: "live", value: "tick" })]);
    latencies.push(performance.now() - startMs);
    await sleep(2);
  }
  latencies.sort((one, other) => one - other);
  return {
    result: await ended,
    p99: (latencies[Math.floor(latencies.length * 0.99)] ?? 0).toFixed(1),
  };
}

await client.admin().createTopic("local", { partitions: 1 });
await client.admin().createTopic("live", { partitions: 1 });
const live = client.consumer({ topics: "live", from: "earliest" })[Symbol.asyncIterator]();
const peakBytes = await fill();
await client.admin().backups.create();
console.log(`${((RECORDS * RECORD_BYTES) / peakBytes).toFixed(1)} times the peak size on disk`);
for (let round = 1; round <= ROUNDS; round++) {
  const plain = await download();
  const idle = await beside(sleep(3000));
  const local = await beside(read("SDK", "local"));
  const cold = await beside(read("SDK", TOPIC));
  console.log(
    `plain download ${Math.round(plain)} MB/s, SDK ${Math.round(cold.result)} MB/s: ${(cold.result / plain).toFixed(2)};`,
    `live p99 ${idle.p99} ms alone, ${local.p99} ms beside a disk read, ${cold.p99} ms beside the cold read`,
  );
}
console.log(`Java ${Math.round(await read("Java", TOPIC))} MB/s`);
await live.return?.();
