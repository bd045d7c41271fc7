// The samples' data of `metadata.version` 20, and the rest that its release began to store: a job with
// steps, settings for keys, what a deletion leaves, and the positions that programs keep themselves.

import assert from "node:assert/strict";
import type { Consumer, Millrace } from "millrace";
import type { SampleCluster } from "./sample-cluster.js";

const PARENTS = "books";
const CHILDREN = "pages";
const JOB = "novel";
/** This topic carries a cursor and saved positions from the release that made them to the code that tries them. */
const POSITIONS = "positions";
const FOLLOWED = "followed";

interface Page {
  readonly cursor: string;
  readonly records: readonly { readonly value: string }[];
}

function queuesOf({ code: { sdk } }: SampleCluster, client: Millrace) {
  const [data, result] = [sdk.json<number>(), sdk.json<string>()];
  const pages = sdk.defineQueue(CHILDREN, {
    data,
    result,
    limitPerKey: "5/s",
    keepUnfinished: false,
  });
  return {
    books: client.queue(sdk.defineQueue(PARENTS, { steps: true, result, lockMs: "1m" })),
    pages: client.queue(pages),
  };
}

/** Runs both queues for some time, and returns the names of the steps and children that ran. */
async function work(cluster: SampleCluster, client: Millrace): Promise<string[]> {
  const { books, pages } = queuesOf(cluster, client);
  const ran: string[] = [];
  const run = (name: string): string => ran[ran.push(name) - 1] as string;
  const [parent, child] = [books.worker(), pages.worker()];
  const running = Promise.all([
    child.run((job) => run(`page ${job.data}`)),
    parent.run(async (job) => {
      const plan = await job.step("plan", () => run("plan"));
      await job.sleep("rest", "1s");
      const texts = await job.children("write", pages, [1, 2], { key: "acme" });
      const title = await job.waitFor("title");
      const review = await job.waitFor("review", { timeoutMs: "1s" });
      const approval = await job.waitFor("approval", { timeoutMs: "7d" });
      return [plan, ...texts, title, review ?? "no review", approval].join(", ");
    }),
  ]);
  await cluster.clientRuntime.clock.sleep(30_000);
  await Promise.all([parent.close(), child.close(), running]);
  return ran;
}

async function readPage({ simulation, urls }: SampleCluster, offset: string): Promise<Page> {
  const url = `${urls[0]?.replace("ws:", "http:")}/v1/topics/${FOLLOWED}?offset=${offset}`;
  const { body, status } = await simulation.node("browser").request(url);
  assert.equal(status, 200, String(body));
  return JSON.parse(String(body));
}

async function writePositions(cluster: SampleCluster, client: Millrace): Promise<void> {
  const producer = client.producer();
  await client.admin().createTopics([{ name: FOLLOWED }, { name: POSITIONS }]);
  // HTTP takes no login without TLS.
  await client.admin().acls.add([
    {
      principal: "ANONYMOUS",
      effect: "allow",
      operation: "read",
      resourceType: "topic",
      patternType: "literal",
      name: FOLLOWED,
    },
  ]);
  await producer.send({ topic: FOLLOWED, value: "read" });
  const consumer = client.consumer({ topics: FOLLOWED });
  await consumer.runBatches(() => {}, { until: "end" });
  await producer.send([
    { topic: POSITIONS, key: "cursor", value: (await readPage(cluster, "-1")).cursor },
    { topic: POSITIONS, key: "saved", value: JSON.stringify(consumer.processedPositions()) },
  ]);
  await consumer.close();
  await producer.send({ topic: FOLLOWED, value: "unread" });
}

export async function writeSteps(cluster: SampleCluster, client: Millrace): Promise<void> {
  const { books, pages } = queuesOf(cluster, client);
  await books.add({}, { id: JOB });
  await books.notify(JOB, "title", "Millraces");
  await work(cluster, client);
  await pages.pause({ key: "paused" });
  await pages.add(3, { id: "held", key: "paused" });
  await books.notify(JOB, "unused", null);

  await client.admin().createTopic("deleted");
  await client.producer().send({ topic: "deleted", value: "never", delayMs: "1d" });
  await client.admin().deleteTopic("deleted");
  await writePositions(cluster, client);
}

async function valuesOf(consumer: Consumer): Promise<string[]> {
  const values: string[] = [];
  for await (const record of consumer.records({ until: "end" })) {
    values.push(record.text() ?? "");
  }
  await consumer.close();
  return values;
}

export async function stepFacts(cluster: SampleCluster, client: Millrace): Promise<object> {
  const { books, pages } = queuesOf(cluster, client);
  const { queues } = client.admin();
  const [cursor = "", saved = ""] = await valuesOf(client.consumer({ topics: POSITIONS }));
  const { records } = await readPage(cluster, cursor);
  const { state, steps = [] } = await books.job(JOB, { steps: true });
  const { keepUnfinished, limitPerKey, pausedKeys } = await queues.settings(CHILDREN);
  const { lockMs } = await queues.settings(PARENTS);
  return {
    job: state,
    steps: steps.map((step) => `${step.kind} ${step.name}: ${step.state} ${step.value ?? ""}`),
    held: (await pages.job("held")).state,
    settings: { keepUnfinished, limitPerKey, lockMs, pausedKeys: pausedKeys?.length },
    behindCursor: records.map(({ value }) => value),
    behindPositions: await valuesOf(client.consumer({ partitions: JSON.parse(saved) })),
  };
}

/** Ends the job's wait. No stored step may run again, and no job of the paused key. */
export async function finishSteps(cluster: SampleCluster, client: Millrace): Promise<object> {
  const { books } = queuesOf(cluster, client);
  await books.notify(JOB, "approval", "approved");
  return { ran: await work(cluster, client), result: await books.result(JOB) };
}
