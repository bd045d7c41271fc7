// A visitor for each feature. Their clients stay for the whole run, and each visit checks its results.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Streams } from "@millrace/streams";
import { defineQueue, json, type Millrace } from "millrace";
import { avro } from "millrace/avro";
import { tiered, tieredReadBytes, verifyBackup } from "../rig/object-store.js";
import { CHECK_TIMEOUT_MS, eventually, readCounts } from "../rig/reading.js";
import { type Context, topics, type Workload, workloads } from "../rig/workloads.js";
import type { Visitor } from "./visitors.js";

export interface FeatureOptions {
  readonly client: Millrace;
  /** The directory of the object store. */
  readonly store: string;
  /** The broker that is mirrored. */
  readonly source: { readonly url: string; readonly client: Millrace };
  /** Visits do not pause between their steps, and so may end before a record has left the disk. */
  readonly isHurried?: boolean;
}

const STEPS_PER_VISIT = 50;
const STEP_MS = 200;
const KEYS = 20;

/** Records and ids reach their steady amount within the warm-up. */
const bounded = {
  "segment.bytes": 16_384,
  "retention.ms": "2m",
  "deduplication.window.ms": "1m",
};

function visitorOf(workload: Workload, stepMs: number): Visitor {
  return {
    restMs: 0,
    async visit({ number }) {
      for (let step = 0; step < STEPS_PER_VISIT; step++) {
        await workload.step(number * STEPS_PER_VISIT + step);
        await sleep(stepMs);
      }
      await workload.check();
    },
  };
}

async function schemas({ admin, client }: Context): Promise<Visitor> {
  const config = { ...bounded, "confluent.value.schema.validation": true };
  await admin.createTopic("typed", { config });
  return {
    restMs: 3_000,
    async visit({ number }) {
      const field = `field${number}`;
      const fields = [{ name: field, type: "int", default: 0 }];
      const value = avro<Record<string, number>>({ type: "record", name: "Typed", fields });
      const topic = client.topic("typed", { value, register: true });
      const { offset } = await topic.send({ value: { [field]: number } });
      await using consumer = topic.consumer({ from: { offset } });
      const read = [];
      for await (const record of consumer.records({ until: "end" })) {
        read.push(record.value[field]);
      }
      assert.deepEqual(read, [number]);
      await client.schemas.delete("typed-value");
      await client.schemas.delete("typed-value", { permanent: true });
    },
  };
}

async function httpApi({ admin }: Context): Promise<Visitor> {
  await admin.createTopic("hooks", { config: bounded });
  return {
    restMs: 500,
    async visit({ number, url }) {
      const address = `http://${url.host}/v1/topics/hooks`;
      const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS);
      const body = `hook-${number}`;
      const events = await fetch(`${address}?offset=now&live=sse`, { signal });
      const headers = { "idempotency-key": body, connection: "close" };
      const response = await fetch(address, { method: "POST", body, headers, signal });
      assert.equal(response.status, 200, await response.text());
      let received = "";
      for await (const text of events.body?.pipeThrough(new TextDecoderStream()) ?? []) {
        received += text;
        if (received.includes(`"${body}"`)) {
          return;
        }
      }
      assert.fail(`the event stream ended without ${body}: ${received}`);
    },
  };
}

async function streamAndTable({ admin, client, producer }: Context): Promise<Visitor> {
  await admin.createTopic("clicks", { partitions: 2, config: bounded });
  await admin.createTopic("totals", {
    // By default, compaction keeps each transaction's marker for a day.
    config: { "cleanup.policy": "compact", "segment.bytes": 16_384, "delete.retention.ms": "30s" },
  });
  const app = new Streams({ client, name: "counting" });
  app
    .stream("clicks")
    .keyBy("by-page", ({ value }) => String(value))
    .count("per-page")
    .updates()
    .to("totals");
  let failure: unknown;
  app.run().catch((error: unknown) => {
    failure = error;
  });
  const totals = client.table("totals");
  await totals.ready();
  const pages = Array.from({ length: KEYS }, (_, page) => String(page));
  return {
    restMs: 500,
    async visit({ number }) {
      assert.ifError(failure);
      await producer.send(pages.map((value) => ({ topic: "clicks", key: value, value })));
      const expected = new Map(pages.map((page) => [page, number + 1]));
      await eventually(() => assert.deepEqual(new Map(totals), expected));
      if (number === 0) {
        // This topic is purged once an hour. Until then, each of its segments keeps a file open.
        await admin.alterConfig({ topic: "counting.by-page" }, { set: { "segment.ms": "1h" } });
      }
    },
  };
}

async function mirror(
  { admin, client }: Context,
  source: FeatureOptions["source"],
): Promise<Visitor> {
  const topic = "mirrored";
  await source.client.admin().createTopic(topic, { partitions: 2, config: bounded });
  await admin.mirrors.create(topic, { from: source.url, topics: topic });
  const producer = source.client.producer();
  return {
    restMs: 2_000,
    async visit({ number }) {
      const values = Array.from({ length: KEYS }, (_, index) => `${number}.${index}`);
      await producer.send(values.map((value) => ({ topic, key: value, value })));
      await eventually(async () => {
        const counts = await readCounts(client, topic);
        for (const value of values) {
          assert.equal(counts.get(value), 1, `the mirror must have ${value} once`);
        }
      });
    },
  };
}

