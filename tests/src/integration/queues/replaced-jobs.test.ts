// A replaced job never starts after its replacement has started, or beside it.

import { setTimeout as delay } from "node:timers/promises";
import { createTestBroker } from "@millrace/testing";
import { defineQueue } from "millrace";
import { expect, it, onTestFinished } from "vitest";
import { simulated } from "../sdk/sdk-world.js";
import { hostOf, stateOf } from "../tiering/fixtures.js";

const NONE = { delayed: 0, retrying: 0, running: 0, waiting: 0 };
const debounce = { id: "page", delayMs: 50, replace: true };
const slowRetry = { attempts: 5, backoffMs: 20_000 };

/** Starts a worker that notes each start, and calls `act` with the job's data. */
function working({ connect }, definition, act = (_): unknown => 0, concurrency = 5) {
  const starts = [];
  const handler = ({ data }) => {
    starts.push(data);
    return act(data);
  };
  void connect().queue(definition).work(handler, { concurrency });
  return starts;
}

function failDraft(data) {
  if (data === "draft") {
    throw new Error("the search engine is restarting");
  }
}

it.each([
  ["a debounced job", debounce, {}],
  ["a plain job", { id: "page" }, {}],
  ["a job of a prioritized queue", debounce, { prioritized: true }],
  ["a job with a limit per key", { ...debounce, key: "a" }, { maxRunningPerKey: 1 }],
  ["a job in one of three partitions", debounce, { partitions: 3 }],
])("a replacement removes %s that waits for its retry", (_, first, options) =>
  simulated(async (scene) => {
    const definition = defineQueue("index", { retry: slowRetry, ...options });
    const queue = scene.client.queue(definition);
    const starts = working(scene, definition, failDraft);
    await queue.add("draft", first);
    await scene.sleep(2_000);
    await queue.add("final", { ...first, ...debounce });
    await scene.sleep(60_000);
    expect(starts).toEqual(["draft", "final"]);
    expect(await queue.counts()).toMatchObject(NONE);
    expect(await queue.job("page")).toMatchObject({ state: "done", data: "final" });
  }),
);

it.each([
  [1, {}],
  [20_000, {}],
  [1, { prioritized: true }],
  [1, { maxRunningPerKey: 1 }],
])("the newest waits for a running job, which gets no retry after %i ms (%o)", (backoffMs, more) =>
  simulated(async (scene) => {
    const definition = defineQueue("index", { retry: { attempts: 5, backoffMs }, ...more });
    const queue = scene.client.queue(definition);
    const starts = working(scene, definition, async (data) => {
      await scene.sleep(data === "draft" ? 10_000 : 0);
      failDraft(data);
    });
    for (const data of ["draft", "second", "third", "final"]) {
      await queue.add(data, { ...debounce, key: "a" });
      await scene.sleep(1_000);
    }
    await queue.add("unrelated");
    await scene.sleep(1_000);
    expect(starts).toEqual(["draft", "unrelated"]);
    expect(await queue.counts()).toMatchObject({ ...NONE, running: 1, waiting: 1 });
    await scene.sleep(60_000);
    expect(starts).toEqual(["draft", "unrelated", "final"]);
    expect(await queue.counts()).toMatchObject(NONE);
  }),
);

// A simulated clock stands still between two readings, and a real one does not.
it("the replacement starts as soon as the running job ends, by a real clock", async () => {
  const broker = await createTestBroker();
  onTestFinished(() => broker.close());
  const queue = broker.client().queue(defineQueue("index"));
  const starts = [];
  let finish = () => {};
  const handler = ({ data }) => {
    starts.push(data);
    return data === "draft"
      ? new Promise<void>((resolve) => {
          finish = resolve;
        })
      : undefined;
  };
  void queue.work(handler, { concurrency: 5 });
  await queue.add("draft", debounce);
  await expect.poll(() => starts, { timeout: 20_000 }).toEqual(["draft"]);
  await queue.add("final", debounce);
  await expect
    .poll(() => queue.counts(), { timeout: 20_000 })
    .toMatchObject({ running: 1, waiting: 1 });
  // The worker's next fetch must be waiting at the broker by then.
  await delay(1_000);
  finish();
  // A fetch that nothing wakes ends after ten seconds.
  await expect.poll(() => starts, { timeout: 5_000 }).toEqual(["draft", "final"]);
}, 60_000);

