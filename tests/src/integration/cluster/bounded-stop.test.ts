// No step of a broker's stop waits for brokers that are down.

import { defineQueue, Millrace } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

it.each([0, 1, 2])("the last broker, number %i, stops within a minute", (index) =>
  simulated(
    async ({ world, sleep }) => {
      const { simulation, prod } = world;
      const app = simulation.node("worker");
      const client = new Millrace({ bootstrap: prod.host.urls, runtime: app.runtime() });
      const queue = client.queue(defineQueue("renders", { maxRunning: 5 }));
      void queue.work(() => undefined).catch(() => undefined);
      await queue.add("intro");
      await sleep(20_000);
      const last = prod.host.hosts[index];
      for (const host of prod.host.hosts.filter((it) => it !== last)) {
        host.crash({ powerLoss: false }, Number.MAX_SAFE_INTEGER);
      }
      void client.close({ timeoutMs: 2_000 }).catch(() => undefined);
      await sleep(10_000);
      const stopped = last.node.stop().then(() => "stopped");
      expect(await Promise.race([stopped, sleep(45_000)])).toBe("stopped");
    },
    { nodes: 3 },
  ),
);
