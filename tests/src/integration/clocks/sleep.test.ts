// A machine's sleep stops its monotonic clock, so what it knew of other clocks is wrong afterwards.

import { ClusterClient } from "@millrace/client-core";
import { defineQueue } from "millrace";
import { expect, it, onTestFinished, vi } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const HOUR_MS = 3_600_000;
const WEEK_MS = 168 * HOUR_MS;

/** Sends records and delayed jobs without a pause, and returns how far each job's time is off. */
async function errorsDuring({ client, sleep, world }, disturb) {
  const { clock } = world.simulation.node("app-0");
  const queue = client.queue(defineQueue("reminders"));
  await world.prod.admin.createTopic("orders", { partitions: 3 });
  await queue.add(0, { delayMs: WEEK_MS });
  const calls = [];
  const add = async () => {
    const earliestMs = clock.nowMs() + WEEK_MS;
    const { jobId } = await queue.add(0, { delayMs: WEEK_MS });
    const latestMs = clock.nowMs() + WEEK_MS;
    const { deliverAt } = await queue.job(jobId);
    return Math.max(0, earliestMs - deliverAt, deliverAt - latestMs);
  };
  for (let step = 0; step < 180; step++) {
    const send = client.producer().send({ topic: "orders", partition: step % 3, value: "v" });
    calls.push(
      add(),
      send.then(() => 0),
    );
    if (step % 30 === 15) {
      disturb(Math.floor(step / 30));
    }
    await sleep(step % 30 === 29 ? 3_000 : 1);
  }
  return (await Promise.all(calls)).filter((errorMs) => errorMs > 60_000);
}

it.each([1, 2, 3])("a sleep of all machines fails no send and moves no job, with seed %i", (seed) =>
  simulated(
    async (scene) => {
      const suspend = () => scene.world.simulation.suspend(8 * HOUR_MS);
      expect(await errorsDuring(scene, suspend)).toEqual([]);
    },
    { nodes: 3, seed },
  ),
);

it.each([1, -1])("nor does one broker's clock that jumps by %i months", (sign) =>
  simulated(
    async (scene) => {
      const { machines } = scene.world.prod;
      const jump = (round) =>
        machines[round >> 1].jumpClock((round % 2 === 0 ? sign : -sign) * 720 * HOUR_MS);
      expect(await errorsDuring(scene, jump)).toEqual([]);
    },
    { nodes: 3 },
  ),
);

const consumerOf = (client) => client.consumer({ topics: "commands", from: "earliest" });
const queueOf = (client) => client.queue(defineQueue("commands"));
const readers = {
  "a loop": async (client, handle) => {
    for await (const record of consumerOf(client)) {
      await handle(record.json());
    }
  },
  poll: async (client, handle) => {
    const consumer = consumerOf(client);
    while (!client.isClosed) {
      for (const record of await consumer.poll({ maxRecords: 1 })) {
        await handle(record.json());
      }
    }
  },
  run: (client, handle) => consumerOf(client).run((record) => handle(record.json())),
  "a worker": (client, handle) => queueOf(client).work(({ data }) => handle(data)),
};

const cases = Object.keys(readers).flatMap((name) => [
  [name, "has slept", ["first", "lasting"]],
  [name, "has a wrong clock", ["first", "brief", "lasting"]],
]);

it.each(cases)("%s that %s skips only what has expired", (name, what, expected) =>
  simulated(async ({ client, sleep, world }) => {
    const { simulation } = world;
    await queueOf(client).ready();
    await client.producer().send([
      { topic: "commands", value: '"first"' },
      { topic: "commands", value: '"brief"', ttlMs: "1m" },
      { topic: "commands", value: '"lasting"', ttlMs: "9h" },
    ]);
    const handled = [];
    const reading = readers[name](client, async (value) => {
      handled.push(value);
      if (value === "first" && what === "has slept") {
        simulation.suspend(8 * HOUR_MS);
      } else if (value === "first") {
        simulation.node("app-0").jumpClock(10 * HOUR_MS);
      }
    });
    await sleep(10_000);
    await Promise.all([client.close(), reading]);
    expect(handled).toEqual(expected);
  }),
);

const queueLoop = async (client, handle, signal) => {
  const consumer = client.consumer({ topics: "commands", group: "commands", mode: "queue" });
  for await (const record of consumer.records({ signal })) {
    handle(record.json());
  }
};
const stoppable = {
  "a worker": (client, handle, signal) =>
    queueOf(client).work(({ data }) => handle(data), { signal }),
  "a queue's loop": queueLoop,
};

it.each(
  Object.keys(stoppable).flatMap((name) => [
    [name, "close"],
    [name, "signal"],
  ]),
)("%s that lacks the brokers' time hands out no expired job at its %s", (name, end) =>
  simulated(async ({ client, sleep, world }) => {
    await queueOf(client).add("brief", { ttlMs: "1m" });
    const { request } = ClusterClient.prototype;
    const spy = vi.spyOn(ClusterClient.prototype, "request");
    onTestFinished(() => spy.mockRestore());
    let hasSlept = false;
    spy.mockImplementation(async function (this: ClusterClient, ...call) {
      const response = await request.apply(this, call);
      if (!hasSlept && /fetch$/i.test(call[1]) && response.records?.length > 0) {
        hasSlept = true;
        world.simulation.suspend(8 * HOUR_MS);
        world.prod.machines[0].pause(10_000);
      }
      return response;
    });
    const handled = [];
    const stop = new AbortController();
    const reading = stoppable[name](client, (value) => handled.push(value), stop.signal);
    await sleep(3_000);
    await Promise.all([end === "close" ? client.close() : stop.abort(), reading]);
    expect({ handled, hasSlept }).toEqual({ handled: [], hasSlept: true });
  }),
);

it("a sender whose clock has just been set back stores the brokers' time", () =>
  simulated(async ({ client, world }) => {
    await queueOf(client).add(1);
    world.simulation.node("app-0").jumpClock(-720 * HOUR_MS);
    await queueOf(client).add(2);
    const [first, second] = await world.prod.records("commands");
    expect(Math.abs(second.timestamp - first.timestamp)).toBeLessThan(60_000);
  }));
