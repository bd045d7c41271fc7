// No record leaves a window or a join unnoticed, and a fast clock makes no other record late.

import { hopping, tumbling } from "@millrace/streams";
import { describeApplication } from "@millrace/streams/internal";
import { expect, it } from "vitest";
import { SimulatedApps } from "./simulated-apps.js";

const MINUTE_MS = 60_000;
const counts =
  (windows, source = {}) =>
  (app) =>
    app
      .stream("in", source)
      .window(windows)
      .count("n")
      .final()
      .map(({ key, value }) => `${key}=${value.result}`)
      .to("out");
const perMinute = counts(tumbling({ sizeMs: "1m", graceMs: "10s" }));
const nowOf = ({ site }) => Math.floor(site.client.runtime.clock.nowMs());
const send = ({ client }, key, timestamps) =>
  client
    .producer()
    .send(timestamps.map((timestamp) => ({ topic: "in", key, value: "1", timestamp })));
const lateLines = ({ log }) => log.filter((line) => line.includes("too late"));

it("logs the first late record and then counts, and describes them after a restart", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    const { app, stop } = apps.start(perMinute);
    await send(apps, "a", [5 * MINUTE_MS, 1_000, 2_000, 3_000]);
    await apps.simulation.sleep(10_000);
    expect(lateLines(apps)).toEqual([
      expect.stringContaining('topic="in" partition=0 offset=1 behindMs=299000 count=1'),
    ]);
    expect(app.health()).toMatchObject({
      late: 3,
      warnings: [expect.stringMatching(/^3 records/)],
    });
    await apps.simulation.sleep(3 * MINUTE_MS);
    expect(lateLines(apps).slice(1)).toEqual([expect.stringContaining("count=3")]);
    expect(await stop()).toBeUndefined();

    await send(apps, "a", [4_000]);
    expect((await apps.runOnce(perMinute)).error).toBeUndefined();
    const { late, offsets } = await describeApplication(apps.site.client, "app");
    expect(late).toMatchObject([{ topic: "in", count: 4 }]);
    // A task of any release reads the checkpoint's number from there.
    const sequence = offsets[0].metadata.split(":").at(-1);
    expect(Number(sequence)).toBe(Number.parseInt(sequence, 10));
  }));

it("names a record that misses only some of its hopping windows", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    await send(apps, "a", [105, 95]);
    const { health } = await apps.runOnce(
      counts(hopping({ sizeMs: 30, advanceMs: 10, graceMs: 0 })),
    );
    expect(health).toMatchObject({ late: 0, warnings: [expect.stringContaining("in-0@1")] });
  }));

it("counts a late record once although its step is repeated", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    await send(apps, "a", [5 * MINUTE_MS, 1_000]);
    let failures = 2;
    const build = (app) => {
      const stream = app.stream("in");
      stream.window(tumbling({ sizeMs: "1m", graceMs: 0 })).count("n");
      stream.map(({ timestamp }) => {
        if (timestamp === 1_000 && failures-- > 0) {
          throw new Error("not yet");
        }
        return 0;
      });
    };
    const { health } = await apps.runOnce(build, { retry: { attempts: 3, backoffMs: 10 } });
    expect([health.late, failures]).toEqual([1, -1]);
  }));

it("counts the records behind an early one, and that one in its own window", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    const { app, stop } = apps.start(perMinute);
    await send(apps, "early", [nowOf(apps) + 50 * MINUTE_MS]);
    await apps.simulation.sleep(10_000);
    await send(apps, "sound", Array(40).fill(nowOf(apps)));
    await apps.simulation.sleep(3 * MINUTE_MS);
    expect([await apps.output(), app.health().late]).toEqual([["sound=40"], 0]);
    await apps.simulation.sleep(50 * MINUTE_MS);
    expect(await apps.output()).toEqual(["sound=40", "early=1"]);
    await stop();
  }));

it("moves the event time to the clock only behind the backlog", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    const nowMs = nowOf(apps);
    await send(apps, "early", [nowMs + 50 * MINUTE_MS]);
    for (let minute = 30; minute > 10; minute--) {
      await send(apps, "old", [nowMs - minute * MINUTE_MS]);
    }
    const { health } = await apps.runOnce(perMinute, { idleMs: Number.POSITIVE_INFINITY });
    expect([await apps.output(), health.late]).toEqual([Array(20).fill("old=1"), 0]);
  }));

it("follows an early record after a restart too", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    const nowMs = nowOf(apps);
    await send(apps, "a", [nowMs - 5 * MINUTE_MS, nowMs + 50 * MINUTE_MS]);
    const idleMs = Number.POSITIVE_INFINITY;
    await apps.runOnce(perMinute, { idleMs, commitIntervalMs: MINUTE_MS });
    expect(await apps.output()).toEqual([]);
    await apps.runOnce(perMinute, { idleMs });
    expect(await apps.output()).toEqual(["a=1"]);
  }));

it("takes the result of the option timestamp as it is, and says that it is ahead", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    await send(apps, "a", [nowOf(apps) + 50 * MINUTE_MS, nowOf(apps)]);
    const source = { timestamp: ({ timestamp }) => timestamp };
    const { health } = await apps.runOnce(counts(tumbling({ sizeMs: "1m", graceMs: 0 }), source));
    expect(health).toMatchObject({ late: 1, warnings: [expect.stringContaining("ahead")] });
  }));

it("keeps a time zone in the manifest only if it is set, and refuses another", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    const daily = (timeZone?) => counts(tumbling({ sizeMs: "1d", graceMs: 0, timeZone }));
    await apps.runOnce(daily());
    const { stores } = await describeApplication(apps.site.client, "app");
    expect(stores[0].kind).toBe("count, sizeMs 86400000, advanceMs 86400000, graceMs 0");
    const { error } = await apps.runOnce(daily("Europe/Berlin"));
    expect(error).toMatchObject({ message: expect.stringContaining("timeZone Europe/Berlin") });
  }));
