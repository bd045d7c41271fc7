// Tiered storage with real sockets and files: in a directory, and under `npm run verify -- s3` also in a
// real S3 server.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ClusterClient } from "@millrace/client-core";
import { decodeResponse, encodeRequest } from "@millrace/kafka-protocol";
import { createNodeRuntime } from "@millrace/runtime/node";
import { createTestBroker, createTestCluster, type TestBroker } from "@millrace/testing";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import type { Millrace } from "millrace";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { Connection } from "../../harnesses/kafka-oracle/connection.js";
import { runInProcess } from "../../support/cli/in-process.js";
import { retrier } from "./retrier.js";
import { openStoreLink } from "./store-link.js";

const root = mkdtempSync(join(tmpdir(), "millrace-tiering-"));
afterAll(() => rmSync(root, { recursive: true }));

const endpoint = process.env["MILLRACE_TEST_S3_ENDPOINT"];
const endpoints = endpoint === undefined ? [] : [endpoint];
const stores = [
  ["a directory", pathToFileURL(root).href],
  ...endpoints.map((it) => ["S3", `s3://millrace/tiering?endpoint=${it}`]),
];

const SEGMENT_BYTES = 50_000;
const pollOptions = { timeout: 60_000, interval: 100 };
const config = {
  "remote.storage.enable": "true",
  "local.retention.bytes": "1",
  "segment.bytes": `${SEGMENT_BYTES}`,
};
const topics = [{ name: "orders", partitions: 1, replicationFactor: 1, config }];
const brokerConfig = (url: string) => ({
  "remote.storage.url": url,
  "log.retention.check.interval.ms": "500",
});

const stateOf = async (client: Millrace) =>
  (await client.admin().describeTopic("orders")).partitions[0];

const evicted = (client: Millrace) =>
  expect
    .poll(() => stateOf(client), pollOptions)
    .toSatisfy(({ sizeBytes }) => sizeBytes >= 0 && sizeBytes <= 2 * SEGMENT_BYTES);

async function write(client: Millrace, label: string, count: number): Promise<string[]> {
  const producer = client.producer();
  const values = Array.from({ length: count }, (_, at) => `${label}${at}`.padEnd(20_000, "."));
  for (const value of values) {
    await producer.send({ topic: "orders", value });
  }
  return values;
}

async function kafkaOffset({ port }: TestBroker, timestamp: number) {
  const connection = await Connection.open(port);
  const header = { apiVersion: 11, correlationId: 1, clientId: null };
  const wanted = [{ name: "orders", partitions: [{ partitionIndex: 0, timestamp }] }];
  const response = await connection.exchange(
    encodeRequest("listOffsets", header, { replicaId: -1, topics: wanted }),
  );
  connection.close();
  return decodeResponse("listOffsets", 11, response).body.topics[0].partitions[0].offset;
}

it.each(stores)(
  "serves committed records from %s to the SDK, the CLI and Kafka's clients",
  async (_, url) => {
    await using broker = await createTestBroker({ config: brokerConfig(url), topics });
    const client = broker.client();
    const kafka = new Kafka({
      brokers: [broker.kafka],
      logLevel: logLevel.NOTHING,
      retry: { retries: 100, maxRetryTime: 200 },
    });
    const producer = kafka.producer({
      transactionalId: "t",
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    const committed: string[] = [];
    for (const outcome of ["abort", "commit", "abort"] as const) {
      const transaction = await producer.transaction();
      await transaction.send({ topic: "orders", messages: [{ value: outcome }] });
      committed.push(...(outcome === "commit" ? [outcome] : []));
      // The marker lands in a later segment than the transaction's record.
      committed.push(...(await write(client, outcome, 10)));
      await transaction[outcome]();
    }
    await producer.disconnect();
    committed.push(...(await write(client, "last", 30)));
    await evicted(client);
    await client.admin().backups.create();

    expect((await broker.records("orders")).map((record) => record.text())).toEqual(committed);
    const consumer = kafka.consumer({ groupId: "g" });
    const consumed: string[] = [];
    await consumer.subscribe({ topics: ["orders"], fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message }) => void consumed.push(String(message.value)),
    });
    await expect.poll(() => consumed.length, pollOptions).toBeGreaterThanOrEqual(committed.length);
    await consumer.disconnect();
    expect(consumed).toEqual(committed);

    const { logEndOffset } = await stateOf(client);
    expect(await kafkaOffset(broker, -2)).toBe(0);
    expect(await kafkaOffset(broker, -4)).toBeGreaterThan(logEndOffset - 6);
    expect(await kafkaOffset(broker, -5)).toBe(logEndOffset - 1);
    expect(await kafkaOffset(broker, -6)).toBe(logEndOffset);
    const { stdout } = await runInProcess(["topics", "describe", "orders", "-b", broker.url]);
    expect(stdout).toMatch(/Tiered: [\d.]+ KiB local, 1[\d.]* MiB remote/);
  },
  120_000,
);

