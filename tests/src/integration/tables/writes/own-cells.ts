// Results and dead letters go to topics of their own, and no program calls their writers.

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
