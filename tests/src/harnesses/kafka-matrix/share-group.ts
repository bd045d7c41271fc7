// Java's share consumer and the SDK's worker drain one group, whose topic is compacted and has
// committed and aborted transactions. Then `kafka-share-groups.sh` describes and resets the group.

import { deepStrictEqual, match, ok } from "node:assert";
import { join } from "node:path";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import kafkajs from "kafkajs";
import { until } from "../../support/process/until.js";
import { KAFKA_VERSION } from "../kafka-oracle/apache-kafka.js";
import { java, programs, run } from "./install.js";
import { pollOptions } from "./trial.js";

const topic = "jobs";
const group = "workers";
const ROUNDS = 30;
const JAVA_RECORDS = 100;

/** Resolves to the values that a reader of committed records finds once the topic is compacted. */
async function fill(broker: TestBroker): Promise<string[]> {
  const config = {
    "cleanup.policy": "compact",
    "min.cleanable.dirty.ratio": 0,
    "segment.ms": 100,
    "max.compaction.lag.ms": 100,
  };
  await broker.client().admin().createTopic(topic, { partitions: 2, config });
  const kafka = new kafkajs.Kafka({ brokers: [broker.kafka], logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer({
    transactionalId: "filler",
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  for (let round = 0; round <= ROUNDS; round++) {
    const isAborted = round % 3 === 1;
    const messages = Array.from({ length: 40 }, (_, index) => {
      const value = `${isAborted ? "aborted" : "job"}-${round}-${index}`;
      // Every other record is replaced in the next round.
      return { key: index % 2 === 0 ? value : `key-${index}`, value };
    });
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages, compression: round % 2 });
    await (isAborted ? transaction.abort() : transaction.commit());
  }
  await producer.disconnect();
  const committedRounds = ROUNDS + 1 - ROUNDS / 3;
  let values: string[] = [];
  await until(
    "the topic is compacted",
    async () => {
      values = (await broker.records(topic)).map((record) => record.text() ?? "");
      return values.length === 20 * (committedRounds + 1);
    },
    pollOptions,
  );
  return values;
}

export async function drainShareGroup(): Promise<void> {
  const client = await java(`org.apache.kafka:kafka-clients:${KAFKA_VERSION}`);
  const tools = await java(`org.apache.kafka:kafka-tools:${KAFKA_VERSION}`);
  const broker = await createTestBroker({ config: { "log.cleaner.backoff.ms": "100" } });
  try {
    const values = await fill(broker);
    const sdk = broker.client();
    const worker = sdk.consumer({ group, topics: topic, mode: "queue" });
    await worker.ready();
    const ofJava = run([
      ...client,
      join(programs, "ShareWorker.java"),
      broker.kafka,
      group,
      topic,
      `${JAVA_RECORDS}`,
    ]);
    const done: string[] = [];
    // The worker holds some records while Java takes its share, and then does the rest.
    void worker.run(async (record) => done.push((await ofJava) && (record.text() ?? "")), {
      concurrency: 7,
    });
    const printed = [...(await ofJava).matchAll(/^RECORD (\S+)/gm)].map(([, value]) => value);
    await until(
      "the queue is empty",
      async () => (await sdk.admin().groupLag(group)).every(({ lag }) => lag === 0),
      pollOptions,
    );
    ok(done.length > 0);
    deepStrictEqual([...printed, ...done].sort(), values.sort());
    const tool = (...parameters: string[]): Promise<string> =>
      run([
        ...tools,
        "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
        `--bootstrap-server=${broker.kafka}`,
        ...parameters,
      ]);
    match(await tool("--list"), /^workers$/m);
    match(await tool("--describe", "--group", group, "--members"), /jobs:0,1/);
    match(await tool("--describe", "--group", group), /workers +jobs +0 +\d+ +0\b/);
    await worker.close();
    await tool("--reset-offsets", "--group", group, "--topic", topic, "--to-earliest", "--execute");
    deepStrictEqual(
      (await sdk.admin().describeQueue(group)).map(({ startOffset }) => startOffset),
      [0, 0],
    );
  } finally {
    await broker.close();
  }
}
