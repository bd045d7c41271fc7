// A failed job's hold on its steps, and what becomes of the job when that hold has ended.

import { readFileSync } from "node:fs";
import { defineQueue, json, originalOf } from "millrace";
import { expect, it } from "vitest";
import { fillDisks } from "../../harnesses/sim/holds/calendar.js";
import { type Scene, scenario } from "./scenario.js";

const options = { steps: true, result: json(), retry: { attempts: 1 } } as const;
const [orders, batches] = [defineQueue("orders", options), defineQueue("batches", options)];
const REFUSED = { code: "POLICY_VIOLATION", message: expect.stringContaining("--start-afresh") };

/** A shop whose order "bad" fails behind its charge, until it is mended. */
function shopOf({ client, sleep }: Scene, definition = orders) {
  const queue = client.queue(definition);
  const shop = {
    queue,
    charges: [] as unknown[],
    isMended: false,
    async work(): Promise<void> {
      const [worker, parents] = [queue.worker(), client.queue(batches).worker()];
      void parents.run((job) => job.children("all", queue, ["bad"]));
      void worker.run(async (job) => {
        await job.step("charge", () => shop.charges.push(job.data) && "x".repeat(100_000));
        return job.data === "bad" && !shop.isMended ? Promise.reject(new Error("no stock")) : 1;
      });
      await sleep(15_000);
      await Promise.all([worker.close(), parents.close()]);
    },
    async fail(laterCount = 1, id: string | undefined = "order-1"): Promise<string> {
      const { jobId } = await queue.add("bad", { id: id || undefined });
      await shop.work();
      await Promise.all(Array.from({ length: laterCount }, () => queue.add("good")));
      await shop.work();
      shop.isMended = true;
      return jobId;
    },
    badCount: () => shop.charges.filter((it) => it === "bad").length,
  };
  return shop;
}

it("keeps its steps for 45 days, and health names the job", () =>
  scenario(async (scene) => {
    const shop = shopOf(scene);
    await shop.fail();
    await scene.days(44);
    const { text } = await scene.cli("cluster health");
    expect(text).toMatch(/failed job "order-1" of the queue orders: .* beyond keepMs, until 2/);
    const [, remedy = ""] = /millrace (queues retry orders [^)]+)/.exec(text) ?? [];
    expect(await scene.cli(remedy)).toMatchObject({ isSuccess: true });
    // The retry waits for a worker beyond the end of the letter's hold.
    await scene.days(10);
    await shop.work();
    expect([shop.badCount(), await shop.queue.result("order-1")]).toEqual([1, 1]);
  }));

it.each(["order-1", ""])("then repeats them only if a retry accepts that (id %j)", (id) =>
  scenario(async (scene) => {
    const shop = shopOf(scene);
    const jobId = await shop.fail(1, id);
    for (const days of [46, 2, 2]) {
      await scene.days(days);
      await expect(shop.queue.retry(jobId)).rejects.toMatchObject(REFUSED);
    }
    const records = await scene.prod.records("orders-steps");
    expect(records).toHaveLength(1);
    // An id of its own may have had a newer job, so that letter is passed over anyway.
    const all = await shop.queue.retryFailed().catch((error: unknown) => error);
    expect({ all }).toMatchObject({ all: id === "" ? REFUSED : 0 });
    expect(await shop.queue.retry(jobId, { startAfresh: true })).toBe(true);
    await shop.work();
    expect([shop.badCount(), await shop.queue.result(jobId)]).toEqual([2, 1]);
    await scene.days(2);
    expect(await scene.prod.records("orders-steps")).toEqual([]);
  }),
);

