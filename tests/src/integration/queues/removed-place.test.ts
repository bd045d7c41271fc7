// The place of a removed job in its key's limit, while its handler is still rolling back.

import { defineQueue, Millrace } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";
import { hostOf, stateOf } from "../tiering/fixtures.js";

const syncs = defineQueue("syncs", { maxRunningPerKey: 1 });
const unique = { id: "sync", key: "acme", unique: true };
const holding = { timeoutMs: 100_000 };

/** Removes a running job, whose handler then takes longer than a lock lasts. Adds its successor. */
async function afterRemoval({ client, connect, sleep }, options) {
  const events = [];
  const handler = async ({ data }, { signal }) => {
    events.push(`${data} starts`);
    if (data === "first") {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      await sleep(45_000);
      events.push("first returns");
    }
  };
  const queue = client.queue(syncs);
  void connect()
    .queue(syncs)
    .work(handler, { concurrency: 5, ...options });
  await queue.add("first", unique);
  await sleep(5_000);
  expect(await queue.remove("sync")).toBe(true);
  expect(await queue.job("sync")).toMatchObject({ state: "removed" });
  expect(await queue.add("second", unique)).toMatchObject({ duplicate: false });
  await sleep(5_000);
  return { events, queue };
}

it.each([false, true])("stays for a worker with timeoutMs (with a failover: %s)", (failsOver) =>
  simulated(
    async (scene) => {
      const { sleep, warnings, world } = scene;
      const { events, queue } = await afterRemoval(scene, holding);
      expect(await queue.counts()).toMatchObject({ waiting: 1, running: 0 });
      if (failsOver) {
        hostOf(world, (await stateOf(world, "syncs")).leaderId).crash({ powerLoss: true }, 5_000);
      } else {
        expect(warnings).toEqual([]);
      }
      await sleep(42_000);
      expect(events).toEqual(["first starts", "first returns", "second starts"]);
    },
    { nodes: failsOver ? 3 : 1 },
  ),
);

it.each([
  ["with holdAfterTimeout: false", { ...holding, holdAfterTimeout: false }],
  ["without timeoutMs", {}],
])("is free at once for a worker %s", (_, options) =>
  simulated(async (scene) => {
    expect((await afterRemoval(scene, options)).events).toEqual(["first starts", "second starts"]);
    expect(scene.warnings).toEqual([]);
    await scene.sleep(45_000);
  }),
);

it("ends when the worker dies, and the removed job does not return", () =>
  simulated(async (scene) => {
    const { client, sleep, world } = scene;
    const other = {
      ...scene,
      connect: () =>
        new Millrace({
          bootstrap: world.prod.host.urls,
          runtime: world.simulation.node("doomed").runtime(),
        }),
    };
    await afterRemoval(other, holding);
    world.simulation.node("doomed").crash();
    const started = [];
    void client.queue(syncs).work(({ data }) => started.push(data));
    await sleep(35_000);
    expect(started).toEqual(["second"]);
  }));
