// Keys that another partitioner or added partitions have put into other partitions than murmur2's.

import { crc32 } from "node:zlib";
import { session, tumbling } from "@millrace/streams";
import { resetApplication } from "@millrace/streams/internal";
import { describe, expect, it } from "vitest";
import { SimulatedApps } from "./simulated-apps.js";

const keys = Array.from({ length: 24 }, (_, index) => `key-${index}`);
const byCrc = (key: string) => crc32(key) % 4;
const byMurmur = () => undefined;
const send = ({ client }, topic, place, value: unknown = 1, some = keys) =>
  client.producer().send(
    some.map((key) => {
      const content = value === null ? null : JSON.stringify(value);
      return { topic, key, value: content, partition: place(key) };
    }),
  );
const wrongResult = { code: "INVALID_CONFIG_VALUE", details: { partitions: expect.any(Array) } };
const topics = { a: 4, b: 4 };

const tableJoin =
  (options = {}) =>
  (app) =>
    app
      .stream("a")
      .join(app.table("b", options), (_, row) => row ?? "none")
      .to("out");
const streamJoin = (app) =>
  app
    .stream("a")
    .joinWithin(
      "pairs",
      app.stream("b"),
      { withinMs: 60_000, graceMs: 0 },
      (_, right) => right.value,
    )
    .to("out");

describe.each([
  ["a table", tableJoin()],
  ["a stream", streamJoin],
])("a join with %s", (_, join) => {
  it.each([
    ["this", byCrc, byMurmur],
    ["the other", byMurmur, byCrc],
  ])("stops if only %s side has another partitioner", (_, placeA, placeB) =>
    SimulatedApps.run(topics, async (apps) => {
      await send(apps, "b", placeB);
      await send(apps, "a", placeA);
      const { error, health } = await apps.runOnce(join, { deadLetter: "dead" });
      expect(error).toMatchObject(wrongResult);
      expect(health.error).toBe(error.message);
      expect(await apps.output()).not.toContain("none");
      expect(await apps.output("dead")).toEqual([]);
    }),
  );

  it("only warns if both sides share another partitioner, also after a restart", () =>
    SimulatedApps.run(topics, async (apps) => {
      await send(apps, "b", byCrc, 7, keys.slice(12));
      await send(apps, "a", byCrc);
      for (let run = 0; run < 2; run++) {
        const { error, health } = await apps.runOnce(join);
        expect([error, health.warnings.length]).toEqual([undefined, 2]);
      }
      expect((await apps.output()).filter((value) => value === 7)).toHaveLength(12);
      const { health } = await apps.runOnce(join, { checkPartitioning: false });
      expect(health.warnings).toEqual([]);
    }));
});

it("notices the misplaced rows of a state that was built without the check", () =>
  SimulatedApps.run(topics, async (apps) => {
    await send(apps, "b", byCrc);
    await apps.runOnce(tableJoin(), { checkPartitioning: false });
    await send(apps, "a", byMurmur);
    expect((await apps.runOnce(tableJoin())).error).toMatchObject(wrongResult);
  }));

const remember = (_, { state }) => [state.set(state.get() ?? 1)].map(() => 1);

it.each([
  ["count", (stream) => stream.count("n").updates()],
  [
    "a time window",
    (stream) =>
      stream
        .window(tumbling({ sizeMs: 1e10, graceMs: 0 }))
        .count("n")
        .updates(),
  ],
  [
    "a session",
    (stream) =>
      stream
        .window(session({ gapMs: 60_000, graceMs: 0 }))
        .count("n")
        .updates(),
  ],
  ["process", (stream) => stream.process("n", remember)],
])("stops %s over keys that have moved, and continues behind keyBy", (_, aggregate) =>
  SimulatedApps.run({ a: 2 }, async (apps) => {
    await send(apps, "a", byMurmur);
    await apps.site.admin.createPartitions("a", 4);
    await apps.simulation.sleep(1_000);
    await send(apps, "a", byCrc);
    const { error } = await apps.runOnce((app) => aggregate(app.stream("a")).to("out"));
    expect(error).toMatchObject(wrongResult);
    await resetApplication(apps.site.client, "app");
    const { health } = await apps.runOnce((app) =>
      aggregate(app.stream("a").keyBy("key", ({ key }) => key)).to("out"),
    );
    expect(health).toMatchObject({ error: null, warnings: [], processed: 4 * keys.length });
  }),
);

it("is silent about keys that address no state", () =>
  SimulatedApps.run(topics, async (apps) => {
    await send(apps, "a", byCrc);
    const { health } = await apps.runOnce((app) =>
      app
        .stream("a")
        .process("copy", ({ value }) => [value])
        .to("out"),
    );
    expect(health).toMatchObject({ error: null, warnings: [], processed: keys.length });
  }));

it("accepts a table that was written again, with deletions, after its keys had moved", () =>
  SimulatedApps.run(topics, async (apps) => {
    await send(apps, "b", byCrc, "old");
    await send(apps, "b", byMurmur, "new", keys.slice(12));
    await send(apps, "b", byMurmur, null, keys.slice(0, 12));
    await send(apps, "a", byMurmur);
    expect((await apps.runOnce(tableJoin())).error).toBeUndefined();
    expect((await apps.output()).sort()).toEqual(keys.map((_, at) => (at < 12 ? "new" : "none")));
  }));

it.each([2, 4, 6])(
  "repartitions a table for %d partitions, loads it first, and keeps each key's latest record",
  (a) =>
    SimulatedApps.run({ a, b: 4 }, async (apps) => {
      const sendLater = async (place, value, some) => {
        await apps.simulation.sleep(10);
        await send(apps, "b", place, value, some);
      };
      const runTwo = async () => {
        await send(apps, "a", byMurmur);
        const runs = [0, 1].map(() => apps.start(tableJoin({ repartition: true })));
        await apps.simulation.sleep(20_000);
        for (const { app, stop } of runs) {
          expect([await stop(), app.health().warnings]).toEqual([undefined, []]);
        }
        return (await apps.output()).slice(-keys.length).sort();
      };
      await sendLater(() => 3, "first", keys);
      await sendLater(byCrc, "second", keys.slice(8));
      await sendLater(() => 0, null, keys.slice(16));
      expect(await runTwo()).toEqual(
        ["first", "none", "second"].flatMap((row) => Array(8).fill(row)),
      );
      await sendLater(() => 1, "third", keys);
      expect(await runTwo()).toEqual(keys.map(() => "third"));
    }),
);
