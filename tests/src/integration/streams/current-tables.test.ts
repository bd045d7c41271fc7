// An event sees every row that was acknowledged before it, and no row that was deleted before it.

import { tumbling } from "@millrace/streams";
import { createTestBroker } from "@millrace/testing";
import { json, nullable } from "millrace";
import { avro } from "millrace/avro";
import { beforeAll, expect, it } from "vitest";
import { openTransaction } from "../backups/open-transaction.js";
import { SimulatedApps } from "./simulated-apps.js";

const DAY_MS = 86_400_000;
const range = (length) => Array.from({ length }, (_, index) => index);
const shapes = {
  direct: {},
  "behind keyBy": { isRekeyed: true },
  repartitioned: { repartition: true },
};
const enrich =
  ({ isRekeyed = false, repartition = false }) =>
  (app) => {
    const events = app.stream("events");
    const rows = app.table("rows", { repartition });
    rows
      .updates()
      .map(({ key, value }) => `${key}=${value}`)
      .to("changes");
    (isRekeyed ? events.keyBy("by-key", ({ key }) => key) : events)
      .join(rows, ({ key }, row) => `${key}=${row ?? "none"}`)
      .to("out");
  };
const topics = { events: 2, rows: 2, changes: 1 };
const send = ({ client }, topic, keys, value: string | null = "1") =>
  client.producer().send(keys.map((key) => ({ topic, key: `${key}`, value })));
const outputOf = async (apps, count) => {
  await apps.site.until(async () => (await apps.output()).length >= count);
  return (await apps.output()).sort();
};

it.each(Object.entries(shapes))("joins the rows of a burst after a pause: %s", (_, shape) =>
  SimulatedApps.run(topics, async (apps) => {
    const { app, stop } = apps.start(enrich(shape));
    await apps.simulation.sleep(10_000);
    app.pause();
    for (const round of range(20)) {
      await send(apps, "rows", range(20), `${round}`);
    }
    await send(apps, "events", range(10));
    app.resume();
    expect(await outputOf(apps, 10)).toEqual(range(10).map((key) => `${key}=19`));
    expect(await stop()).toBeUndefined();
  }),
);

it.each(Object.entries(shapes))(
  "names an open transaction, commits meanwhile, and leaves held events to the next run: %s",
  (_, shape) =>
    SimulatedApps.run({ events: 1, rows: 1, changes: 1, other: 1 }, async (apps) => {
      const build = (app) => {
        enrich(shape)(app);
        app.stream("other").to("changes");
      };
      const first = apps.start(build);
      await apps.simulation.sleep(10_000);
      const end = await openTransaction(apps.site, "rows", "1");
      await send(apps, "rows", ["a"], "2");
      await send(apps, "events", ["a"]);
      await send(apps, "other", ["x"], '"other"');
      await apps.simulation.sleep(12_000);
      expect(first.app.health().warnings).toEqual([
        expect.stringMatching(/^rows-0 is behind an open transaction/),
      ]);
      expect([await apps.output(), await apps.output("changes")]).toEqual([[], ["other"]]);
      expect(await first.stop()).toBeUndefined();

      const second = apps.start(build);
      await apps.simulation.sleep(15_000);
      expect(await apps.output()).toEqual([]);
      await end(false);
      expect(await outputOf(apps, 1)).toEqual(["a=2"]);
      expect(second.app.health().warnings).toEqual([]);
      await second.stop();
    }),
);

it("names a table that is offline, and joins once it is back", () =>
  SimulatedApps.run(
    { events: 1, changes: 1 },
    async (apps) => {
      const { admin, host, machines } = apps.site;
      await admin.createTopic("rows", { partitions: 1, replicationFactor: 1 });
      const { app, stop } = apps.start(enrich({}));
      await send(apps, "rows", ["a"]);
      await apps.simulation.sleep(10_000);
      const [{ replicas }] = (await admin.describeTopic("rows")).partitions;
      const { brokers } = await admin.describeCluster();
      const { url } = brokers.find(({ nodeId }) => nodeId === replicas[0]);
      machines[host.urls.indexOf(url)].pause(60_000);
      await apps.simulation.sleep(40_000);
      await send(apps, "events", ["a"]);
      await apps.simulation.sleep(10_000);
      expect(app.health().warnings).toEqual([expect.stringMatching(/^rows-0 is offline/)]);
      await apps.simulation.sleep(30_000);
      expect(await outputOf(apps, 1)).toEqual(["a=1"]);
      expect(app.health().warnings).toEqual([]);
      await stop();
    },
    { nodes: 3 },
  ));

it("makes no held event late, although its keyBy topic was idle and another input goes on", () =>
  SimulatedApps.run({ events: 1, rows: 1, other: 1 }, async (apps) => {
    const { app, stop } = apps.start((streams) => {
      streams
        .stream("events")
        .keyBy("by-key", ({ key }) => key)
        .join(streams.table("rows"), () => 1)
        .merge(streams.stream("other"))
        .window(tumbling({ sizeMs: "1s", graceMs: "5s" }))
        .count("n");
    });
    await send(apps, "events", ["a"]);
    await apps.simulation.sleep(60_000);
    const end = await openTransaction(apps.site, "rows", "1");
    await send(apps, "events", ["a"]);
    for (const _ of range(20)) {
      await send(apps, "other", ["b"]);
      await apps.simulation.sleep(1_000);
    }
    await end(false);
    await apps.simulation.sleep(5_000);
    expect(app.health()).toMatchObject({ processed: 24, late: 0 });
    await stop();
  }));

