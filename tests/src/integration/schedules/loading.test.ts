// Without a saved index, a broker loads the schedule from the last checkpoint, and still knows all that matters.

import type { BrokerOptions } from "@millrace/broker";
import { MillraceError, RecordWalker } from "@millrace/protocol";
import { withBudgets } from "@millrace/runtime";
import { defineQueue } from "millrace";
import { Client } from "millrace/internal";
import { afterEach, expect, it, vi } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const reports = defineQueue("reports");
const later = { id: "report", delayMs: "2d" };

let broker: BrokerOptions;
const planted = {
  changeBroker(parts) {
    broker = parts;
    return parts;
  },
};

afterEach(() => vi.restoreAllMocks());

const budgets = { "delay.checkpoint.records": 1, "delay.save.records": 1e9 };

const withEarlyCheckpoints = (body) =>
  withBudgets(
    ({ defaultLimit, name }) => budgets[name] ?? defaultLimit,
    () => simulated(body, { planted }),
  );

async function cutPower({ sleep, world }) {
  await sleep(1_000);
  world.prod.host.hosts[0].crash({ powerLoss: true }, 500);
  await sleep(3_000);
}

async function createTopic({ client }) {
  const admin = client.admin();
  const producer = client.producer();
  await admin.createTopic("t", { partitions: 1 });
  return {
    send: (length, delayMs) =>
      producer.send(Array.from({ length }, () => ({ topic: "t", value: "x", delayMs }))),
    delivered: async () => (await admin.listOffsets("t", "latest"))[0].offset,
  };
}

it("reads the waiting records, and not the delivered ones", () =>
  withEarlyCheckpoints(async (scene) => {
    const { sleep } = scene;
    const { delivered, send } = await createTopic(scene);
    for (let round = 0; round < 3; round++) {
      await send(1, 30_000);
      await send(1_000, 1);
      await sleep(1_000);
    }

    const walk = vi.spyOn(RecordWalker.prototype, "next");
    await cutPower(scene);
    await send(1, 1);
    await sleep(1_000);
    expect(walk.mock.calls.length).toBeGreaterThan(3);
    expect(walk.mock.calls.length).toBeLessThan(100);
    expect(await delivered()).toBe(3_001);
    await sleep(30_000);
    expect(await delivered()).toBe(3_004);
    // The spool has kept its producer id, under which a repeated batch is recognized.
    expect(broker.logs.getLog("t", 0).producers.size).toBe(1);
  }));

it("reads the waiting records of every page", { timeout: 120_000 }, () =>
  withEarlyCheckpoints(async (scene) => {
    const { sleep } = scene;
    const { delivered, send } = await createTopic(scene);
    for (let round = 0; round < 11; round++) {
      await send(10_000, 400_000);
      await send(1_000, 1);
    }
    // So few tombstones get their checkpoint after five minutes.
    await sleep(310_000);

    const walk = vi.spyOn(RecordWalker.prototype, "next");
    await cutPower(scene);
    await send(1, 1);
    await sleep(1_000);
    const walked = walk.mock.calls.length;
    walk.mockRestore();
    // A load without the checkpoint would also read 11,000 envelopes and their tombstones.
    expect(walked).toBeGreaterThan(110_000);
    expect(walked).toBeLessThan(111_000);
    expect(await delivered()).toBe(11_001);
    await sleep(120_000);
    expect(await delivered()).toBe(121_001);
  }),
);

it.each([
  {
    api: "changeScheduled",
    call: (queue) => queue.add("May", later).then(() => queue.cancel(later.id)),
    meanwhile: (queue) => queue.add("June", later),
    delayed: 1,
  },
  {
    api: "addUniqueJobs",
    call: (queue) => queue.add("May", { ...later, unique: true }),
    meanwhile: (queue) => queue.cancel(later.id),
    delayed: 0,
  },
])("recognizes a repeated $api from before the checkpoint", ({ api, call, delayed, meanwhile }) =>
  withEarlyCheckpoints(async (scene) => {
    const queue = scene.client.queue(reports);
    const caller = scene.connect();
    const cluster = Client.clusterOf(caller);
    const request = cluster.request.bind(cluster);
    let attempts = 0;
    cluster.request = async (...parts) => {
      const response = await request(...parts);
      if (parts[1] !== api || ++attempts > 1) {
        return response;
      }
      await scene.sleep(500);
      await meanwhile(queue);
      // A frozen caller repeats its call much later, when further checkpoints have been written.
      scene.world.prod.machines[0].jumpClock(20 * 3_600_000);
      const ids = Array.from({ length: 24 }, (_, index) => `other-${index}`);
      await Promise.all(ids.map((id) => queue.add("", { ...later, id })));
      await Promise.all(ids.map((id) => queue.cancel(id)));
      await cutPower(scene);
      throw new MillraceError("REQUEST_TIMED_OUT");
    };
    await call(caller.queue(reports));
    expect(attempts).toBe(2);
    expect(await queue.counts()).toMatchObject({ delayed });
  }),
);
