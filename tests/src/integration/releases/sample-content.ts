// Stores one of everything that a release can store.

import type { ClusterClient } from "@millrace/client-core";
import type { BuildOptions } from "@millrace/protocol";
import type { Millrace } from "millrace";
import { ADMIN, type SampleCluster } from "./sample-cluster.js";
import {
  covers,
  DEAD_LETTERS,
  FULL_QUEUE,
  hasUsers,
  LIMITED_QUEUE,
  loginOf,
  PAUSED_QUEUE,
  POSTPONED_JOBS,
  QUEUE,
  type Scope,
  TOPIC_WITH_IDS,
} from "./sample-facts.js";
import { writeHolds, writeRefusal } from "./sample-holds.js";
import { writeKeyCredentials, writeKeys } from "./sample-keys.js";
import { writeLosses } from "./sample-losses.js";
import { writeOutcomes } from "./sample-outcomes.js";
import { writePriorities } from "./sample-priorities.js";
import { writeRepeats } from "./sample-repeats.js";
import { writeSteps } from "./sample-steps.js";
import { writeStream } from "./sample-streams.js";
import { writeUnfinished } from "./sample-unfinished.js";

const NEW_PRODUCER = {
  transactionalId: null,
  producerId: -1,
  producerEpoch: -1,
  transactionTimeoutMs: 0,
  groupId: null,
};

const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

/** Returns an error whose stack names no path of this machine, because a dead letter stores it. */
const failure = (message: string): Error =>
  Object.assign(new Error(message), { stack: `Error: ${message}\n    at handler (sample:1:1)` });

async function writeTopics(cluster: SampleCluster, client: Millrace): Promise<void> {
  const admin = client.admin();
  const producer = client.producer();
  const create = (name: string, config: Record<string, string> = {}, partitions = 1) =>
    admin.createTopic(name, { partitions, replicationFactor: cluster.urls.length, config });
  const sendMany = (topic: string, count: number) =>
    producer.send(
      numbers(count).map((n) => ({ topic, key: `key-${n % 5}`, value: `value ${n} `.repeat(20) })),
    );

  await create("codecs");
  for (const compression of ["none", "gzip", "snappy", "lz4", "zstd"] as const) {
    const records = numbers(3).map((n) => ({
      topic: "codecs",
      value: `${compression} ${n} `.repeat(100),
    }));
    await client.producer({ compression }).send(records);
  }

  await create("shapes");
  await client.producer({ idempotent: false }).send([
    { topic: "shapes", key: null, value: null },
    { topic: "shapes", key: "", value: "" },
    {
      topic: "shapes",
      value: new Uint8Array([0, 255]),
      headers: [
        { key: "trace", value: "ü" },
        { key: "trace", value: null },
      ],
    },
  ]);

  await create("compacted", { "cleanup.policy": "compact", "segment.ms": "1000" });
  await create("segments", { "segment.ms": "1000" });
  await create("trimmed");
  for (const round of numbers(4)) {
    await sendMany("compacted", 10);
    await producer.send({ topic: "compacted", key: `key-${round}`, value: null });
    await sendMany("segments", 10);
    await sendMany("trimmed", 5);
    await cluster.clientRuntime.clock.sleep(3000);
  }
  await admin.deleteRecords("trimmed", [{ partition: 0, beforeOffset: 7 }]);

  await create("grown", { "retention.bytes": "1000000", "max.message.bytes": "50000" }, 2);
  await sendMany("grown", 10);
  await admin.createPartitions("grown", 3);
  await admin.alterConfig(
    { topic: "grown" },
    { set: { "retention.ms": "-1" }, delete: ["retention.bytes"] },
  );

  await create("recreated");
  await sendMany("recreated", 3);
  await admin.deleteTopic("recreated");
  await create("recreated", {}, 2);
  await client.producer().send({ topic: "recreated", partition: 1, value: "second life" });

  await create("idempotent");
  await create("journaled", {}, 4);
}

