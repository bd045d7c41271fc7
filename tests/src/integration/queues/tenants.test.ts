// Turns, rates and pauses of a queue's keys, and the calls that take a key. In virtual time.

import { defineQueue } from "millrace";
import { describe, expect, it } from "vitest";
import { World } from "../backups/world.js";
import { withSites } from "../mirrors/sites.js";
import { simulated } from "../sdk/sdk-world.js";
import {
  Crew,
  drain,
  GROUP,
  killLeader,
  openQueue,
  sendKeys,
  TOPIC,
  times,
} from "./controlled-queue.js";
import { SimulatedQueue } from "./simulated-queue.js";

const bytes = (text) => new TextEncoder().encode(text);
const range = (length) => Array.from({ length }, (_, index) => index);
const refusal = (text) => ({ message: expect.stringContaining(text) });

const onCluster = (limits, test) =>
  SimulatedQueue.run({ nodes: 3 }, async ({ simulation, site }) => {
    await site.admin.createTopic(TOPIC, { partitions: 1 });
    await openQueue(site);
    await site.admin.queues.setLimits(GROUP, limits);
    await test({ simulation, site, queues: site.admin.queues, crew: new Crew(site) });
  });

describe("keys take turns", () => {
  it.each([
    { keys: 1, setUp: (queues) => queues.setRateLimit(GROUP, { max: 20, perMs: 1_000 }) },
    { keys: 20, setUp: (queues) => queues.setLimits(GROUP, { maxRunning: 20 }) },
    { keys: 20, setUp: (queues) => queues.setPrioritized(GROUP, true) },
    { keys: 500, setUp: () => undefined },
  ])(
    "behind $keys busy keys, also after a failover (%#)",
    ({ keys, setUp }) =>
      onCluster({ maxRunningPerKey: 4 }, async ({ crew, queues, simulation, site }) => {
        await setUp(queues);
        await sendKeys(
          site,
          range(10_000).map((index) => `busy-${index % keys}`),
        );
        crew.onStart = ({ end, key }) => simulation.sleep(keys === 1 && key ? 5 : 1_000).then(end);
        crew.hire({ concurrency: 20 });
        const startsBefore = async (key) => {
          await sendKeys(site, [key]);
          const before = crew.runs.length;
          while (!crew.runs.some((run) => run.key === key)) {
            await simulation.sleep(200);
          }
          return crew.runs.findIndex((run) => run.key === key) - before;
        };
        await site.until(() => crew.runs.length >= 20);
        expect(await startsBefore("small")).toBeLessThanOrEqual(keys + 32);
        await killLeader(site, 60_000);
        await simulation.sleep(15_000);
        expect(await startsBefore("later")).toBeLessThanOrEqual(keys + 32);
        const firsts = [...new Set(crew.offsets)].filter(
          (offset) => offset % keys === 0 && offset < 10_000,
        );
        expect(firsts).toEqual(firsts.map((_, index) => index * keys));
      }),
    60_000,
  );
});

it("keeps each key's rate through a failover, and lets other jobs pass", () =>
  onCluster(
    { limitPerKey: { max: 5, perMs: 1_000 } },
    async ({ crew, queues, simulation, site }) => {
      crew.onStart = ({ end }) => end();
      crew.hire().hire();
      await sendKeys(site, [...times(2_000, "a"), ...times(2_000, "b"), ...times(50, null)]);
      await simulation.sleep(10_000);
      const startsOf = (key) => crew.runs.filter((run) => run.key === key).map(({ atMs }) => atMs);
      expect(startsOf(null)).toHaveLength(50);
      expect(startsOf("a").length).toBeGreaterThan(40);
      expect(await queues.limitedKeys(GROUP)).toMatchObject(times(2, { reason: "limitPerKey" }));
      await killLeader(site, 60_000);
      await simulation.sleep(30_000);
      for (const starts of [startsOf("a"), startsOf("b")]) {
        expect(starts.length).toBeGreaterThan(120);
        // The way to the worker takes a few milliseconds more or less.
        expect(starts.filter((atMs, index) => atMs - starts[index - 5] < 950)).toEqual([]);
      }
      await expect(site.admin.createPartitions(TOPIC, 2)).rejects.toMatchObject(
        refusal("--per-key none"),
      );
    },
  ));

