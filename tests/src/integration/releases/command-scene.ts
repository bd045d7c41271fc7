// Two brokers of a checkout, with something for each command to show. The recorded commands of
// releases rely on all of it, so only add to it.

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import type { Millrace } from "millrace";
import { load } from "./checkout.js";

const FILES = {
  "lines.txt": "one\ntwo\n",
  "text.avsc": '"string"',
  "number.avsc": '"int"',
};

type Sdk = typeof import("millrace");

/** Registers a step of the clean-up. The last one runs first. */
type Defer = (step: () => Promise<unknown>) => void;

/** Leaves a job in each state, whose id begins with that state. */
async function addJobs({ defineQueue, text }: Sdk, client: Millrace): Promise<void> {
  const retry = { attempts: 2, backoffMs: "1h", backoffMaxMs: "1h" };
  const queue = client.queue(defineQueue("mails", { result: text(), retry, maxRunningPerKey: 1 }));
  void queue.work(
    async (job, { signal }) => {
      if (job.id === "retrying") {
        throw new Error("the server is busy");
      }
      if (job.id === "running") {
        await once(signal as AbortSignal, "abort");
      }
      return job.id?.startsWith("failed") ? job.reject(new Error("no such address")) : "sent";
    },
    { concurrency: 2 },
  );
  for (const id of ["done", "failed-1", "failed-2", "failed-3", "retrying", "running"]) {
    await queue.add("hello", { id, key: id });
    while (!id.startsWith((await queue.job(id)).state)) {
      await sleep(20);
    }
  }
  await queue.add("hello", { id: "waiting", key: "running" });
  await queue.add("hello", { id: "delayed", key: "delayed", delayMs: "1d" });
  await client.queue(defineQueue("unused")).add("hello");
}

/** Leaves a job that has taken a step, and waits for a notification. */
async function addSteps({ defineQueue }: Sdk, client: Millrace): Promise<void> {
  const queue = client.queue(defineQueue("approvals", { steps: true }));
  void queue.work(async (job) => {
    await job.step("draft", () => "a text");
    await job.waitFor("approval", { timeoutMs: "1d" });
  });
  await queue.add("hello", { id: "asking" });
  while ((await queue.job("asking")).state !== "retrying") {
    await sleep(20);
  }
}

/** Leaves a job that holds its topic's log. */
async function addHold({ defineQueue }: Sdk, client: Millrace): Promise<void> {
  await client.queue(defineQueue("stuck", { retentionMs: "1s" })).add("hello");
  while ((await client.admin().describeTopic("stuck")).partitions[0]?.hold === undefined) {
    await sleep(100);
  }
}

async function addOrders(client: Millrace): Promise<void> {
  const headers = [{ key: "trace", value: "17" }];
  await client.admin().createTopic("orders");
  await client.producer().send({ topic: "orders", key: "42", value: "paid", headers });
}

async function addGroups(client: Millrace): Promise<void> {
  for (const group of ["archive", "billing"]) {
    await client.admin().alterGroupOffsets(group, [{ topic: "orders", partition: 0, offset: 0 }]);
  }
  await client.consumer({ group: "billing", topics: "orders" }).ready();
}

/** Leaves a stopped stream application with a store. */
async function runStream(
  { Streams }: typeof import("@millrace/streams"),
  client: Millrace,
): Promise<void> {
  await client.admin().createTopics([{ name: "clicks" }, { name: "sums" }]);
  await client.producer().send({ topic: "clicks", key: "ada", value: "1" });
  const app = new Streams({ client, name: "totals" });
  app
    .stream("clicks")
    .aggregate(
      "sum",
      () => 0,
      (sum) => sum + 1,
    )
    .updates()
    .to("sums");
  const stop = new AbortController();
  const running = app.run({ signal: stop.signal });
  const reader = client.consumer({ topics: "sums", from: "earliest" });
  await Promise.race([running, reader.records().next()]);
  stop.abort();
  await Promise.all([running, reader.close()]);
}

/** Leaves a stopped stream application that has left a late record out. */
async function runLateStream(
  { Streams, tumbling }: typeof import("@millrace/streams"),
  client: Millrace,
): Promise<void> {
  await client.admin().createTopics([{ name: "visits" }, { name: "visit-counts" }]);
  const visit = (timestamp: number) => ({ topic: "visits", key: "ada", value: "1", timestamp });
  await client.producer().send([Date.now(), Date.now() - 600_000].map(visit));
  const app = new Streams({ client, name: "minutes" });
  app
    .stream("visits", { timestamp: (record) => record.timestamp })
    .window(tumbling({ sizeMs: "1m", graceMs: 0 }))
    .count("count")
    .updates()
    .to("visit-counts");
  const running = app.run();
  const reader = client.consumer({ topics: "visit-counts", from: "earliest" });
  await Promise.race([running, reader.records().next()]);
  await Promise.all([app.close(), running, reader.close()]);
}

/** The SDK sends nothing before a commit, so a client of Kafka opens this transaction. */
async function openTransaction(client: Millrace, port: number, defer: Defer): Promise<void> {
  await client.admin().createTopic("payments");
  const kafka = new Kafka({ brokers: [`127.0.0.1:${port}`], logLevel: logLevel.NOTHING });
  const createPartitioner = Partitioners.DefaultPartitioner;
  const producer = kafka.producer({
    transactionalId: "payer",
    transactionTimeout: 600_000,
    createPartitioner,
  });
  defer(() => producer.disconnect());
  await producer.connect();
  await (await producer.transaction()).send({ topic: "payments", messages: [{ value: "10" }] });
}

/** Sets the scene in the empty `folder`, and returns the values of the commands' placeholders. */
export async function setScene(
  root: string,
  folder: string,
  defer: Defer,
): Promise<Record<string, string>> {
  const { startServer } = await load(root, "apps/broker");
  const sdk = await load(root, "apps/sdk");
  const streams = await load(root, "packages/streams");
  const start = async (name: string, config: Record<string, string> = {}) => {
    const server = await startServer({
      port: 0,
      dataDirectory: join(folder, name),
      logger: silentLogger,
      config: { "group.initial.rebalance.delay.ms": "0", ...config },
    });
    const client = new sdk.Millrace({ bootstrap: server.url, logger: silentLogger });
    const stop = () => client.close({ timeoutMs: 100 }).finally(() => server.stop());
    defer(stop);
    return { client, port: server.port, stop, url: server.url };
  };
  for (const [name, content] of Object.entries(FILES)) {
    writeFileSync(join(folder, name), content);
  }
  const store = pathToFileURL(join(folder, "store")).href;
  const { client, port, url } = await start("first", { "remote.storage.url": store });
  const second = await start("second", { "log.retention.check.interval.ms": "1000" });
  const stopped = await start("stopped");
  await addOrders(stopped.client);
  await stopped.stop();

  await addOrders(client);
  await addGroups(client);
  await addJobs(sdk, client);
  if ("notify" in client.queue(sdk.defineQueue("unused"))) {
    await addSteps(sdk, client);
    await client.queue(sdk.defineQueue("retired")).ready();
    await Promise.all([addHold(sdk, second.client), runLateStream(streams, second.client)]);
  }
  await runStream(streams, client);
  await openTransaction(client, port, defer);
  return {
    folder,
    store,
    first: url,
    firstPort: `${port}`,
    second: second.url,
    stopped: stopped.url,
  };
}
