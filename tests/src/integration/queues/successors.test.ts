// A job that adds the next job of its own id keeps its retries.

import { SCHEDULED_TOPIC } from "@millrace/protocol";
import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";
import { hostOf, stateOf } from "../tiering/fixtures.js";

const NONE = { delayed: 0, retrying: 0, running: 0, waiting: 0 };
const next = { id: "import", delayMs: 100, replace: true };
const retry = { attempts: 3, backoffMs: 5_000 };

/** Pages 1 to 3. Each adds the next as `PAGE.Number(process.env.AT)TEMPT`, and then fails if `fails` says so. */
async function startImport(scene, { fails, add = {}, options = {}, workMs = 500 }) {
  const definition = defineQueue("imports", { retry, ...options });
  const queue = scene.client.queue(definition);
  const starts = [];
  const handler = async ({ attempt, data }) => {
    const page = Number.parseInt(data, 10);
    starts.push(data);
    await scene.sleep(workMs);
    if (page < 3) {
      await queue.add(`${page + 1}.${attempt}`, { ...next, ...add });
    }
    if (fails(page, attempt)) {
      throw new Error("the database is restarting");
    }
    return data;
  };
  void scene.connect().queue(definition).work(handler, { concurrency: 5 });
  await queue.add("1", { id: "import", key: add.key, priority: options.prioritized && 5 });
  return { queue, starts };
}
const twice = (page, attempt) => page === 2 && attempt < 3;

it.each([
  [{}, {}],
  [{}, { delayMs: 0 }],
  [{}, { delayMs: 3_000 }],
  [{ prioritized: true }, {}],
  [{ maxRunningPerKey: 1 }, { key: "a" }],
  [{ partitions: 3 }, {}],
])("the successor waits for the retries, and only the last one runs: %o %o", (options, add) =>
  simulated(async (scene) => {
    const { queue, starts } = await startImport(scene, { fails: twice, options, add });
    await scene.sleep(60_000);
    expect(starts).toEqual(["1", "2.1", "2.1", "2.1", "3.3"]);
    expect(await queue.counts()).toMatchObject(NONE);
  }),
);

it("a failover takes no retry away", () =>
  simulated(
    async (scene) => {
      const options = { retry: { attempts: 3, backoffMs: 20_000 } };
      const { starts } = await startImport(scene, { fails: twice, options });
      await expect.poll(() => scene.sleep(1_000).then(() => starts.length)).toBe(2);
      await scene.sleep(3_000);
      hostOf(scene.world, (await stateOf(scene.world, "imports")).leaderId).crash({}, 5_000);
      await scene.sleep(180_000);
      expect(starts).toEqual(["1", "2.1", "2.1", "2.1", "3.3"]);
    },
    { nodes: 3 },
  ));

it("no successor takes its own entry in the delay log for a later one", () =>
  simulated(
    async ({ client, sleep }) => {
      const queue = client.queue(defineQueue("polls", { partitions: 1 }));
      let starts = 0;
      const handler = async ({ data, id }) => {
        starts += 1;
        await (data < 10 && queue.add(data + 1, { ...next, id }));
      };
      void queue.work(handler, { concurrency: 20 });
      await Promise.all(Array.from({ length: 20 }, (_, at) => queue.add(1, { id: `${at}` })));
      await sleep(60_000);
      expect(starts).toBe(200);
    },
    { nodes: 3 },
  ));

it("an outdated successor waits for a silent delay log, and other jobs pass it", () =>
  simulated(
    async ({ client, sleep, world }) => {
      const queue = client.queue(defineQueue("polls", { retry, partitions: 1 }));
      const ids = Array.from({ length: 12 }, (_, at) => `${at}`);
      const starts = { first: 0, other: 0, outdated: 0, latest: 0 };
      const end = Promise.withResolvers<void>();
      const handler = async ({ attempt, data, id }) => {
        starts[data] += 1;
        if (data === "first" && attempt === 1) {
          await queue.add("outdated", { ...next, id });
          throw new Error("the provider is down");
        }
        if (data === "first") {
          await queue.add("latest", { ...next, id, delayMs: 100_000 });
          await end.promise;
        }
      };
      void queue.work(handler, { concurrency: 20 });
      await Promise.all(ids.map((id) => queue.add("first", { id })));
      await sleep(15_000);
      const { replicas } = await stateOf(world, "polls");
      const { partitions } = await world.prod.admin.describeTopic(SCHEDULED_TOPIC);
      const { leaderId } = partitions.find((it) => !replicas.includes(it.leaderId)) ?? {};
      hostOf(world, leaderId).crash({ powerLoss: true, isSilent: true }, 60_000);
      end.resolve();
      await sleep(100);
      await queue.add("other");
      await sleep(3_000);
      expect(starts).toEqual({ first: 24, other: 1, outdated: 0, latest: 0 });
      await sleep(180_000);
      expect(starts).toEqual({ first: 24, other: 1, outdated: 0, latest: 12 });
      expect(await queue.counts()).toMatchObject(NONE);
    },
    { nodes: 5 },
  ));