it("a steady debounce behind a backlog keeps running, in order", () =>
  simulated(async (scene) => {
    const definition = defineQueue("index");
    const queue = scene.client.queue(definition);
    const starts = working(scene, definition, () => scene.sleep(1_000), 1);
    for (let version = 0; version < 20; version++) {
      await Promise.all([queue.add("other"), queue.add(version, debounce)]);
      await scene.sleep(500);
    }
    expect(starts.filter((data) => data !== "other").slice(0, 4)).toEqual([0, 1, 2, 3]);
  }));

it("a replacement with a higher priority removes all older jobs that wait", () =>
  simulated(async (scene) => {
    const definition = defineQueue("index", { prioritized: true });
    const queue = scene.client.queue(definition);
    for (let left = 150; left >= 0; left--) {
      await queue.add(left, { ...debounce, priority: Math.min(left, 9) });
      await scene.sleep(300);
    }
    const starts = working(scene, definition);
    await scene.sleep(10_000);
    expect(starts).toEqual([0]);
    expect(await queue.counts()).toMatchObject(NONE);
  }));

it("a replacement that has expired replaces nothing", () =>
  simulated(async (scene) => {
    const definition = defineQueue("index", { retry: { ...slowRetry, attempts: 2 } });
    const queue = scene.client.queue(definition);
    const starts = working(scene, definition, failDraft);
    await queue.add("draft", debounce);
    await scene.sleep(1_000);
    await queue.pause();
    await queue.add("final", { ...debounce, ttlMs: 1_000 });
    await scene.sleep(3_000);
    await queue.resume();
    await scene.sleep(60_000);
    expect(starts).toEqual(["draft", "draft"]);
  }));

it("a replacement removes a retried failure, and no job that has only copied its id", () =>
  simulated(async (scene) => {
    const definition = defineQueue("index", { prioritized: true, retry: { attempts: 1 } });
    const queue = scene.client.queue(definition);
    const starts = working(scene, definition, failDraft);
    await queue.add("draft", { id: "page", priority: 5 });
    await scene.sleep(2_000);
    await queue.pause();
    const [{ headers }] = await scene.client.consumer({ topics: "index", from: "earliest" }).poll();
    await scene.client.producer().send({ topic: "index", value: '"follow-up"', headers });
    expect(await queue.retry("page")).toBe(true);
    await queue.add("final", debounce);
    await scene.sleep(2_000);
    await queue.resume();
    await scene.sleep(5_000);
    expect(starts).toEqual(["draft", "final", "follow-up"]);
  }));

it.each(["while the replacement waits", "as the replacement starts"])(
  "a failover %s brings no replaced job back",
  (moment) =>
    simulated(
      async (scene) => {
        const { sleep, world } = scene;
        const definition = defineQueue("index", { retry: { attempts: 5, backoffMs: 15_000 } });
        const queue = scene.client.queue(definition);
        await queue.ready();
        const leader = hostOf(world, (await stateOf(world, "index")).leaderId);
        const waits = moment.endsWith("waits");
        const starts = working(scene, definition, async (data) => {
          if (data === "final" && !waits) {
            leader.crash({ powerLoss: true }, 5_000);
          }
          await sleep(waits === (data === "draft") ? 40_000 : 0);
          failDraft(data);
        });
        await queue.add("draft", debounce);
        await sleep(2_000);
        await queue.add("final", debounce);
        await sleep(2_000);
        if (waits) {
          leader.crash({ powerLoss: true }, 5_000);
          await sleep(30_000);
          expect(starts).toEqual(["draft"]);
        }
        await sleep(90_000);
        expect(starts).toEqual(["draft", "final"]);
        expect(await queue.counts()).toMatchObject(NONE);
      },
      { nodes: 3 },
    ),
);
