// Results, dead letters and retries go to topics of their own, and no program hands them a record.

import { randomBytes } from "node:crypto";
import type { ConsumerRecord } from "millrace";
import type { Check } from "../table.js";
import { inScene, recordsOf, type Scene } from "./scene.js";

const LARGE = 1_500_000;

const check = (expected: unknown, body: (scene: Scene) => Promise<unknown>): Check => ({
  expected,
  run: (sdk) => inScene(sdk, {}, body),
});

/** Runs one job for each number, and resolves to their results as text, or to their errors. */
async function resultsOf(
  { client, sdk }: Scene,
  jobs: number[],
  handle: (job: number) => Buffer,
): Promise<string[]> {
  const queue = client.queue(sdk.defineQueue("jobs", { result: sdk.bytes(), partitions: 1 }));
  const added = await Promise.all(jobs.map((job) => queue.add(job)));
  void queue.work(({ data }) => handle(Number(data)), { concurrency: jobs.length });
  return await Promise.all(
    added.map(({ jobId }) =>
      queue.result(jobId).then((bytes) => Buffer.from(bytes).toString(), String),
    ),
  );
}

async function letterOf(
  scene: Scene,
  record: { appendId: string } | { value: string },
): Promise<ConsumerRecord | undefined> {
  const { client } = scene;
  await client.admin().createTopic("in", { config: { "key.index": "true", "retention.ms": "-1" } });
  await client
    .admin()
    .createTopic("dead", { config: { "key.index": "true", "retention.ms": "-1" } });
  await ("appendId" in record
    ? client.key("in", "a").append({ value: "a" }, { expect: "any", ...record })
    : client.producer({ compression: "gzip" }).send({ topic: "in", ...record }));
  const consumer = client.consumer({ group: "g", topics: "in", from: "earliest" });
  void consumer.run(() => Promise.reject(new Error("no paper")), { deadLetter: "dead" });
  await scene.world?.simulation.sleep(5_000);
  return (await recordsOf(scene, "dead"))[0];
}

export const resultCells = {
  "names the limit": check(true, async (scene) => {
    const [error] = await resultsOf(scene, [1], () => randomBytes(LARGE));
    return error?.includes("max.message.bytes");
  }),
  compresses: check(
    LARGE,
    async (scene) => (await resultsOf(scene, [1], () => Buffer.alloc(LARGE, "x")))[0]?.length,
  ),
  "keeps the bytes of its call": check(["1"], (scene) =>
    resultsOf(scene, [1], (job) => {
      const buffer = Buffer.from(String(job));
      scene.options.runtime?.clock.defer(() => buffer.fill("?"));
      return buffer;
    }),
  ),
  "fails only the cause of a refusal": check([true, false, true], async (scene) => {
    const results = await resultsOf(scene, [1, 2, 3], (job) =>
      job === 2 ? randomBytes(LARGE) : Buffer.from("ok"),
    );
    return results.map((result) => result === "ok");
  }),
};

export const letterCells = {
  compresses: check(
    LARGE,
    async (scene) => (await letterOf(scene, { value: "x".repeat(LARGE) }))?.value?.length,
  ),
  "claims no forwarded append id": check(["a", false], async (scene) => {
    const options = { expect: "any", appendId: "request-7" };
    const letter = await letterOf(scene, options);
    return [
      letter?.text(),
      (await scene.client.key("dead", "a").append({ value: "b" }, options)).duplicate,
    ];
  }),
};

const LOWERED_LIMIT = 20_000;

/** Lets a job fail for each text, lowers the topic's limit, and resolves to the outcomes of their retries. */
async function retriesOf({ client, sdk }: Scene, texts: string[]): Promise<unknown[]> {
  const options = { result: sdk.json(), partitions: 1, retry: { attempts: 1 } };
  const queue = client.queue(sdk.defineQueue("jobs", options));
  const added = await Promise.all(texts.map((text) => queue.add(text)));
  void queue.work(({ data, offset }) =>
    offset < texts.length ? Promise.reject(new Error("no paper")) : String(data).length,
  );
  await Promise.allSettled(added.map(({ jobId }) => queue.result(jobId)));
  await client
    .admin()
    .alterConfig({ topic: "jobs" }, { set: { "max.message.bytes": LOWERED_LIMIT } });
  const outcomes = added.map(({ jobId }) =>
    queue.retry(jobId).then(
      () => queue.result(jobId),
      (error) => (String(error).includes(String(LOWERED_LIMIT)) ? "refused" : String(error)),
    ),
  );
  return [await Promise.all(outcomes), { failed: (await queue.counts()).failed }];
}

const noise = (): string => randomBytes(2 * LOWERED_LIMIT).toString("base64");

export const retryCells = {
  "names the limit": check([["refused"], { failed: 1 }], (scene) => retriesOf(scene, [noise()])),
  compresses: check([[3 * LOWERED_LIMIT], { failed: 0 }], (scene) =>
    retriesOf(scene, ["x".repeat(3 * LOWERED_LIMIT)]),
  ),
  "fails only the cause of a refusal": check([[1, "refused", 2], { failed: 1 }], (scene) =>
    retriesOf(scene, ["a", noise(), "bb"]),
  ),
  "claims no forwarded append id": check([2, true], async (scene) => {
    const { client, sdk } = scene;
    await client
      .admin()
      .createTopic("jobs", { config: { "key.index": "true", "retention.ms": "-1" } });
    const append = () =>
      client.key("jobs", "a").append({ value: "1" }, { expect: "any", appendId: "request-7" });
    const { version } = await append();
    const queue = client.queue(sdk.defineQueue("jobs", { retry: { attempts: 1 } }));
    const runs: string[] = [];
    void queue.work((job) => {
      runs.push(job.jobId);
      throw new Error("no paper");
    });
    await scene.world?.simulation.sleep(5_000);
    await queue.retry(runs[0] ?? "");
    await scene.settle();
    return [runs.length, (await append()).version === version];
  }),
};