it.each(endpoints)(
  "moves a partition to a new replica while S3 is away",
  async (target) => {
    await using link = await openStoreLink(target, "replica");
    await using cluster = await createTestCluster({ config: brokerConfig(link.url), topics });
    const client = cluster.client();
    const raw = new ClusterClient({ runtime: createNodeRuntime(), bootstrap: [...cluster.urls] });
    onTestFinished(() => raw.close());
    const send = await retrier(raw, "orders");
    const { nodeId } = await cluster.leader("orders");
    expect(await send(nodeId)).toMatchObject({ errorCode: 0, baseOffset: 0 });
    const values = ["once", ...(await write(client, "before", 60))];
    await evicted(client);

    link.setAway(true);
    values.push(...(await write(client, "away", 10)));
    const next = cluster.brokers.find((broker) => broker.nodeId !== nodeId);
    await client
      .admin()
      .alterPartitionReassignments("orders", [{ partition: 0, replicas: [next.nodeId] }]);
    await expect
      .poll(() => stateOf(client), pollOptions)
      .toMatchObject({ leaderId: next.nodeId, logStartOffset: 0, logEndOffset: 71 });
    expect((await stateOf(client)).sizeBytes).toBeLessThan(350_000);
    await expect
      .poll(() => send(next.nodeId), pollOptions)
      .toMatchObject({ errorCode: 0, baseOffset: 0 });
    const health = async () => (await runInProcess(["cluster", "health", "-b", next.url])).stdout;
    await expect.poll(health, pollOptions).toContain("the upload of tiered records");

    const read = cluster.records("orders");
    link.setAway(false);
    expect((await read).map((record) => record.text())).toEqual(values);
  },
  180_000,
);

it("lets consume --skip-corrupt pass a lost chunk, and says so", async () => {
  const store = join(root, "damaged");
  const url = pathToFileURL(store).href;
  await using broker = await createTestBroker({
    config: { ...brokerConfig(url), "remote.storage.chunk.bytes": "4096" },
    topics,
  });
  await write(broker.client(), "v", 10);
  await evicted(broker.client());
  for (const name of readdirSync(store, { recursive: true, encoding: "utf8" })) {
    if (name.endsWith(".log") && readFileSync(join(store, name)).includes("v2....")) {
      rmSync(join(store, name), { force: true });
    }
  }
  const consume = ["consume", "orders", "--from", "earliest", "--until-end", "-b", broker.url];
  expect((await runInProcess(consume)).error).toMatchObject({ code: "PARTITION_QUARANTINED" });
  const { error, stderr, stdout } = await runInProcess([...consume, "-f", "%o ", "--skip-corrupt"]);
  expect({ error, stdout }).toEqual({ error: undefined, stdout: "0 1 3 4 5 6 7 8 9 " });
  expect(stderr).toContain("orders-0@2");
});