/** Each visit has a new key, which a page with a short life follows. */
async function keys({ admin, client }: Context): Promise<Visitor> {
  await admin.createTopic("carts", { partitions: 3, config: { ...bounded, "key.index": true } });
  await admin.createTopic("tallies", {
    config: { "cleanup.policy": "compact", "key.index": true },
  });
  const tallies = client.table<number>("tallies", { keys: "carts" });
  return {
    restMs: 1_000,
    async visit({ connect, number }) {
      await using page = await connect();
      const key = `cart-${number}`;
      const loops = [page, client].map((reader) => reader.key("carts", key).watch());
      const watched = Promise.all(loops.map((loop) => loop.next()));
      const cart = client.key("carts", key);
      const { version } = await cart.append({ value: "opened" }, { expect: "none" });
      await client.transaction((tx) => tx.append(cart, { value: "paid" }, { expect: version }));
      assert.deepEqual(
        (await watched).map(({ value }) => value?.version),
        [version, version],
      );
      await Promise.all(loops.map((loop) => loop.return()));
      assert.equal((await cart.read()).records.length, 2);
      assert.equal(await tallies.update("carts", (count = 0) => count + 1), number + 1);
    },
  };
}

/** Each parent takes a step, sleeps, starts children and waits for a notification. Its key is new. */
async function jobs({ admin, client }: Context): Promise<Visitor> {
  const options = { keepMs: "2m", data: json<number>(), result: json<number>() } as const;
  const squares = client.queue(defineQueue("jobs-squares", { ...options, limitPerKey: "100/s" }));
  const sums = client.queue(defineQueue("jobs-sums", { ...options, steps: true }));
  let failure: unknown;
  Promise.all([
    squares.work((job) => job.data ** 2),
    sums.work(async (job) => {
      const numbers = await job.step("plan", () => [job.data, 1]);
      await job.sleep("rest", 100);
      const [square = 0] = await job.children("square", squares, numbers, { key: `${job.data}` });
      return square + Number(await job.waitFor("summand", { timeoutMs: "7d" }));
    }),
  ]).catch((error: unknown) => {
    failure = error;
  });
  const visit = async ({ number }: { number: number }): Promise<void> => {
    assert.ifError(failure);
    await squares.pause({ key: `${number}` });
    const { jobId } = await sums.add(number);
    assert(await sums.notify(jobId, "summand", 1));
    await squares.resume({ key: `${number}` });
    assert.equal(await sums.result(jobId), number ** 2 + 1);
  };
  await visit({ number: -1 });
  for (const { name } of await admin.listTopics()) {
    if (/^jobs-(squares|sums)/.test(name)) {
      // Steps are deleted once an hour. Until then, each of their segments keeps a file open.
      const set = name.endsWith("-steps") ? { "segment.ms": "1h" } : bounded;
      await admin.alterConfig({ topic: name }, { set });
    }
  }
  return { restMs: 500, visit };
}

/** Each job fails, and its dead letter is counted and retried. */
async function failedJobs({ admin, client }: Context): Promise<Visitor> {
  const queue = client.queue(defineQueue("fragile", { retry: { attempts: 1 } }));
  let isMended = false;
  let failure: unknown;
  queue
    .work(() => assert(isMended))
    .catch((error: unknown) => {
      failure = error;
    });
  await queue.ready();
  return {
    restMs: 2_000,
    async visit({ number }) {
      assert.ifError(failure);
      isMended = false;
      const { jobId } = await queue.add(number);
      await eventually(async () => assert.equal((await queue.counts()).failed, 1));
      isMended = true;
      assert.equal(await queue.retryFailed(), 1);
      await eventually(async () => assert.equal((await queue.job(jobId)).state, "done"));
      for (const { name } of number === 0 ? await admin.listTopics() : []) {
        if (name.startsWith("fragile")) {
          await admin.alterConfig({ topic: name }, { set: bounded });
        }
      }
    },
  };
}

function clusterSettings({ admin }: Context): Visitor {
  return {
    restMs: 5_000,
    async visit({ number }) {
      const partitions = 1 + (number % 3);
      const set = { "num.partitions": partitions, "log.retention.ms": `${partitions}d` };
      await admin.alterConfig("cluster", { set });
      await admin.createTopic("shaped");
      assert.equal((await admin.describeTopic("shaped")).partitions.length, partitions);
      await admin.deleteTopic("shaped");
      await admin.alterConfig("cluster", { delete: Object.keys(set) });
    },
  };
}

function objectStore({ admin }: Context, { isHurried, store }: FeatureOptions): Visitor {
  let readBytes = 0;
  return {
    restMs: 60_000,
    async visit({ number, url }) {
      await admin.backups.create();
      await verifyBackup(store);
      const before = readBytes;
      readBytes = await tieredReadBytes(url.href);
      assert(number === 0 || isHurried || readBytes > before, "no check has read tiered records");
    },
  };
}

/** Creates the features' topics and clients, and returns their visitors. */
export async function startFeatures(options: FeatureOptions): Promise<Record<string, Visitor>> {
  const { client, isHurried = false, source } = options;
  const context = { client, admin: client.admin(), producer: client.producer() };
  for (const topic of topics) {
    await context.admin.createTopic(topic, { partitions: 2, config: { ...bounded, ...tiered } });
  }
  return {
    ...Object.fromEntries(
      Object.entries(workloads).map(([name, start]) => [
        `${STEPS_PER_VISIT} ${name}`,
        visitorOf(start(context), isHurried ? 0 : STEP_MS),
      ]),
    ),
    "schemas registered and deleted": await schemas(context),
    "HTTP posts and event streams": await httpApi(context),
    "a stream application and a table": await streamAndTable(context),
    "keys and their pages": await keys(context),
    "jobs with steps, children and results": await jobs(context),
    "failed jobs": await failedJobs(context),
    "a mirror": await mirror(context, source),
    "cluster settings": clusterSettings(context),
    "backups and tiered reads": objectStore(context, options),
  };
}
