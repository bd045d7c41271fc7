import { expect, test } from "vitest";
import { batchOf, createTopic, produce, World } from "../../testing/simulated-broker.js";

const all = { points: 5, intervalSeconds: 1, clients: true, groups: true, topics: true };

test("tells rates of the last seconds, and sums by topic", () =>
  World.run(async ({ world, client }) => {
    const topicId = await createTopic(client, "orders", { partitions: 2 });
    await world.simulation.sleep(3_000);
    await produce(client, topicId, batchOf(world.clientRuntime, ["a", "b"]));
    await produce(client, topicId, batchOf(world.clientRuntime, ["c"]), { partition: 1 });
    await world.simulation.sleep(2_000);
    const { body } = await client.request("describeStats", all);
    const written = body.series.find(({ name }) => name === "appendedRecords")?.values ?? [];
    expect(written.reduce((sum, value) => sum + value, 0)).toBe(3);
    expect(body.topics).toMatchObject([
      { name: "orders", partitionCount: 2, ledCount: 2, records: 3, appendedRecords: 3 },
    ]);
    expect(body.clients).toMatchObject([{ number: 1 }]);
    expect(body.clients[0]?.receivedBytes).toBeGreaterThan(100);
  }));

test("knows the last write of a topic over a restart", async () => {
  const world = new World();
  await world.simulation.run(async () => {
    const running = await world.start();
    const client = await world.client();
    const topicId = await createTopic(client, "orders");
    const timestamp = world.clientRuntime.clock.nowMs();
    await produce(client, topicId, batchOf(world.clientRuntime, ["a"], { timestamp }));
    await running.stop();
    const again = await world.start();
    const { body } = await (await world.client()).request("describeStats", all);
    expect(body.topics[0]?.lastAppendMs).toBe(timestamp);
    await again.stop();
  });
});

test("lists only what was asked for, and refuses an interval that is not kept", () =>
  World.run(async ({ client }) => {
    await createTopic(client, "orders");
    const nothing = { ...all, points: 0, clients: false, groups: false, topics: false };
    const { body } = await client.request("describeStats", nothing);
    expect([body.topics, body.clients, body.groups]).toEqual([[], [], []]);
    expect(body.series.every(({ values }) => values.length === 0)).toBe(true);
    const refused = await client.request("describeStats", { ...all, intervalSeconds: 7 });
    expect(refused.error).toBe("INVALID_REQUEST");
  }));
