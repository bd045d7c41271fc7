// A paused key with a million jobs, in virtual time.

import { expect, it } from "vitest";
import { World } from "../backups/world.js";
import { Crew, GROUP, openQueue, sendKeys, TOPIC, times } from "./controlled-queue.js";

it(
  "lets other keys pass a paused key's million jobs, and names that key in health",
  () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic(TOPIC, { partitions: 1 });
      await openQueue(prod);
      await prod.admin.queues.pause(GROUP, { key: "acme" });
      const crew = new Crew(prod).hire();
      crew.onStart = ({ end }) => end();
      for (let round = 1; round <= 10; round++) {
        await sendKeys(prod, [...times(100_000, "acme"), "free"]);
        await prod.until(() => crew.runs.length === round);
      }
      await simulation.sleep(60_000);
      expect(world.stalls).toContain(`1000000 jobs of the paused key "acme"`);
      expect(world.stalls).toContain("millrace queues resume packers --key acme");
      expect(await prod.admin.queues.clear(GROUP)).toBe(1_000_000);
      await simulation.sleep(10_000);
      expect(world.stalls).not.toContain("acme");
    }),
  600_000,
);