async function writeGroups(cluster: SampleCluster, client: Millrace): Promise<void> {
  const admin = client.admin();
  await admin.alterGroupOffsets("billing", [
    { topic: "segments", partition: 0, offset: 12, metadata: "a note" },
  ]);
  await admin.createTopic("jobs");
  const jobs = ["fine", "dead 1", "dead 2", "retried", "fine too"];
  await client.producer().send(jobs.map((value) => ({ topic: "jobs", key: value, value })));
  const stop = new AbortController();
  const running = client.consumer({ group: "workers", topics: "jobs", from: "earliest" }).run(
    (record) => {
      if (!record.text()?.startsWith("fine")) {
        throw failure(record.text() ?? "");
      }
    },
    {
      orderBy: "key",
      concurrency: 4,
      retry: {
        attempts: 5,
        backoffMs: 60_000,
        backoffMaxMs: 60_000,
        isRetriable: (error) => String(error).includes("retried"),
      },
      deadLetter: DEAD_LETTERS,
      signal: stop.signal,
    },
  );
  await cluster.clientRuntime.clock.sleep(15_000);
  stop.abort();
  await running;
}

async function writeQueues(cluster: SampleCluster, client: Millrace): Promise<void> {
  const topic = "parcels";
  const delayMs = 86_400_000;
  await client.admin().createTopic(topic);
  await client.schemas.register(`${topic}-value`, { schemaType: "AVRO", schema: '"string"' });
  await client.producer().send([
    { topic, value: "postponed" },
    { topic, value: "packed" },
    { topic, value: "delivered", delayMs: 100 },
    { topic, value: "waiting", delayMs },
  ]);
  const stop = new AbortController();
  const running = client
    .consumer({ group: QUEUE, topics: topic, mode: "queue" })
    .run((record) => (record.text() === "postponed" ? record.release({ delayMs }) : undefined), {
      signal: stop.signal,
    });
  await cluster.clientRuntime.clock.sleep(15_000);
  stop.abort();
  await running;
}

async function writeSettings(client: Millrace): Promise<void> {
  const admin = client.admin();
  // A running balancer could change the replicas that the facts name.
  await admin.alterConfig("cluster", {
    set: { "balancer.enable": "false", "log.retention.ms": "30d" },
  });
  await admin.alterConfig({ broker: 0 }, { set: { "replica.move.bytes.per.second": "10000000" } });
  const { partitions } = await admin.describeTopic("shapes");
  await admin.alterPartitionReassignments(
    "shapes",
    partitions.map(({ partition, replicas }) => ({ partition, replicas })),
  );
}

async function writeJobs(cluster: SampleCluster, client: Millrace): Promise<void> {
  const topic = TOPIC_WITH_IDS;
  const admin = client.admin();
  const producer = client.producer();
  const job = (recordId: string) => ({ topic, recordId, value: recordId });
  await admin.createTopic(topic);
  await producer.send(job("accepted"));
  // The broker stores this batch without its duplicate.
  await producer.send([job("accepted"), job("rejected")]);
  await producer.send([
    { ...job("delivered"), delayMs: 100 },
    { ...job("moved"), delayMs: "1d" },
    { ...job("cancelled"), delayMs: "1d" },
  ]);
  await admin.scheduled.reschedule({ topic, recordId: "moved" }, { delayMs: "2d" });
  await client.transaction((tx) => tx.cancel({ topic, recordId: "cancelled" }));

  const worker = client.consumer({ group: PAUSED_QUEUE, topics: topic, mode: "queue" });
  const running = worker.run((record) =>
    record.recordId === "rejected" ? record.reject(failure("refused")) : undefined,
  );
  await cluster.clientRuntime.clock.sleep(15_000);
  await worker.close();
  await running;
  await admin.queues.setRateLimit(PAUSED_QUEUE, { max: 100, perMs: "1m" });
  await admin.queues.pause(PAUSED_QUEUE);
  await producer.send(job("held"));
}