it.each([
  ["done", {}],
  ["delayed", { delayMs: 40_000 }],
])("a failed job is not superseded by successors that are %s", (_, add) =>
  simulated(async (scene) => {
    let isDown = true;
    const fails = (page) => page === 1 && isDown;
    const options = { retry: { attempts: 1 }, result: json() };
    const { queue, starts } = await startImport(scene, { fails, options, add });
    await scene.sleep(20_000);
    expect(await queue.retry("import")).toBe(true);
    await scene.sleep(20_000);
    isDown = false;
    expect(await queue.retryFailed()).toBe(1);
    await scene.sleep(120_000);
    expect(starts.filter((it) => it === "1")).toHaveLength(3);
    expect(await queue.counts({ states: ["failed"] })).toEqual({ failed: 0 });
  }),
);

it("all failed pages are retried, and no successor removes such a retry", () =>
  simulated(async (scene) => {
    let isDown = true;
    const done = new Set();
    const fails = (page, attempt) => {
      const isFailure = isDown || (page === 3 && attempt === 1);
      return isFailure || !done.add(page);
    };
    const { queue } = await startImport(scene, { fails, add: { delayMs: 1_000 } });
    await scene.sleep(180_000);
    isDown = false;
    expect(await queue.retryFailed()).toBe(3);
    await scene.sleep(120_000);
    expect([...done].sort()).toEqual([1, 2, 3]);
  }));

it("any other replacement ends the retries, also with a successor's headers", () =>
  simulated(async (scene) => {
    const { queue, starts } = await startImport(scene, { fails: twice });
    await scene.sleep(4_000);
    const reader = scene.client.consumer({ topics: "imports", from: "earliest" });
    const { headers } = (await Array.fromAsync(reader.records({ until: "end" }))).at(-1);
    await queue.add("9", { ...next, headers });
    await scene.sleep(60_000);
    expect(starts).toEqual(["1", "2.1", "9"]);
    expect(await queue.counts()).toMatchObject(NONE);
  }));

it("a step can add it, and notifications go to the job that it waits for", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("imports", { steps: true }));
    const answers = [];
    void queue.work(async (job) => {
      await job.step("next", () => job.data < 3 && queue.add(job.data + 1, next).then(() => true));
      answers.push([job.data, await job.waitFor("go")]);
    });
    await queue.add(1, { id: "import" });
    for (const value of ["a", "b", "c"]) {
      await sleep(10_000);
      await queue.notify("import", "go", value);
    }
    await sleep(10_000);
    expect(answers.join(" ")).toBe("1,a 2,b 3,c");
  }));

it.each(["a producer", "a transaction"])("%s adds one for a plain worker too", (how) =>
  simulated(async ({ client, sleep }) => {
    await client.admin().createTopic("polls", { partitions: 1 });
    const record = { topic: "polls", recordId: "poll", delayMs: 100, replace: true };
    const send = (value) =>
      how === "a producer"
        ? client.producer().send({ ...record, value })
        : client.transaction((tx) => tx.send({ ...record, value }));
    const starts = [];
    const handler = async (job) => {
      starts.push(job.text());
      if (job.text() === "first") {
        await send("second");
        await (job.attempt === 1 && job.release({ delayMs: 5_000 }));
      }
    };
    const worker = client.consumer({ topics: "polls", group: "polls", mode: "queue" });
    void worker.run(handler);
    await worker.ready();
    await send("first");
    await sleep(30_000);
    expect(starts).toEqual(["first", "first", "second"]);
  }),
);

it(
  "more waiting successors than the window holds stop no other job",
  () =>
    simulated(async ({ client, sleep }) => {
      const COUNT = 4_000;
      const queue = client.queue(defineQueue("polls", { retry: { attempts: 2, backoffMs: "2m" } }));
      const counts = { first: 0, second: 0, other: 0 };
      const handler = async ({ attempt, data, id }) => {
        counts[data] += 1;
        if (data === "first" && attempt === 1) {
          await queue.add("second", { ...next, id });
          throw new Error("the provider is down");
        }
      };
      void queue.work(handler, { concurrency: 500 });
      await Promise.all(
        Array.from({ length: COUNT }, (_, at) => queue.add("first", { id: `${at}` })),
      );
      await sleep(60_000);
      await queue.add("other");
      await sleep(10_000);
      expect(counts).toEqual({ first: COUNT, second: 0, other: 1 });
      await sleep(240_000);
      expect(counts).toEqual({ first: 2 * COUNT, second: COUNT, other: 1 });
    }),
  120_000,
);
