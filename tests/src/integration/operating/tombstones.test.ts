// The reader of a compacted topic is behind for longer than `delete.retention.ms`.

import { silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { Millrace, text } from "millrace";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";

const DAY_MS = 86_400_000;
const config = {
  "cleanup.policy": "compact",
  "min.cleanable.dirty.ratio": "0",
  "max.compaction.lag.ms": 1_000,
};

/** Runs a test on a compacted topic that holds the key `ada`. */
function simulate(test: (scene) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: DAY_MS });
  const warnings: string[] = [];
  const warn = (_, line: string) => line.includes("missed deleted keys") && warnings.push(line);
  const logger = { ...silentLogger, warn, child: () => logger };
  return simulation.run(async () => {
    const site = await Site.start(simulation, "eu");
    const [app, writer] = [simulation.node("app"), simulation.node("writer")];
    const bootstrap = site.host.urls;
    const connect = () => new Millrace({ runtime: { ...app.runtime(), logger }, bootstrap });
    const writing = new Millrace({ runtime: writer.runtime(), bootstrap });
    const producer = writing.producer();
    const send = (key: string, value: string | null) =>
      producer.send({ topic: "users", key, value });
    const pass = async (days: number) => {
      for (const machine of site.machines) {
        machine.clock.skip(days * DAY_MS);
      }
      for (const machine of [app, writer, simulation.node("eu-client")]) {
        machine.jumpClock(days * DAY_MS);
      }
      await simulation.sleep(50_000);
    };
    /** Deletes `ada`, and lets compaction run twice, with this many days before each run. */
    const deleteAda = async (days: number) => {
      await send("ada", null);
      for (const key of ["bob", "eve"]) {
        await pass(days);
        await send(key, "x");
      }
      await pass(days);
    };
    await site.admin.createTopic("users", { partitions: 1, config });
    await send("ada", "secret");
    await test({ app, connect, deleteAda, pass, simulation, site, warnings, writing });
  });
}

async function readKeys(client, options): Promise<string[]> {
  const keys: string[] = [];
  const consumer = client.consumer({ topics: "users", from: "earliest", ...options });
  for await (const record of consumer.records({ until: "end" })) {
    keys.push(record.keyText());
  }
  await client.close();
  return keys;
}

describe("a group", () => {
  it("is warned once when it returns after a chosen retention of the tombstone", () =>
    simulate(async ({ connect, deleteAda, site, warnings }) => {
      await site.admin.alterConfig({ topic: "users" }, { set: { "delete.retention.ms": "1d" } });
      await readKeys(connect(), { group: "search" });
      await deleteAda(2);
      expect(await readKeys(connect(), { group: "search" })).toEqual(["bob", "eve"]);
      expect(warnings).toHaveLength(1);
    }));

  it("is not warned when it returns in time", () =>
    simulate(async ({ connect, deleteAda, warnings }) => {
      await readKeys(connect(), { group: "search" });
      await deleteAda(0.25);
      expect(await readKeys(connect(), { group: "search" })).toEqual(["ada", "bob", "eve"]);
      expect(warnings).toEqual([]);
    }));

  it("is not warned when it reads an old topic for the first time", () =>
    simulate(async ({ connect, deleteAda, warnings }) => {
      await deleteAda(2);
      expect(await readKeys(connect(), { group: "search" })).toEqual(["bob", "eve"]);
      expect(warnings).toEqual([]);
    }));
});

describe("a table", () => {
  it("that was cut off until the tombstone had gone loses the key all the same", () =>
    simulate(async ({ app, connect, deleteAda, simulation, site, warnings }) => {
      const table = connect().table("users", { value: text() });
      await table.ready();
      simulation.network.partition(app, site.machines[0]);
      await deleteAda(2);
      simulation.network.heal();
      await simulation.sleep(30_000);
      await table.ready();
      expect([...table].map(([key]) => key)).toEqual(["bob", "eve"]);
      expect(warnings).toHaveLength(1);
    }));

  it("that follows a quiet topic is not loaded again for a transaction", () =>
    simulate(async ({ connect, pass, warnings, writing }) => {
      const table = connect().table("users", { value: text() });
      await table.ready();
      await pass(3);
      await writing.transaction((tx) => tx.send({ topic: "users", key: "bob", value: "x" }));
      await table.ready();
      expect([table.size, warnings]).toEqual([2, []]);
    }));
});