it(
  "pauses one key through a failover, and loses no key of concurrent calls",
  () =>
    onCluster({}, async ({ crew, queues, simulation, site }) => {
      await Promise.all(["a", "b", "c"].map((key) => queues.pause(GROUP, { key })));
      expect((await queues.settings(GROUP)).pausedKeys).toHaveLength(3);
      crew.onStart = ({ end }) => end();
      crew.hire();
      await sendKeys(site, [...times(20_000, "a"), "free"]);
      await site.until(() => crew.runs.length > 0);
      expect(await queues.limitedKeys(GROUP)).toEqual([
        { key: bytes("a"), running: 0, waiting: 20_000, reason: "paused" },
      ]);
      await killLeader(site, 60_000);
      await sendKeys(site, ["b", "a", "free"]);
      await simulation.sleep(20_000);
      expect(new Set(crew.offsets)).toEqual(new Set([20_000, 20_003]));
      await queues.resume(GROUP, { key: "b" });
      await site.until(() => crew.offsets.includes(20_001));
      expect(await queues.clear(GROUP, { key: "a" })).toBe(20_001);
      await queues.resume(GROUP, { key: "a" });
      await simulation.sleep(5_000);
      expect(crew.runs.filter(({ key }) => key === "a")).toEqual([]);
    }),
  60_000,
);

it("stores concurrent pauses together, and refuses only those beyond the limit", () =>
  onCluster({}, async ({ queues, site }) => {
    const writes = async () => (await site.admin.quorum.describe()).endOffset;
    const pause = (keys) => Promise.allSettled(keys.map((key) => queues.pause(GROUP, { key })));
    const keys = range(1_020).map((index) => `tenant-${index}`);
    const before = await writes();
    await pause(keys.slice(0, 990));
    expect((await writes()) - before).toBeLessThan(50);

    const outcomes = await pause(keys.slice(990));
    const refused = outcomes.flatMap(({ reason }) => reason?.code ?? []);
    expect(refused).toEqual(times(20, "INVALID_CONFIG"));
    const { pausedKeys } = await queues.settings(GROUP);
    const accepted = keys.filter((_, index) => outcomes[index - 990]?.status !== "rejected");
    expect(new Set(pausedKeys)).toEqual(new Set(accepted.map(bytes)));

    await Promise.all(keys.map((key) => queues.resume(GROUP, { key })));
    expect((await queues.settings(GROUP)).pausedKeys ?? []).toEqual([]);
  }));

it("keeps a key's order after the end of the only pause", () =>
  onCluster({}, async ({ crew, queues, simulation, site }) => {
    await queues.pause(GROUP, { key: "a" });
    crew.onStart = ({ end }) => simulation.sleep(50).then(end);
    crew.hire({ concurrency: 1 });
    await sendKeys(site, [...times(200, "a"), "free"]);
    await site.until(() => crew.runs.length > 0);
    await queues.resume(GROUP, { key: "a" });
    await sendKeys(site, [...times(50, "a"), "free"]);
    await site.until(() => crew.runs.length === 252);
    const offsets = crew.runs.filter(({ key }) => key === "a").map(({ record }) => record.offset);
    expect(offsets).toEqual(range(251).filter((offset) => offset !== 200));
    expect(crew.offsets.indexOf(251)).toBeLessThan(100);
  }));

describe("the settings for keys", () => {
  const limitPerKey = { max: 5, perMs: 1_000 };
  const prepare = async (site) => {
    await openQueue(site);
    await site.admin.queues.setLimits(GROUP, { limitPerKey, lockMs: "2m" });
    await site.admin.queues.pause(GROUP, { key: "a" });
    await sendKeys(site, ["a", "b", "a"]);
  };
  const check = async (site) => {
    const settings = { limitPerKey, lockMs: 120_000, pausedKeys: [bytes("a")] };
    expect(await site.admin.queues.settings(GROUP)).toMatchObject(settings);
    expect(await drain(site)).toEqual([1]);
    await site.admin.queues.resume(GROUP, { key: "a" });
    expect(await drain(site)).toEqual([0, 2]);
  };

  it("are restored from a backup", () =>
    World.run(async (world) => {
      await world.prod.admin.createTopic(TOPIC);
      await prepare(world.prod);
      await world.prod.admin.backups.create();
      await check((await world.restore()).site);
    }));

  it("reach a mirror", () =>
    withSites(async ({ eu, simulation, us }) => {
      await us.admin.mirrors.create(TOPIC, { from: eu.address });
      await prepare(eu);
      await simulation.sleep(15_000);
      await us.admin.mirrors.promote(TOPIC);
      await check(us);
    }));
});