it.each([
  [1, "done"],
  [46, "failed"],
])("keeps its run in a correction after %i days, which is then %s", (days, state) =>
  scenario(async (scene) => {
    const shop = shopOf(scene);
    await shop.fail();
    await scene.days(days);
    const letters = await scene.client.deadLetters("orders-dead");
    for (const letter of letters.open) {
      await scene.client.producer().send({ ...originalOf(letter, "orders"), value: '"corrected"' });
    }
    await letters.finish(letters.open);
    await scene.days(3);
    await shop.work();
    const job = await shop.queue.job("order-1");
    expect([job.state, shop.charges]).toEqual([state, ["bad", "good"]]);
  }),
);

it("keeps them for a longer keepMs", () =>
  scenario(async (scene) => {
    const shop = shopOf(scene, defineQueue("orders", { ...options, keepMs: "60d" }));
    await shop.fail();
    await scene.days(59);
    expect(await scene.startOf("orders-steps")).toBe(0);
  }));

it("fails the retry of its parent, which does not add it again", () =>
  scenario(async (scene) => {
    const shop = shopOf(scene);
    const parents = scene.client.queue(batches);
    await parents.add({}, { id: "batch" });
    await shop.work();
    await scene.days(40);
    // The parent's second failure outlasts the hold of its child.
    await parents.retry("batch");
    await shop.work();
    await shop.queue.add("good");
    await shop.work();
    await scene.days(2);
    await scene.admin.alterConfig({ topic: "orders" }, { set: { "retention.ms": "1d" } });
    await Promise.all(Array.from({ length: 30 }, () => shop.queue.add("good")));
    await shop.work();
    await scene.days(2);
    await fillDisks(scene.prod, 82);
    await scene.sleep(120_000);
    scene.prod.host.calm();
    shop.isMended = true;
    await parents.retry("batch");
    await shop.work();
    const { error, state } = await parents.job("batch");
    expect([state, error, shop.badCount()]).toEqual(["failed", REFUSED.message, 1]);
  }));

it("gives way to a tight disk, so that the queue takes new jobs", () =>
  scenario(
    async (scene) => {
      const shop = shopOf(scene);
      await shop.fail(30);
      await scene.days(2);
      await fillDisks(scene.prod, 75);
      await scene.sleep(100_000);
      expect(await scene.startOf("orders-steps")).toBe(0);
      await fillDisks(scene.prod, 90);
      await scene.sleep(100_000);
      const { partitions } = await scene.admin.describeTopic("orders-steps");
      expect(partitions[0]?.sizeBytes).toBeLessThan(1_000);
      await shop.queue.add("good");
      await expect(shop.queue.retry("order-1")).rejects.toMatchObject(REFUSED);
    },
    { nodes: 3 },
  ));

it("gets the broker's records in their stored forms", () =>
  scenario(async (scene) => {
    const file = new URL(
      "../../../../packages/protocol/vectors/broker-steps.json",
      import.meta.url,
    );
    const shop = shopOf(scene, defineQueue("orders", { ...options, keepMs: "1d" }));
    const lastHeader = async () => {
      const key = (await scene.prod.records("orders-steps")).at(-1)?.key ?? "";
      return (await scene.client.key("orders-steps", key).latest()).record?.header("__step");
    };
    await shop.fail(0);
    shop.isMended = false;
    await scene.days(2);
    await shop.queue.retry("order-1");
    const resume = await lastHeader();
    await shop.work();
    await scene.days(46);
    const lost = await lastHeader();
    await shop.queue.retry("order-1", { startAfresh: true });
    expect({ resume, lost, restart: await lastHeader() }).toEqual(
      JSON.parse(readFileSync(file, "utf8")),
    );
  }));

it("gives way to a disk that is full at once", () =>
  scenario(async (scene) => {
    const shop = shopOf(scene);
    await shop.fail(30);
    await scene.days(2);
    await fillDisks(scene.prod, 100);
    await scene.sleep(300_000);
    expect(await scene.startOf("orders-steps")).toBeGreaterThan(0);
    await shop.queue.add("good");
    await expect(shop.queue.retry("order-1")).rejects.toMatchObject(REFUSED);
  }));
