// One broker's wrong clock loses no record, commit or job. `CLOCK_SEEDS=100` draws more cases.

import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const broker = { "log.retention.check.interval.ms": "2000", "log.cleaner.backoff.ms": "2000" };
const seeds = Array.from({ length: Number(process.env.CLOCK_SEEDS ?? 6) }, (_, at) => at + 1);

const clockProblems = async ({ admin }) =>
  (await admin.describeCluster()).problems.filter(({ code }) => code === "wrong-clock");

async function restart(site, index, meanwhile) {
  const host = site.host.hosts[index];
  host.crash({ powerLoss: false }, 1_000);
  meanwhile();
  await site.until(() => host.isServing);
}

it.each(seeds)("one wrong clock of three loses nothing, with seed %i", (seed) =>
  simulated(
    async ({ client, sleep, world: { prod, simulation } }) => {
      const { random } = simulation.node("dice").runtime();
      const draw = (choices) => choices[random.fill(new Uint8Array(1))[0] % choices.length];
      const index = draw([0, 1, 2]);
      const errorMs = [1, -1][seed % 2] * draw([2 * HOUR_MS, 30 * DAY_MS, 3_650 * DAY_MS]);
      const when = ["while it runs", "at its start", "at the start of all"][seed % 3];
      const config = { "retention.ms": HOUR_MS, "segment.ms": 1_000 };
      const stamped = { ...config, "message.timestamp.type": "LogAppendTime" };
      const compacted = { "cleanup.policy": "compact", "delete.retention.ms": HOUR_MS };
      await prod.admin.createTopic("orders", { partitions: 3, config });
      await prod.admin.createTopic("stamped", { partitions: 3, config: stamped });
      await prod.admin.createTopic("users", { config: { ...compacted, "segment.ms": 1_000 } });
      const queue = client.queue(defineQueue("mails", { result: json(), retentionMs: HOUR_MS }));
      const producer = client.producer();
      const jobs = [];
      let rounds = 0;
      const write = async () => {
        const round = rounds++;
        for (const topic of ["orders", "stamped"]) {
          await producer.send([0, 1, 2].map((partition) => ({ topic, partition, value: "v" })));
        }
        await producer.send({ topic: "users", key: `user-${round}`, value: null });
        for (const options of [{}, { unique: true }, { delayMs: 1_000 }, { ttlMs: "30m" }]) {
          jobs.push(`job-${jobs.length}`);
          await queue.add(round, { ...options, id: jobs.at(-1) });
        }
        await sleep(3_000);
      };
      await write();
      await queue.add("late", { id: "late", delayMs: "1h" });
      const reader = client.consumer({ group: "billing", topics: "orders", from: "earliest" });
      void reader.run(() => undefined);
      await sleep(5_000);
      await reader.close();
      const offsets = await prod.admin.listGroupOffsets("billing");
      await write();

      const jump = () => prod.machines[index].jumpClock(errorMs);
      if (when === "while it runs") {
        jump();
      } else {
        const restarted = when === "at its start" ? [index] : [0, 1, 2];
        await Promise.all(restarted.map((it) => restart(prod, it, it === index ? jump : () => {})));
        await sleep(15_000);
        await prod.admin.electLeaders().catch(() => undefined);
      }
      for (let count = draw([2, 4]); count > 0; count--) {
        await write();
      }
      const side = errorMs > 0 ? "ahead of" : "behind";
      expect(await clockProblems(prod)).toMatchObject([{ message: expect.stringContaining(side) }]);
      prod.machines[index].jumpClock(-errorMs);
      await write();
      await sleep(10_000);

      expect(await clockProblems(prod)).toEqual([]);
      const nowMs = prod.machines[index].clock.nowMs();
      for (const [topic, count] of Object.entries({ orders: 3, stamped: 3, users: 1 })) {
        const records = await prod.records(topic);
        expect(records, topic).toHaveLength(count * rounds);
        expect(records.filter((it) => Math.abs(nowMs - it.timestamp) > HOUR_MS / 6)).toEqual([]);
      }
      const sizes = prod.host.logs("orders", 0, () => true).map(({ length }) => length);
      expect(sizes).toEqual([sizes[0], sizes[0], sizes[0]]);
      expect(await prod.admin.listGroupOffsets("billing")).toEqual(offsets);
      expect((await queue.add(0, { id: "job-0" })).duplicate).toBe(true);
      const done = [];
      void queue.work(({ jobId }) => done.push(jobId), { concurrency: 10 });
      await sleep(10_000);
      expect(done.sort()).toEqual(jobs.sort());
      expect((await queue.job("late")).state).toBe("delayed");
    },
    { nodes: 3, seed, broker },
  ),
);

async function withOrders({ prod }, config = {}) {
  await prod.admin.createTopic("orders", { partitions: 1, config });
  await prod.write("orders", ["a", "b"]);
  return async () => (await prod.read("orders")).length;
}

it("deletes as soon as most clocks agree on a jump", () =>
  simulated(
    async ({ sleep, world }) => {
      const count = await withOrders(world);
      for (const machine of world.prod.machines) {
        machine.jumpClock(30 * DAY_MS);
      }
      await sleep(5_000);
      expect([await count(), await clockProblems(world.prod)]).toEqual([0, []]);
    },
    { nodes: 3, broker },
  ));

it.each([0, 1])("two brokers delete by the earlier clock, if number %i starts ahead", (index) =>
  simulated(
    async ({ sleep, world }) => {
      const { prod } = world;
      const count = await withOrders(world, { "min.insync.replicas": 1 });
      await restart(prod, index, () => prod.machines[index].jumpClock(30 * DAY_MS));
      await sleep(30_000);
      expect(await clockProblems(prod)).toMatchObject([{ severity: "warning" }]);
      expect(await count()).toBe(2);
      expect(prod.host.logs("orders", 0, () => true).every(({ length }) => length > 0)).toBe(true);
      prod.machines[1 - index].jumpClock(30 * DAY_MS);
      await sleep(10_000);
      expect(await count()).toBe(0);
    },
    { nodes: 2, broker },
  ),
);

it("a single broker waits an hour after a jump, except for retention.bytes", () =>
  simulated(
    async ({ client, sleep, world }) => {
      const { prod } = world;
      const count = await withOrders(world);
      const send = () => client.producer().send({ topic: "ids", value: "v", recordId: "once" });
      await prod.admin.createTopic("ids", { config: { "deduplication.window.ms": 3 * HOUR_MS } });
      await send();
      const small = { "segment.bytes": 1_024, "retention.bytes": 1_024 };
      await prod.admin.createTopic("logs", { config: small });
      await sleep(120_000);
      const backups = world.keys(/snapshot/);
      prod.machines[0].jumpClock(30 * DAY_MS);
      await prod.write("logs", Array(10).fill("x".repeat(600)));
      await sleep(HOUR_MS - 60_000);
      expect(await clockProblems(prod)).toMatchObject([{ severity: "notice" }]);
      expect([await count(), (await send()).duplicate]).toEqual([2, true]);
      expect((await prod.read("logs")).length).toBeLessThan(4);
      expect(world.keys(/snapshot/)).toEqual(expect.arrayContaining(backups));
      await sleep(120_000);
      expect([await count(), await clockProblems(prod)]).toEqual([0, []]);
    },
    { broker: { "log.retention.check.interval.ms": "30000" } },
  ));
