// The order of overdue records, whose ids spread them over the partitions of the schedule.

import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

/** Sends records with these times in reverse, and keeps the broker down until all are overdue. */
async function afterOutage({ client, sleep, world }, times: number[], hasId = (_: number) => true) {
  const { prod, simulation } = world;
  await prod.admin.createTopic("pages", { partitions: 1 });
  const startMs = Math.ceil(prod.client.runtime.clock.nowMs()) + 10_000;
  const records = times.map((ms, index) => ({
    topic: "pages",
    value: String(ms),
    deliverAt: startMs + ms,
    ...(hasId(index) && { recordId: `page-${index}` }),
  }));
  await client.producer().send(records.toReversed());
  const downMs = 12_000 + Math.max(...times);
  prod.host.hosts[0].crash({ powerLoss: true }, downMs);
  await sleep(downMs);
  const backAtMs = simulation.nowMs;
  await prod.until(async () => (await prod.endOffsets("pages"))[0] === times.length);
  const tookMs = simulation.nowMs - backAtMs;
  return { tookMs, arrived: (await prod.records("pages")).map(({ value }) => Number(value)) };
}

const spaced = (length: number, stepMs: number) =>
  Array.from({ length }, (_, index) => index * stepMs);

it.each([
  ["with ids", () => true],
  ["with and without ids", (index) => index % 3 > 0],
])("delivers overdue records %s by their times", (_, hasId) =>
  simulated(async (scene) => {
    const times = spaced(90, 3);
    expect((await afterOutage(scene, times, hasId)).arrived).toEqual(times);
  }),
);

it("keeps a large backlog in order to a second, and delivers it in large batches", () =>
  simulated(async (scene) => {
    const { arrived, tookMs } = await afterOutage(scene, spaced(4_000, 2));
    let latestMs = 0;
    for (const ms of arrived) {
      latestMs = Math.max(latestMs, ms);
      expect(latestMs - ms).toBeLessThanOrEqual(1_000);
    }
    expect(tookMs).toBeLessThan(4_000);
  }));
