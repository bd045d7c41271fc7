// Longer checks with Kafka's own tools, each through its whole usual sequence.

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { createTestBroker, createTestCluster } from "@millrace/testing";
import kafkajs from "kafkajs";
import { Millrace } from "millrace";
import { scratchFolder } from "../../support/command/scratch.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { until } from "../../support/process/until.js";
import { KAFKA_VERSION, startKafka } from "../kafka-oracle/apache-kafka.js";
import { franzGo } from "./clients.js";
import { go, java, python, run } from "./install.js";
import { changeSettings } from "./settings.js";
import { workThroughQueue } from "./share-consumers.js";
import { drainShareGroup } from "./share-group.js";
import { pollOptions } from "./trial.js";

export interface ToolCheck {
  readonly name: string;
  readonly version: string;
  readonly about: string;
  /** @throws Error with what went wrong */
  readonly run: () => Promise<void>;
}

const TRANSACTIONS = 1_000;
const RECORDS_PER_TRANSACTION = 40;
const MIRRORED_RECORDS = 100;

function demand(actual: unknown, expected: unknown, what: string): void {
  if (actual !== expected) {
    throw new Error(`${what} is ${String(actual)}, not ${String(expected)}`);
  }
}

async function transactions(hasSlowDisk: boolean): Promise<void> {
  const command = await franzGo();
  const slowSyncs = new URL("../../support/process/slow-syncs.js", import.meta.url).href;
  const broker = await BrokerProcess.start({
    dataDirectory: scratchFolder("transactions"),
    environment: hasSlowDisk ? { NODE_OPTIONS: `--import=${slowSyncs}` } : {},
  });
  const sdk = new Millrace({ bootstrap: broker.url, logger: silentLogger });
  try {
    await sdk.admin().createTopic("t");
    const settings = { BOOTSTRAP: `127.0.0.1:${broker.port}`, TOPIC: "t" };
    await run(command, { env: { ...process.env, ...settings, TRANSACTIONS: `${TRANSACTIONS}` } });
    // Each transaction ends in a marker, which takes an offset.
    const records = TRANSACTIONS * (RECORDS_PER_TRANSACTION + 1);
    await until(
      "the log holds each record once",
      async () => {
        const [partition] = (await sdk.admin().describeTopic("t")).partitions;
        return partition?.highWatermark === records;
      },
      pollOptions,
    );
  } finally {
    await sdk.close();
    await broker.kill();
  }
}

async function reassign(): Promise<void> {
  const tools = await java(`org.apache.kafka:kafka-tools:${KAFKA_VERSION}`);
  const cluster = await createTestCluster();
  try {
    const admin = cluster.client().admin();
    await admin.createTopic("t", { replicationFactor: 1 });
    const producer = cluster.client().producer();
    for (let count = 0; count < 8; count++) {
      await producer.send({ topic: "t", value: randomBytes(500_000) });
    }
    const plan = join(scratchFolder("reassign"), "plan.json");
    const partitions = [{ topic: "t", partition: 0, replicas: [2, 1] }];
    writeFileSync(plan, JSON.stringify({ version: 1, partitions }));
    const tool = (...parameters: string[]): Promise<string> =>
      run([
        ...tools,
        "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
        `--bootstrap-server=${cluster.brokers[0]?.kafka}`,
        `--reassignment-json-file=${plan}`,
        ...parameters,
      ]);
    await tool("--execute", "--throttle=1000");
    demand(/still in progress/.test(await tool("--verify")), true, "a throttled move's wait");
    await tool("--execute", "--additional", "--throttle=100000000");
    await until(
      "the move is complete",
      async () => /is completed/.test(await tool("--verify")),
      pollOptions,
    );
    demand((await admin.describeTopic("t")).partitions[0]?.replicas.join(), "2,1", "the replicas");
    const { entries } = await admin.describeConfig({ broker: 2 });
    demand(entries.filter(({ source }) => source === "node").length, 0, "the number of throttles");
  } finally {
    await cluster.close();
  }
}

