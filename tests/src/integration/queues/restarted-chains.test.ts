// An add with `replace` from outside restarts a chain of successors, and exactly one chain is left.

import { defineQueue, json, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";
import { hostOf, stateOf } from "../tiering/fixtures.js";

const NONE = { delayed: 0, retrying: 0, running: 0, waiting: 0 };
const replacing = (id, delayMs) => ({ id, delayMs, replace: true });

describe("an outside replacement", () => {
  const retry = { attempts: 5, backoffMs: "10s", backoffMaxMs: "10s" };
  const imports = defineQueue("imports", { retry, result: json(), partitions: 1 });

  /** Each attempt of "old" adds its successor after `addsAtMs`, even if it has ended by then. */
  function work(queue, { sleep }, starts, order) {
    const { addsAtMs = 0, workMs = 100, fails = true, oldDelayMs = 100, nextDelayMs } = order;
    const handler = async ({ attempt, data, id }) => {
      starts.push(data);
      if (data === "old") {
        const add = () => queue.add("old+1", replacing(id, oldDelayMs));
        if (attempt === 1 || !order.addsOnce) {
          void sleep(addsAtMs).then(add);
        }
        await sleep(workMs);
        if (attempt === 1 || fails) {
          throw new Error("the provider is down");
        }
      } else if (data === "new") {
        await (nextDelayMs && queue.add("new+1", replacing(id, nextDelayMs)));
        await sleep(order.newWorkMs ?? 0);
      }
      return data;
    };
    void queue.work(handler, { concurrency: 5 });
  }

  const orders = [
    ["is delayed", { delayMs: "30s" }],
    [
      "is delayed, and the only successor came first",
      { delayMs: "30s", fails: false, addsOnce: true },
    ],
    ["waits for the running job", { addsAtMs: 20_000, workMs: 25_000 }],
    ["is running", { addsAtMs: 20_000, newWorkMs: 25_000 }],
    ["is done", { addsAtMs: 20_000 }],
    ["is done, and the successor has a long delay", { addsAtMs: 20_000, oldDelayMs: "50s" }],
    ["has a successor that is done", { addsAtMs: 20_000, nextDelayMs: 100 }],
    ["has a delayed successor", { addsAtMs: 20_000, nextDelayMs: "30s" }],
  ];
  const events = {
    nothing: () => undefined,
    "a failover": async ({ world }) => {
      hostOf(world, (await stateOf(world, "imports")).leaderId).crash({}, 5_000);
    },
    "a restart": ({ world }) => {
      for (const host of world.prod.host.hosts) {
        host.crash({}, 5_000);
      }
    },
    "a restore": async ({ world }) => {
      await world.prod.admin.backups.create();
      const { site } = await world.restore({ nodes: 3 });
      const runtime = world.simulation.node("restored-app").runtime();
      return new Millrace({ bootstrap: site.host.urls, runtime });
    },
  };

  describe.each(Object.keys(events))("with %s in between", (event) => {
    // An event comes right after the outside add, so the other orders differ only after it.
    it.each(event === "nothing" ? orders : orders.slice(0, 4))("wins if it %s", (_, order) =>
      simulated(
        async (scene) => {
          let starts = [];
          let queue = scene.client.queue(imports);
          work(scene.connect().queue(imports), scene, starts, order);
          await queue.add("old", { id: "import" });
          await scene.sleep(2_000);
          await queue.add("new", replacing("import", order.delayMs ?? 0));
          await scene.sleep(500);
          const restored = await events[event](scene);
          if (restored) {
            [starts, queue] = [[...starts], restored.queue(imports)];
            work(queue, scene, starts, order);
          }
          await scene.sleep(60_000);

          const expected = ["old", "new", ...(order.nextDelayMs ? ["new+1"] : [])];
          expect(starts.filter((data, at) => data !== starts[at - 1])).toEqual(expected);
          expect(await queue.job("import")).toMatchObject({ state: "done", data: expected.at(-1) });
          await scene.sleep(order.oldDelayMs ? 15_000 : 0);
          expect(starts).not.toContain("old+1");
          expect(await queue.counts()).toMatchObject(NONE);
          await restored?.close();
        },
        { nodes: 3 },
      ),
    );
  });
});
