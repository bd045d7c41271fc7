// A move forward keeps what is finished beyond the new offset, and any other move repeats it.

import { defineQueue } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const retry = { attempts: 1_000, backoffMs: 10_000, backoffMaxMs: 10_000 };
const orders = defineQueue("orders", { retry });

const services = {
  group: (client, handle) =>
    client
      .consumer({ group: "orders", topics: "orders", from: "earliest" })
      .run(handle, { concurrency: 8, orderBy: "key", retry }),
  queue: (client, handle) => client.queue(orders).work(handle, { concurrency: 8 }),
};

/** Resolves to the offsets that have succeeded. */
async function serve({ connect, sleep }, kind, failing) {
  const client = connect();
  const done = [];
  const running = services[kind](client, ({ offset }) =>
    failing.includes(offset) ? Promise.reject(new Error("no VAT id")) : done.push(offset),
  );
  await sleep(30_000);
  await client.close();
  await running;
  await sleep(2_000);
  return done.sort().join("");
}

async function stuckAt2And5(scene, kind) {
  const { client } = scene;
  await client.admin().createTopic("orders", { partitions: 1 });
  const keys = [..."abcdefgh"];
  await client.producer().send(keys.map((key) => ({ topic: "orders", key, value: "1" })));
  expect(await serve(scene, kind, [2, 5])).toBe("013467");
}

const moves = [
  [1, 1, 0, "5"],
  [2, 1, 0, "5"],
  [4, 2, 0, ""],
  [0, 0, 4, "234567"],
  [-1, 0, 5, "1234567"],
];

it.each(Object.keys(services).flatMap((kind) => moves.map((move) => [kind, ...move])))(
  "a %s that moves by %i skips %i and repeats %i",
  (kind, by, skipped, repeated, processed) =>
    simulated(async (scene) => {
      await stuckAt2And5(scene, kind);
      const admin = scene.client.admin();
      const [move] = await admin.planGroupMove("orders", { by });
      expect(move).toMatchObject({ newOffset: 2 + by, skipped, repeated });
      await admin.alterGroupOffsets("orders", [
        { topic: "orders", partition: 0, offset: move.newOffset },
      ]);
      expect(await serve(scene, kind, [])).toBe(processed);
      expect((await admin.groupLag("orders"))[0].lag).toBe(0);
    }),
);

it("keeps the progress for a client that commits none", () =>
  simulated(async (scene) => {
    await stuckAt2And5(scene, "group");
    const cluster = Client.clusterOf(scene.client);
    const { topicId } = await cluster.metadata.topic("orders");
    const moved = { topicId, partition: 0, epoch: -1, offset: 3, leaderEpoch: -1 };
    const partitions = [{ ...moved, metadata: null, progress: null }];
    await cluster.request("any", "offsetCommit", { groupId: "orders", memberId: null, partitions });
    expect(await serve(scene, "group", [])).toBe("5");
  }));

it("keeps the outcomes of a queue", () =>
  simulated(async (scene) => {
    await stuckAt2And5(scene, "queue");
    const admin = scene.client.admin();
    const place = { topic: "orders", partition: 0 };
    await scene.client.queue(orders).add(8);
    await admin.queues.remove("orders", { ...place, offset: 8 });
    await admin.alterGroupOffsets("orders", [{ ...place, offset: 3 }]);
    expect(await serve(scene, "queue", [])).toBe("5");
    const states = [2, 3, 8].map((offset) => admin.queues.job("orders", { ...place, offset }));
    expect((await Promise.all(states)).map(({ state }) => state)).toEqual([
      "unknown",
      "done",
      "removed",
    ]);
  }));

it("counts no finished job as skipped beside parked ones", () =>
  simulated(async ({ client, connect, sleep }) => {
    await client.admin().createTopic("orders", { partitions: 1 });
    const jobs = Array.from({ length: 8_000 }, () => ({ topic: "orders", value: "1" }));
    await client.producer().send(jobs);
    const worker = connect();
    const slow = defineQueue("orders", {
      retry: { ...retry, backoffMs: "1h", backoffMaxMs: "1h" },
    });
    const running = worker
      .queue(slow)
      .work(({ offset }) => (offset % 4 === 3 ? undefined : Promise.reject(new Error("down"))), {
        concurrency: 500,
      });
    await sleep(60_000);
    await worker.close();
    await running;
    await sleep(2_000);
    const plan = async (to) => (await client.admin().planGroupMove("orders", to))[0];
    expect(await plan("latest")).toMatchObject({ skipped: 6_000, repeated: 0 });
    expect(await plan({ by: 1 })).toMatchObject({ skipped: 1, repeated: 0 });
  }));