async function fillKafka(address: string): Promise<void> {
  const kafka = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING });
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  const configEntries = [{ name: "compression.type", value: "lz4" }];
  await admin.createTopics({ topics: [{ topic: "events", configEntries }], waitForLeaders: false });
  await producer.connect();
  const messages = Array.from({ length: MIRRORED_RECORDS }, (_, index) => ({ value: `${index}` }));
  await producer.send({ topic: "events", messages });
  await Promise.all([admin.disconnect(), producer.disconnect()]);
}

async function mirror(): Promise<void> {
  const [program, ...parameters] = await java(
    `org.apache.kafka:connect-mirror:${KAFKA_VERSION}`,
    `org.apache.kafka:connect-runtime:${KAFKA_VERSION}`,
  );
  const source = await startKafka({});
  const target = await createTestBroker();
  const file = join(scratchFolder("mirror"), "mirror.properties");
  const internalTopics = ["checkpoints.topic", "heartbeats.topic", "offset-syncs.topic"].concat(
    ["config", "offset", "status"].map((name) => `${name}.storage`),
  );
  const properties = [
    "clusters=kafka,millrace",
    `kafka.bootstrap.servers=127.0.0.1:${source.port}`,
    `millrace.bootstrap.servers=${target.kafka}`,
    "kafka->millrace.enabled=true",
    "kafka->millrace.topics=events",
    "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "replication.factor=1",
    ...internalTopics.map((name) => `${name}.replication.factor=1`),
  ];
  writeFileSync(file, properties.join("\n"));
  let child: ReturnType<typeof spawn> | undefined;
  try {
    await fillKafka(`127.0.0.1:${source.port}`);
    const main = "org.apache.kafka.connect.mirror.MirrorMaker";
    child = spawn(program, [...parameters, main, file], { stdio: "ignore" });
    await until(
      "MirrorMaker has copied every record",
      async () => {
        const records = await target.records("events").catch(() => []);
        return records.length === MIRRORED_RECORDS;
      },
      pollOptions,
    );
    const { entries } = await target.client().admin().describeConfig({ topic: "events" });
    demand(entries.find(({ key }) => key === "compression.type")?.value, "lz4", "compression.type");
  } finally {
    child?.kill("SIGKILL");
    await Promise.all([source.stop(), target.close()]);
  }
}

export const toolChecks: readonly ToolCheck[] = [
  {
    name: "franz-go-transactions",
    version: "1.22.6",
    about: "1,000 transactions with `ProducerLinger(0)`",
    run: () => transactions(false),
  },
  {
    name: "franz-go-slow-disk",
    version: "1.22.6",
    about: "the same, with 10 ms more for each sync",
    run: () => transactions(true),
  },
  {
    name: "reassign-partitions",
    version: KAFKA_VERSION,
    about: "`--execute --throttle` and `--verify` on three brokers",
    run: reassign,
  },
  {
    name: "configs",
    version: KAFKA_VERSION,
    about: "cluster defaults, one broker, its logger and a group; `kafka-topics.sh` in pages",
    run: changeSettings,
  },
  {
    name: "share-consumer",
    version: KAFKA_VERSION,
    about:
      "drains a queue beside the SDK, across transactions and compaction; `kafka-share-groups.sh` resets it",
    run: drainShareGroup,
  },
  {
    name: "franz-go-share",
    version: "1.22.6",
    about: "its share consumer gets each of 20,000 records once, from three brokers",
    run: async () =>
      workThroughQueue(await go("franz-go-share", "github.com/twmb/franz-go@v1.22.6")),
  },
  {
    name: "librdkafka-share",
    version: "2.16.2",
    about: "the same, with `receive.message.max.bytes=100000`",
    run: async () =>
      workThroughQueue(await python("librdkafka_share.py", ["confluent-kafka==2.16.2"])),
  },
  {
    name: "mirror-maker",
    version: KAFKA_VERSION,
    about: "copies a topic with `compression.type=lz4` from Apache Kafka",
    run: mirror,
  },
];
