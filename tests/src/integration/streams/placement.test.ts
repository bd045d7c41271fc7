// Keys that another partitioner or added partitions have put into other partitions than murmur2's.

import { crc32 } from "node:zlib";
import { partitionForKey } from "@millrace/protocol";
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
const wrongResult = {
  code: "INVALID_CONFIG_VALUE",
  message: expect.stringContaining("checkPartitioning: false"),
};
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

  it("accepts CRC-32 on both sides, also after a restart", () =>
    SimulatedApps.run(topics, async (apps) => {
      await send(apps, "b", byCrc, 7, keys.slice(12));
      for (let run = 0; run < 2; run++) {
        await send(apps, "a", byCrc, 1, keys.slice(run * 18, 18 + run * 6));
        const { error, health } = await apps.runOnce(join);
        expect([error, health.warnings]).toEqual([undefined, []]);
      }
      expect((await apps.output()).filter((value) => value === 7)).toHaveLength(12);
    }));

  it("accepts a custom partitioner only without the check", () =>
    SimulatedApps.run(topics, async (apps) => {
      const byLength = (key: string) => key.length % 4;
      await send(apps, "b", byLength, 7);
      await send(apps, "a", byLength);
      expect((await apps.runOnce(join)).error).toMatchObject(wrongResult);
      expect((await apps.runOnce(join, { checkPartitioning: false })).error).toBeUndefined();
      expect(await apps.output()).toEqual(keys.map(() => 7));
    }));
});

it("notices the misplaced rows of a state that was built without the check", () =>
  SimulatedApps.run(topics, async (apps) => {
    await send(apps, "b", byCrc);
    await apps.runOnce(tableJoin(), { checkPartitioning: false });
    await send(apps, "a", byMurmur);
    expect((await apps.runOnce(tableJoin())).error).toMatchObject(wrongResult);
  }));

const count = (app) => app.stream("a").count("n").updates().to("out");

it("stops in processes that have one task each", () =>
  SimulatedApps.run(topics, async (apps) => {
    const runs = [0, 1, 2, 3].map(() => apps.start(count));
    await apps.simulation.sleep(30_000);
    expect(runs.map(({ app }) => app.health().tasks.length)).toEqual([1, 1, 1, 1]);
    await send(apps, "a", byMurmur);
    await send(apps, "a", byCrc);
    await apps.simulation.sleep(2_000);
    const errors = await Promise.all(runs.map(({ stop }) => stop()));
    expect(errors).toMatchObject(runs.map(() => wrongResult));
  }));

// Each of the two tasks that get this key fits one partitioner.
const [lone] = keys.filter((key) => partitionForKey(Buffer.from(key), 4) !== byCrc(key));

it.each([
  ["count", count, "a"],
  ["join", tableJoin(), "b"],
])("stops a %s of a single key that two senders place differently", (_, build, topic) =>
  SimulatedApps.run(topics, async (apps) => {
    await send(apps, topic, byCrc, 1, [lone]);
    await send(apps, "a", byMurmur, 1, [lone]);
    expect((await apps.runOnce(build)).error).toMatchObject(wrongResult);
  }),
);

it.each([
  ["murmur2", byMurmur, byCrc],
  ["CRC-32", byCrc, byMurmur],
])("stops if that key is in two processes, first by %s", (_, first, second) =>
  SimulatedApps.run(topics, async (apps) => {
    const runs = [0, 1, 2, 3].map(() => apps.start(count));
    const errors = () => runs.flatMap(({ app }) => app.health().error ?? []);
    await apps.simulation.sleep(30_000);
    await send(apps, "a", first, 1, [lone]);
    await apps.simulation.sleep(30_000);
    expect(errors()).toEqual([]);
    await send(apps, "a", second, 1, [lone]);
    await apps.simulation.sleep(2_000);
    expect(errors()).toContainEqual(wrongResult.message);
    await Promise.all(runs.map(({ stop }) => stop()));
  }),
);

// The keys of windows are not checked in a restore, so only the checkpoint knows them.
it.each([
  ["murmur2", byMurmur, byCrc],
  ["CRC-32", byCrc, byMurmur],
])("remembers that an earlier run had keys by %s", (_, first, second) =>
  SimulatedApps.run(topics, async (apps) => {
    const window = tumbling({ sizeMs: 1e10, graceMs: 0 });
    const build = (app) => app.stream("a").window(window).count("n").updates().to("out");
    await send(apps, "a", first);
    expect((await apps.runOnce(build)).error).toBeUndefined();
    await send(apps, "a", second);
    expect((await apps.runOnce(build)).error).toMatchObject(wrongResult);
  }),
);

it("stops a join of rekeyed records with a table by CRC-32", () =>
  SimulatedApps.run(topics, async (apps) => {
    await send(apps, "b", byCrc);
    await send(apps, "a", byCrc);
    const { error } = await apps.runOnce((app) =>
      app
        .stream("a")
        .keyBy("key", ({ key }) => key)
        .join(app.table("b"), (_, row) => row ?? "none")
        .to("out"),
    );
    expect(error).toMatchObject(wrongResult);
    expect(await apps.output()).not.toContain("none");
  }));

it("accepts different partitioners in inputs that share no store", () =>
  SimulatedApps.run(topics, async (apps) => {
    await send(apps, "a", byMurmur);
    await send(apps, "b", byCrc);
    const { error } = await apps.runOnce((app) => {
      count(app);
      app.stream("b").count("m").updates().to("out");
    });
    expect([error, (await apps.output()).length]).toEqual([undefined, 2 * keys.length]);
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
  [
    "a process that only writes",
    (stream) => stream.process("n", (_, { state }) => [state.set(1)].map(() => 1)),
  ],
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

it("needs repartition for a table that was written again after its keys had moved", () =>
  SimulatedApps.run(topics, async (apps) => {
    await send(apps, "b", byCrc, "old");
    await apps.simulation.sleep(10);
    await send(apps, "b", byMurmur, "new", keys.slice(12));
    await send(apps, "b", byMurmur, null, keys.slice(0, 12));
    await send(apps, "a", byMurmur);
    expect((await apps.runOnce(tableJoin())).error).toMatchObject(wrongResult);
    await resetApplication(apps.site.client, "app");
    expect((await apps.runOnce(tableJoin({ repartition: true }))).error).toBeUndefined();
    expect((await apps.output()).slice(-keys.length).sort()).toEqual(
      keys.map((_, at) => (at < 12 ? "new" : "none")),
    );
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
