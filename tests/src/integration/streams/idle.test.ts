// An application without work writes nothing, and still closes its windows on time.

import { tumbling } from "@millrace/streams";
import { expect, it } from "vitest";
import { SimulatedApps } from "./simulated-apps.js";

const MINUTE_MS = 60_000;
const options = { commitIntervalMs: 2_000 };

const twoKeyBys = (sizeMs, partitions?) => (app) =>
  app
    .stream("in")
    .keyBy("first", ({ key }) => key, { partitions })
    .keyBy("second", () => "all")
    .window(tumbling({ sizeMs, graceMs: 0 }))
    .count("n")
    .final()
    .map(({ value }) => value.result)
    .to("out");
const ends = ({ site }) =>
  Promise.all(["app.first", "app.second", "app.changelog"].map((topic) => site.endOffsets(topic)));
const sleepToMultiple = ({ simulation }, ms) =>
  simulation.sleep(ms - (simulation.node("clock").runtime().clock.nowMs() % ms) + 1_000);

it.each([1, 3, 5])(
  "is silent before and after a window closes, with %d partitions in between",
  (partitions) =>
    SimulatedApps.run({ in: 3 }, async (apps) => {
      const { simulation, site } = apps;
      const expectSilence = async () => {
        await simulation.sleep(MINUTE_MS);
        const before = await ends(apps);
        await simulation.sleep(MINUTE_MS);
        expect(await ends(apps)).toEqual(before);
      };
      await sleepToMultiple(apps, 4 * MINUTE_MS);
      const runs = [0, 1].map(() => apps.start(twoKeyBys(4 * MINUTE_MS, partitions), options));
      for (const counts of [[1], [1, 1]]) {
        await site.write("in", ["a=1"], counts.length);
        await expectSilence();
        await sleepToMultiple(apps, 4 * MINUTE_MS);
        await simulation.sleep(20_000);
        expect(await apps.output()).toEqual(counts);
      }
      await expectSilence();
      await Promise.all(runs.map(({ stop }) => stop()));
    }),
);

it.each([
  { idleMs: 500, commitIntervalMs: 100 },
  { idleMs: 30_000, commitIntervalMs: 12_000 },
])("closes the last window when commits are rarer than the ticks of idle time: %j", (times) =>
  SimulatedApps.run({ in: 3 }, async (apps) => {
    await apps.site.write("in", ["a=1"]);
    const { stop } = apps.start(twoKeyBys(500), times);
    await apps.simulation.sleep(5 * times.idleMs + 20 * times.commitIntervalMs);
    expect(await apps.output()).toEqual([1]);
    await stop();
    await apps.simulation.sleep(1_000);
    expect((await apps.site.admin.groupLag("app")).filter(({ lag }) => lag > 0)).toEqual([]);
  }),
);

it("stops without lag at any moment after its output", () =>
  SimulatedApps.run({ in: 3 }, async (apps) => {
    for (let round = 1; round <= 6; round++) {
      await apps.site.write("in", ["a=1"]);
      const { stop } = apps.start(twoKeyBys(500), { idleMs: 1_200, commitIntervalMs: 100 });
      await apps.site.until(async () => (await apps.output()).length === round);
      await apps.simulation.sleep(round * 37);
      await stop();
      await apps.simulation.sleep(1_000);
      expect((await apps.site.admin.groupLag("app")).filter(({ lag }) => lag > 0)).toEqual([]);
    }
  }));

it("purges a keyBy topic once, an hour after its records", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    const start = async () =>
      (await apps.site.admin.describeTopic("app.first")).partitions[0].logStartOffset;
    await apps.site.write("in", ["a=1"]);
    const { stop } = apps.start(twoKeyBys(500), { commitIntervalMs: 10_000 });
    await apps.simulation.sleep(59 * MINUTE_MS);
    expect(await start()).toBe(0);
    await apps.simulation.sleep(3 * MINUTE_MS);
    expect([await start()]).toEqual(await apps.site.endOffsets("app.first"));
    await stop();
  }));
