// npm run verify -- kafka-mirror
//
// Migrates an application from a real Apache Kafka to Millrace, and sends a topic back. Kafka's
// Java clients judge both sides.

import { deepStrictEqual, ok } from "node:assert";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { Millrace } from "millrace";
import { until } from "../../support/process/until.js";
import { fetchJars, KAFKA_VERSION, startKafka } from "../kafka-oracle/apache-kafka.js";

const TIMEOUT_MS = 120_000;
const pollOptions = { timeoutMs: TIMEOUT_MS, pollMs: 500 };
const codecTopics = ["none", "gzip", "snappy", "lz4", "zstd"].map((codec) => `codec-${codec}`);
const topics = ["compacted", "transactional", ...codecTopics];
const source = fileURLToPath(
  new URL("../../../src/harnesses/kafka-mirror/Application.java", import.meta.url),
);

/** Runs the Java application, and returns the records that it printed, sorted. */
async function application(command: string, port: number, ...rest: string[]): Promise<string[]> {
  const java = ["-XX:TieredStopAtLevel=1", "-cp", fetchJars(), source];
  const parameters = [...java, command, `127.0.0.1:${port}`, ...rest];
  const options = { timeout: TIMEOUT_MS, maxBuffer: 1 << 26 };
  const { stdout } = await promisify(execFile)("java", parameters, options);
  return stdout
    .split("\n")
    .filter((line) => line.startsWith("record "))
    .sort();
}

const inTopic = (lines: readonly string[], topic: string): string[] =>
  lines.filter((line) => line.startsWith(`record ${topic} `));

async function migrate(kafka: { port: number; saslPort: number }, port: number, client: Millrace) {
  const { mirrors } = client.admin();
  await application("fill", kafka.port);
  let original: string[] = [];
  await until(
    "Kafka's compaction",
    async () => {
      original = await application("dump", kafka.port, ...topics);
      return inTopic(original, "compacted").length < 100;
    },
    pollOptions,
  );
  const before = await application("consume", kafka.port, "400");

  const auth = {
    username: "mirror",
    password: "mirror-password",
    mechanism: "SCRAM-SHA-512",
  } as const;
  await mirrors.create("*", { from: `kafka://127.0.0.1:${kafka.saslPort}`, auth });
  await mirrors.promote("*", { timeoutMs: TIMEOUT_MS });
  original = await application("dump", kafka.port, ...topics);
  const copy = await application("dump", port, ...topics);
  for (const topic of topics) {
    const lines = inTopic(original, topic);
    ok(lines.length > 0);
    deepStrictEqual(inTopic(copy, topic), lines);
    console.log(`${topic}: ${lines.length} records with equal offsets, timestamps and contents`);
  }
  const after = await application("consume", port, "600");
  deepStrictEqual([...before, ...after].sort(), inTopic(original, "codec-none"));
  console.log("a Java group read 400 records in Kafka and exactly the other 600 in Millrace");
}

async function sendBack(kafkaPort: number, port: number, client: Millrace): Promise<void> {
  const admin = client.admin();
  await admin.createTopic("returns", { partitions: 2 });
  const producer = client.producer({ compression: "gzip" });
  const keys = Array.from({ length: 500 }, (_, index) => `k${index}`);
  await Promise.all(keys.map((key) => producer.send({ topic: "returns", key, value: key })));
  await admin.mirrors.create("returns", { to: `kafka://127.0.0.1:${kafkaPort}` });
  await until(
    "the outbound mirror",
    async () => {
      const mirror = (await admin.mirrors.list()).find(({ isOutbound }) => isOutbound);
      return mirror?.topics[0]?.lagRecords === 0;
    },
    pollOptions,
  );
  const withHeader = (line: string): string => `${line} millrace.offset=${line.split(" ")[3]}`;
  const expected = (await application("dump", port, "returns")).map(withHeader);
  deepStrictEqual(await application("dump", kafkaPort, "returns"), expected);
  console.log(
    `returns: ${expected.length} records arrived in Kafka, with their offsets in a header`,
  );
}

const kafka = await startKafka({
  "log.cleaner.backoff.ms": "200",
  "group.initial.rebalance.delay.ms": "0",
});
const dataDirectory = mkdtempSync(join(tmpdir(), "kafka-mirror-"));
try {
  const server = await startServer({ port: 0, dataDirectory, logger: silentLogger });
  const client = new Millrace({ bootstrap: server.url, logger: silentLogger });
  try {
    console.log(`Apache Kafka ${KAFKA_VERSION}, with a SCRAM-SHA-512 login`);
    await migrate(kafka, server.port, client);
    await sendBack(kafka.port, server.port, client);
  } finally {
    await client.close();
    await server.stop();
  }
} finally {
  await kafka.stop();
  rmSync(dataDirectory, { recursive: true, force: true });
}
