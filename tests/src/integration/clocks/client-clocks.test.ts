// A client's wrong clock loses no job.

import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const codes = defineQueue("codes", { result: json(), retry: { attempts: 1 } });
const broker = { "log.retention.check.interval.ms": "2000" };

/** Returns the scene's second client. */
function offBy({ connect, world }, errorMs) {
  world.simulation.node("app-1").jumpClock(errorMs);
  return connect();
}

const senders = {
  add: (client) => client.queue(codes).add(1, { id: "code", ttlMs: "1m" }),
  "a first send": (client) =>
    client.producer().send({ topic: "codes", recordId: "code", value: "1", ttlMs: "1m" }),
  "a transaction": (client) =>
    client.transaction((transaction) =>
      client.queue(codes).add(1, { id: "code", ttlMs: "1m", transaction }),
    ),
};

it.each(Object.keys(senders))("counts ttlMs from the broker's time in %s", (name) =>
  simulated(async (scene) => {
    const queue = scene.client.queue(codes);
    await queue.ready();
    await senders[name](offBy(scene, -5 * MINUTE_MS));
    await scene.sleep(50_000);
    const left = [];
    const { clock } = scene.world.prod.machines[0];
    const consumer = scene.client.consumer({ topics: "codes", from: "earliest" });
    for await (const { expiresAt } of consumer.records({ until: "end" })) {
      left.push(Math.round((expiresAt - clock.nowMs()) / 10_000));
    }
    expect(left).toEqual([1]);
  }),
);

it.each(["before its start", "while it runs"])(
  "skips a job only when both clocks say so, if a worker's jumps %s",
  (when) =>
    simulated(async (scene) => {
      const queue = scene.client.queue(codes);
      await queue.ready();
      const done = [];
      const worker = offBy(scene, when === "while it runs" ? 0 : 5 * MINUTE_MS).queue(codes);
      void worker.work(({ data }) => done.push(data));
      await scene.sleep(5_000);
      scene.world.simulation.node("app-1").jumpClock(5 * MINUTE_MS);
      await queue.pause();
      await queue.add("stale", { ttlMs: "10s" });
      await queue.add("fresh", { ttlMs: "1m" });
      await scene.sleep(20_000);
      await queue.resume();
      await scene.sleep(5_000);
      expect(done).toEqual(["fresh"]);
    }),
);

it("keeps the job of a sender that is a month behind", () =>
  simulated(
    async (scene) => {
      const queue = offBy(scene, -30 * DAY_MS).queue(codes);
      const { jobId } = await queue.add(1);
      await scene.sleep(10_000);
      expect((await queue.job(jobId)).state).toBe("waiting");
    },
    { broker },
  ));

it.each([-30, 30])(
  "keeps the letters, retries and results of a worker that is off by %i days",
  (days) =>
    simulated(
      async (scene) => {
        const queue = offBy(scene, days * DAY_MS).queue(codes);
        await scene.client.queue(codes).add(1, { id: "code" });
        const worker = queue.worker();
        void worker.run(() => Promise.reject(new Error("down")));
        await scene.sleep(10_000);
        await worker.close();
        expect(await queue.retryFailed()).toBe(1);
        await scene.sleep(10_000);
        void queue.work(() => "sent");
        await scene.sleep(10_000);
        expect(await queue.result("code")).toBe("sent");
      },
      { broker },
    ),
);

it("names the clocks in the refusal of a sender that is ahead", () =>
  simulated(async (scene) => {
    await expect(
      offBy(scene, 180 * MINUTE_MS)
        .queue(codes)
        .add(1),
    ).rejects.toMatchObject({
      code: "INVALID_TIMESTAMP",
      message: expect.stringMatching(
        /2 hours ahead of what the broker's clock.*sender's clock is ahead/,
      ),
    });
  }));