describe("a defined queue", () => {
  it("starts a new queue's first job at once under a slow rate", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(defineQueue("hooks", { limitPerKey: "1/m", lockMs: "5m" }));
      const ran = [];
      for (const key of ["a", "a", "b"]) {
        await queue.add({}, { key });
      }
      void queue.work((job) => void ran.push(job.keyText()));
      await sleep(10_000);
      expect(ran).toEqual(["a", "b"]);
      await sleep(60_000);
      expect(ran).toEqual(["a", "b", "a"]);
      expect(await client.admin().queues.settings("hooks")).toMatchObject({ lockMs: 300_000 });
      await client.queue(defineQueue("hooks", { limitPerKey: null, lockMs: null })).ready();
      expect(await client.admin().queues.settings("hooks")).toEqual({
        paused: false,
        rateLimit: null,
      });
    }));

  it("lists and clears the jobs of one key", () =>
    simulated(async ({ client }) => {
      const queue = client.queue(defineQueue("hooks"));
      const text = "x".repeat(500);
      await Promise.all(
        range(2_500).map((n) => queue.add({ n, text }, { key: n % 500 ? "ab" : "a" })),
      );
      await Promise.all(
        ["a", "ab"].map((key) => queue.add({ text }, { key, id: key, delayMs: "1h" })),
      );
      const first = await queue.jobs({ state: "waiting", key: "a", limit: 3 });
      const second = await queue.jobs({ state: "waiting", key: bytes("a"), after: first.next });
      expect([first, second].map(({ jobs }) => jobs.map(({ data }) => data.n))).toEqual([
        [0, 500, 1_000],
        [1_500, 2_000],
      ]);
      expect(second.next).toBeUndefined();
      const { jobs } = await queue.jobs({ state: "delayed", key: "a" });
      expect(jobs).toMatchObject([{ key: bytes("a"), data: { text } }]);
      expect(await queue.job("a")).toEqual(jobs[0]);
      expect(await queue.clear({ key: "a" })).toBe(6);
      expect(await queue.counts()).toMatchObject({ waiting: 2_495, delayed: 1 });
    }));

  it("names the remedy for a cancel of a running job, a long postponement and a serde that awaits", () =>
    simulated(async ({ client, sleep, warnings }) => {
      const queue = client.queue(defineQueue("hooks"));
      const errors = [];
      void queue.work(async (job) => {
        await (async () => job.postpone({ delayMs: "30d" }))().catch((error) =>
          errors.push(error.message),
        );
        await sleep(10_000);
      });
      const { jobId } = await queue.add({});
      await sleep(5_000);
      expect(await queue.cancel(jobId)).toBe(false);
      expect(warnings).toEqual([expect.stringContaining("remove(jobId)")]);
      expect(errors).toEqual([expect.stringContaining("24.8 days")]);
      const data = { serialize: async () => "", deserialize: () => "" };
      await expect(client.queue(defineQueue("late", { data })).add("")).rejects.toThrow(
        "must be synchronous",
      );
    }));

  it("refuses a key without a value, and changes nothing", () =>
    simulated(async ({ client }) => {
      const queue = client.queue(defineQueue("hooks"));
      const { queues } = client.admin();
      await queue.add({});
      const calls = [
        (options) => queue.pause(options),
        (options) => queue.resume(options),
        (options) => queue.clear(options),
        (options) => queue.retryFailed(options),
        (options) => queue.jobs({ state: "waiting", ...options }),
        (options) => queues.pause("hooks", options),
        (options) => queues.clear("hooks", options),
      ];
      for (const call of calls) {
        for (const key of [undefined, null, "", 7, "x".repeat(256)]) {
          await expect(call({ key })).rejects.toMatchObject(refusal("key: expected"));
        }
      }
      expect(await queues.settings("hooks")).toMatchObject({ paused: false });
      expect(await queue.counts()).toMatchObject({ waiting: 1 });
      expect(() => defineQueue("hooks", { limitPerKey: "10/h" })).toThrow("one job a minute");
    }));
});