it("lets two tables join each other's updates", () =>
  SimulatedApps.run({ a: 1, b: 1 }, async (apps) => {
    const { stop } = apps.start((app) => {
      const [a, b] = [app.table("a"), app.table("b")];
      a.updates()
        .join(b, () => "a")
        .to("out");
      b.updates()
        .join(a, () => "b")
        .to("out");
    });
    await apps.simulation.sleep(10_000);
    await Promise.all([send(apps, "a", ["k"]), send(apps, "b", ["k"])]);
    expect(await outputOf(apps, 2)).toEqual(["a", "b"]);
    await stop();
  }));

// A registry imports its formats at their first use, and virtual time does not wait for that.
beforeAll(async () => {
  const broker = await createTestBroker();
  await broker.createTopic("any");
  await broker
    .client()
    .topic("any", { value: avro("int"), register: true })
    .send({ value: 1 });
  await broker.close();
});

const compacted = {
  "cleanup.policy": "compact",
  "segment.ms": 1_000,
  "min.cleanable.dirty.ratio": 0.01,
  "delete.retention.ms": 5_000,
};

/** Deletes "gone" and changes "new" while the application is stopped, until no tombstone is left. */
async function missTombstone(apps, build) {
  await apps.site.admin.createTopic("rows", { partitions: 2, config: compacted });
  await send(apps, "rows", ["gone", "kept", "new"]);
  await apps.runOnce(build);
  await send(apps, "rows", ["gone"], null);
  await send(apps, "rows", ["new"], "2");
  while ((await apps.site.records("rows")).some(({ key }) => key === "gone")) {
    await send(apps, "rows", range(8));
    await apps.simulation.sleep(15_000);
  }
  await send(apps, "events", ["gone", "kept", "new"]);
}
const namedChanges = async (apps) =>
  (await apps.output("changes")).filter((change) => !/^\d/.test(change)).sort();

it.each(Object.entries(shapes))(
  "deletes a row whose tombstone it has missed, and emits only the differences: %s",
  (_, shape) =>
    SimulatedApps.run({ events: 2, changes: 1 }, async (apps) => {
      await missTombstone(apps, enrich(shape));
      // The group's offsets may have expired by then.
      await apps.site.admin.deleteGroup("app");
      const { error, health } = await apps.runOnce(enrich(shape));
      expect([error, health.warnings]).toEqual([undefined, []]);
      expect(await outputOf(apps, 3)).toEqual(["gone=none", "kept=1", "new=2"]);
      expect(await namedChanges(apps)).toEqual(["gone=1", "gone=null", "kept=1", "new=1", "new=2"]);
    }),
);

it.each(["direct", "repartitioned"])("finishes a comparison that stops interrupt: %s", (name) =>
  SimulatedApps.run({ events: 2, changes: 1 }, async (apps) => {
    const build = enrich(shapes[name]);
    await missTombstone(apps, build);
    for (let turns = 0; (await apps.output()).length < 3; turns++) {
      const { app, stop } = apps.start(build, { commitIntervalMs: 1 });
      while (!app.health().tasks.some(({ state }) => state !== "restoring")) {
        await apps.simulation.sleep(1);
      }
      await apps.simulation.sleep(2 ** turns);
      await stop();
    }
    expect(await outputOf(apps, 3)).toEqual(["gone=none", "kept=1", "new=2"]);
    expect(await namedChanges(apps)).toEqual(["gone=1", "gone=null", "kept=1", "new=1", "new=2"]);
  }),
);

it.each([false, true])(
  "compares Avro keys without their schema ids, repartition: %s",
  (repartition) =>
    SimulatedApps.run({}, async (apps) => {
      const keyType = () =>
        avro({ type: "record", name: "Id", fields: [{ name: "id", type: "int" }] });
      const build = (app) =>
        app
          .table("rows", { key: keyType(), repartition })
          .updates()
          .filter(({ key }) => key.id < 10)
          .map(({ key, value }) => `${key.id}=${value}`)
          .to("out", { key: () => null });
      await apps.site.admin.createTopic("rows", { partitions: 3, config: compacted });
      const types = { key: keyType(), value: nullable(json()), register: true, idIn: "prefix" };
      const rows = apps.client.topic("rows", types);
      const write = (ids, value) => rows.send(ids.map((id) => ({ key: { id }, value })));
      await write(range(8), 1);
      await apps.runOnce(build);
      await write(range(4), null);
      while ((await apps.site.records("rows")).some(({ value }) => value === null)) {
        await write(range(30).slice(10), 1);
        await apps.simulation.sleep(15_000);
      }
      const { error, health } = await apps.runOnce(build);
      expect([error, health.warnings]).toEqual([undefined, []]);
      expect((await apps.output()).slice(8).sort()).toEqual(range(4).map((id) => `${id}=null`));
    }),
);

it("removes no row of a topic whose start was deleted, and says so", () =>
  SimulatedApps.run({ events: 2, changes: 1 }, async (apps) => {
    await missTombstone(apps, enrich({}));
    const config = { "cleanup.policy": "compact,delete", "retention.ms": DAY_MS };
    await apps.site.admin.alterConfig({ topic: "rows" }, { set: config });
    const places = range(2).map((partition) => ({ partition, beforeOffset: 1 }));
    await apps.site.admin.deleteRecords("rows", places);
    const { health } = await apps.runOnce(enrich({}));
    expect(await outputOf(apps, 3)).toEqual(["gone=1", "kept=1", "new=2"]);
    expect(health.warnings).toContainEqual(expect.stringContaining("may have missed tombstones"));
  }));