/** Stores schedules whose first runs lie after the simulated minutes in which a test reads them. */
async function writeSchedules(client: Millrace): Promise<void> {
  const { schedules } = client.admin();
  const run = { topic: TOPIC_WITH_IDS, value: "run" };
  await schedules.upsert({ ...run, id: "digest", cron: "0 8 * * 1", timeZone: "Europe/Berlin" });
  await schedules.upsert({ ...run, id: "sweep", everyMs: "1d" });
  await schedules.upsert({ ...run, id: "deleted", everyMs: "1d" });
  await schedules.delete("deleted");
}

/** Fills a queue with jobs that wait for a day. The job behind them runs only if they are parked. */
async function writeParkedJobs(cluster: SampleCluster, client: Millrace): Promise<void> {
  const topic = FULL_QUEUE;
  const producer = client.producer();
  await client.admin().createTopic(topic);
  await producer.send(numbers(POSTPONED_JOBS + 1).map(() => ({ topic, value: "call" })));
  const worker = client.consumer({ group: FULL_QUEUE, topics: topic, mode: "queue" });
  const running = worker.run(
    (record) => (record.offset < POSTPONED_JOBS ? record.release({ delayMs: "1d" }) : undefined),
    { concurrency: 100 },
  );
  await cluster.clientRuntime.clock.sleep(30_000);
  await worker.close();
  await running;
  for (const value of ["draft", "final"]) {
    await producer.send({ topic, value, recordId: "debounced", delayMs: "1d", replace: true });
  }
  await client.admin().alterConfig("cluster", { set: { "group.consumer.max.size": "200" } });
}

/** Leaves a queue with limits, a result, and jobs that were removed in different states. */
async function writeControlledJobs(cluster: SampleCluster, client: Millrace): Promise<void> {
  const { defineQueue, text } = cluster.code.sdk;
  const queue = client.queue(
    defineQueue(LIMITED_QUEUE, {
      result: text(),
      retry: { attempts: 1 },
      maxRunning: 5,
      maxRunningPerKey: 1,
    }),
  );
  const worker = queue.worker();
  const running = worker.run((job) => {
    if (job.jobId === "failed") {
      throw failure("refused");
    }
    return `the report of ${job.jobId}`;
  });
  for (const id of ["done", "failed"]) {
    await queue.add(id, { id, key: "acme" });
  }
  await cluster.clientRuntime.clock.sleep(15_000);
  await worker.close();
  await running;
  await queue.add("", { id: "waiting", key: "acme" });
  await queue.add("", { id: "removed" });
  await queue.add("", { id: "removed while delayed", delayMs: "1d" });
  await queue.add("", { id: "debounced", delayMs: "1d", maxDelayMs: "2d", replace: true });
  await queue.remove("removed");
  await queue.remove("removed while delayed");
}

/** Sends the first batch of a producer to partition 0, and returns its offset. */
async function produceBatch(
  { clientRuntime: { clock, compute }, code }: SampleCluster,
  core: ClusterClient,
  topic: string,
  producer: BuildOptions,
): Promise<number | undefined> {
  const { topicId, partitions: known } = await core.metadata.topic(topic);
  const builder = new code.protocol.RecordBatchBuilder();
  builder.append({ key: null, value: "once", timestamp: clock.nowMs() });
  const batch = builder.build({ ...producer, compute, baseSequence: 0 });
  const partitions = [{ topicId, partition: 0, recordsLength: batch.length }];
  const request = { acks: -1, timeoutMs: 5000, partitions };
  const { body } = await core.request({ nodeId: known[0]?.leaderId ?? 0 }, "produce", request, {
    records: [batch],
  });
  return body.partitions[0]?.baseOffset;
}

async function writeTransactions(cluster: SampleCluster, client: Millrace): Promise<void> {
  const topic = "transactions";
  await client.admin().createTopic(topic);
  await client.transaction((tx) => tx.send({ topic, value: "committed" }));
  // The SDK sends nothing of a transaction that throws, so this one speaks the protocol.
  const core = cluster.protocolClient();
  const request = { ...NEW_PRODUCER, transactionTimeoutMs: 60_000 };
  const { producerId, producerEpoch } = (await core.request("any", "initProducerId", request)).body;
  await produceBatch(cluster, core, topic, { producerId, producerEpoch, isTransactional: true });
  await client.admin().transactions.abort({ producerId, producerEpoch });
  await core.close();
  await client.producer().send({ topic, value: "plain" });
}

