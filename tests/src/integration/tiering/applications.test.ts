// Tables, stream applications and delayed records on tiered topics.

import { withBudgets } from "@millrace/runtime";
import { Streams } from "@millrace/streams";
import { defineQueue, Millrace, text } from "millrace";
import { expect, it } from "vitest";
import type { Site } from "../../harnesses/sim/site.js";
import { valuesOf, World } from "../backups/world.js";
import {
  evicted,
  quick,
  readValues,
  stateOf,
  TOPIC,
  tiered,
  values,
  withHistory,
} from "./fixtures.js";

const clientOf = ({ simulation }: World, site: Site): Millrace =>
  new Millrace({ runtime: simulation.node("app").runtime(), bootstrap: site.host.urls });

/** Empties the broker's cache of downloaded blocks. */
async function restart(world: World): Promise<void> {
  world.prod.host.hosts[0]?.crash({}, 10);
  await stateOf(world);
}

it("a table is ready only with the keys and deletions that have left the disk", () =>
  World.run(async (world) => {
    const { prod, simulation, store } = world;
    await prod.admin.createTopic(TOPIC, {
      partitions: 1,
      config: { ...tiered, "retention.ms": -1 },
    });
    await using client = clientOf(world, prod);
    const writer = client.table(TOPIC);
    const entries = values(60).map((value, at) => [`k${at}`, value] as const);
    for (const [key, value] of entries) {
      await writer.set(key, value);
      await (key === "k20" && writer.delete("k0"));
    }
    await evicted(world);
    await restart(world);

    store.faults = { outage: "UNAVAILABLE" };
    const table = client.table(TOPIC);
    const ready = table.ready().then(() => "ready");
    expect(await Promise.race([ready, simulation.sleep(120_000)])).toBeUndefined();
    store.faults = {};
    await ready;
    expect([...table]).toEqual(entries.slice(1));
  }, quick()));

it("a stream application reads tiered topics, and continues from its changelog after a restore", () =>
  World.run(async (world) => {
    const { prod, simulation, store } = world;
    await withHistory(world);
    await prod.admin.createTopic("counts", { partitions: 1 });
    const countTo = async (site: Site, count: number): Promise<void> => {
      await using client = clientOf(world, site);
      const app = new Streams({ client, name: "app", commitIntervalMs: 100 });
      app
        .stream(TOPIC, { value: text() })
        .keyBy("all", () => "all")
        .count("n")
        .updates()
        .to("counts");
      const stop = new AbortController();
      const running = app.run({ signal: stop.signal });
      const counts = async (): Promise<number[]> => valuesOf(await site.read("counts")).map(Number);
      await Promise.race([running, site.until(async () => (await counts()).length >= count)]);
      stop.abort();
      await running;
      expect(await counts()).toEqual(Array.from({ length: count }, (_, at) => at + 1));
    };
    await countTo(prod, 60);
    const names = (await prod.admin.listTopics()).map(({ name }) => name);
    const named = (part: string) => ({ topic: names.find((name) => name.includes(part)) ?? "" });
    await expect(prod.admin.alterConfig(named("changelog"), { set: tiered })).rejects.toMatchObject(
      {
        code: "INVALID_CONFIG",
      },
    );
    for (const part of ["all", "topology"]) {
      await prod.admin.alterConfig(named(part), { set: { ...tiered, "local.retention.ms": "1" } });
    }
    await prod.write(TOPIC, values(60, 60));
    await prod.admin.backups.create();
    await prod.until(async () => (await stateOf(world, named("topology").topic)).sizeBytes === 0);
    await restart(world);

    store.faults = { outage: "UNAVAILABLE" };
    const counting = countTo(prod, 120);
    await simulation.sleep(60_000);
    store.faults = {};
    await counting;

    await prod.admin.backups.create();
    const { site } = await world.restore();
    await site.write(TOPIC, values(5, 120));
    await countTo(site, 125);
  }, quick()));

it("delayed records arrive once in a tiered topic, also after a restart while the store is away", () =>
  World.run(async (world) => {
    const { prod, simulation, store } = world;
    await withHistory(world);
    await using client = clientOf(world, prod);
    const producer = client.producer();
    for (const [at, value] of values(40, 60).entries()) {
      await producer.send({ topic: TOPIC, value, delayMs: 10_000 + 1_000 * at });
    }
    await simulation.sleep(25_000);
    await evicted(world);
    store.faults = { outage: "UNAVAILABLE" };
    await restart(world);
    await simulation.sleep(40_000);
    expect(await prod.endOffsets(TOPIC)).toEqual([100]);
    store.faults = {};
    await evicted(world);
    await restart(world);
    await simulation.sleep(10_000);
    expect(await readValues(world)).toEqual(values(100));
    expect(await prod.admin.scheduled.list({ topic: TOPIC })).toMatchObject({ records: [] });
  }, quick()));

it("delayed records that are due together arrive in batches that fit into small segments", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic(TOPIC, { partitions: 1, config: tiered });
    await using client = clientOf(world, prod);
    const producer = client.producer();
    await producer.send(values(20).map((value) => ({ topic: TOPIC, value, delayMs: 10_000 })));
    await simulation.sleep(20_000);
    expect(await readValues(world)).toEqual(values(20));
    const tooLarge = producer.send({ topic: TOPIC, value: ".".repeat(3000), delayMs: 10_000 });
    await expect(tooLarge).rejects.toMatchObject({ code: "RECORD_TOO_LARGE" });
  }, quick()));

it("a producer's batches fit into small segments", () =>
  World.run(async (world) => {
    await world.prod.admin.createTopic(TOPIC, { partitions: 1, config: tiered });
    await using client = clientOf(world, world.prod);
    await client.producer().send(values(20).map((value) => ({ topic: TOPIC, value })));
    expect(await readValues(world)).toEqual(values(20));
  }, quick()));

it("a waiting worker gets a tiered retry on time although the block cache has no spare room", () =>
  withBudgets(
    ({ defaultLimit, name }) => (name === "tier.cache.bytes" ? 1 : defaultLimit),
    () =>
      World.run(async (world) => {
        await withHistory(world);
        const { prod, simulation } = world;
        const startsMs: number[] = [];
        const queue = clientOf(world, prod).queue(defineQueue(TOPIC, { data: text() }));
        void queue.work(async (job) => {
          if (job.data === values(1)[0] && startsMs.push(simulation.nowMs) === 1) {
            await job.release({ delayMs: 32_000 });
          }
        });
        await prod.until(() => startsMs.length === 2);
        expect(startsMs[1] - startsMs[0]).toBeLessThan(33_000);
      }, quick()),
  ));