async function writeAccess(cluster: SampleCluster, client: Millrace): Promise<void> {
  const letters = await client.deadLetters(DEAD_LETTERS);
  await letters.finish(letters.open.slice(0, 1));
  await client.admin().users.create(ADMIN.username, ADMIN.password);
  await client.admin().users.create("billing", "another-password");
  const loggedIn = cluster.client(ADMIN);
  const admin = loggedIn.admin();
  const all = {
    principal: "admin",
    effect: "allow",
    operation: "all",
    patternType: "literal",
    name: "*",
  } as const;
  await admin.acls.add([
    { ...all, resourceType: "everything", name: "" },
    {
      principal: "billing",
      effect: "deny",
      operation: "write",
      resourceType: "topic",
      patternType: "prefixed",
      name: "job",
    },
  ]);
  await admin.quotas.alter({ user: "billing" }, { producer_byte_rate: 1_000_000 });
  await admin.tokens.create({ owner: "billing" });
  await admin.acls.enforce();
  await loggedIn.close();
}

/**
 * Sends the one batch of an idempotent producer, and returns its offset. A broker that has kept its
 * producer state returns 0 every time.
 * @param knownId the producer id of the first call
 */
export async function sendIdempotentBatch(cluster: SampleCluster, scope: Scope, knownId?: number) {
  const core = cluster.protocolClient(loginOf(scope));
  const producerId =
    knownId ?? (await core.request("any", "initProducerId", NEW_PRODUCER)).body.producerId;
  const offset = await produceBatch(cluster, core, "idempotent", { producerId, producerEpoch: 0 });
  await core.close();
  return { producerId, offset };
}

/** Writes to several logs at once, so that the commit journal holds the newest batches. */
export async function writeThroughJournal(cluster: SampleCluster, scope: Scope): Promise<void> {
  const client = cluster.client(loginOf(scope));
  const producer = client.producer();
  for (const round of numbers(5)) {
    await producer.send(
      numbers(4).map((partition) => ({ topic: "journaled", partition, value: `round ${round}` })),
    );
  }
  await client.close();
}

export async function writeContent(cluster: SampleCluster, scope: Scope): Promise<void> {
  const client = cluster.client();
  if (covers(scope, "unfinished") && cluster.urls.length > 1) {
    await writeLosses(cluster, client);
  }
  await writeTopics(cluster, client);
  if (covers(scope, "steps")) {
    await writeHolds(cluster, client);
  }
  if (scope !== "topics") {
    await writeGroups(cluster, client);
  }
  if (covers(scope, "queues")) {
    await writeQueues(cluster, client);
  }
  if (covers(scope, "jobs")) {
    await writeSettings(client);
    await writeJobs(cluster, client);
    await writeSchedules(client);
  }
  if (covers(scope, "parking")) {
    await writeParkedJobs(cluster, client);
  }
  if (covers(scope, "control")) {
    await writeControlledJobs(cluster, client);
  }
  if (covers(scope, "keys")) {
    await writeOutcomes(cluster, client, DEAD_LETTERS);
    await writeKeys(cluster, client);
  }
  if (covers(scope, "repeats")) {
    await writeRepeats(cluster, client);
  }
  if (covers(scope, "priorities")) {
    await writePriorities(cluster, client);
  }
  if (covers(scope, "unfinished")) {
    await writeUnfinished(cluster, client);
  }
  if (covers(scope, "steps")) {
    await writeSteps(cluster, client);
    await writeStream(cluster, client);
  }
  if (hasUsers(scope)) {
    await writeTransactions(cluster, client);
    await writeAccess(cluster, client);
  }
  if (covers(scope, "keys")) {
    await writeKeyCredentials(cluster);
  }
  if (covers(scope, "steps")) {
    await writeRefusal(cluster);
  }
  await client.close();
}
