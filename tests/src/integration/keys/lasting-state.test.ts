// A retention that a topic has only inherited deletes no key's history and no table's row.

import { planRemoval } from "@millrace/client-admin";
import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";

const MINUTE_MS = 60_000;
const topic = "accounts";
const indexed = { "key.index": true };
const broker = { "log.retention.ms": "60000", "log.retention.check.interval.ms": "1000" };
const run = (test) => World.run(test, { broker });

async function fill(site, config) {
  await site.admin.createTopic(topic, { partitions: 1, config });
  await clientOf(site).producer().send({ topic, key: "ada", value: "100" });
}
const startOf = async ({ admin }) => (await admin.listOffsets(topic, "earliest"))[0].offset;
const settingOf = async ({ admin }, key) =>
  (await admin.describeConfig({ topic }, { keys: [key] })).entries[0];

it.each([
  [{}, 0],
  [{ "retention.ms": MINUTE_MS }, 1],
  [{ "cleanup.policy": "compact,delete" }, 1],
])("a topic with key.index and %o loses %i records", (own, lost) =>
  run(async ({ prod, simulation }) => {
    await fill(prod, { ...indexed, ...own });
    await simulation.sleep(3 * MINUTE_MS);
    expect(await startOf(prod)).toBe(lost);
    expect((await settingOf(prod, "retention.ms")).value).toBe(lost ? "60000" : "-1");
  }),
);

it("keeps a history through a restore, a new default and the end of the index", () =>
  run(async ({ prod, simulation }) => {
    await fill(prod, indexed);
    await prod.admin.backups.create();
    await prod.admin.alterConfig("cluster", { set: { "log.retention.ms": 30_000 } });
    await prod.admin.deleteTopic(topic);
    await prod.admin.restoreTopic(topic);
    await simulation.sleep(3 * MINUTE_MS);
    await prod.admin.alterConfig({ topic }, { set: { "key.index": false } });
    await simulation.sleep(MINUTE_MS);
    expect(await startOf(prod)).toBe(0);
  }));

it("evicts a tiered history after the inherited retention", () =>
  run(async ({ prod }) => {
    await fill(prod, { ...indexed, "remote.storage.enable": true });
    expect((await settingOf(prod, "local.retention.ms")).value).toBe("60000");
  }));

it("plans a loss only for the changes that let a history expire", () =>
  run(async ({ prod, simulation }) => {
    await fill(prod, { ...indexed, "cleanup.policy": "compact" });
    await simulation.sleep(3 * MINUTE_MS);
    const loses = async (resource, set) => {
      const plan = await planRemoval(prod.client, { kind: "settings", resource, change: { set } });
      expect(plan.lines.join()).not.toContain("could not be counted");
      return plan.losesRecords;
    };
    expect(await loses({ topic }, { "cleanup.policy": "compact,delete" })).toBe(true);
    expect(await loses({ topic }, { "cleanup.policy": "delete" })).toBe(false);
    await prod.admin.alterConfig({ topic }, { set: { "cleanup.policy": "delete" } });
    expect(await loses("cluster", { "log.retention.ms": 1_000 })).toBe(false);
  }));

it.each([{ "cleanup.policy": "compact" }, { "retention.ms": "7d" }, indexed])(
  "a table refuses a plain topic until it gets %o",
  (set) =>
    run(async ({ prod }) => {
      await prod.admin.createTopic(topic, { partitions: 1 });
      const table = clientOf(prod).table(topic);
      const refusal = { code: "INVALID_CONFIG", message: expect.stringContaining("=compact") };
      await expect(table.set("ada", 1)).rejects.toMatchObject(refusal);
      await expect(table.ready()).rejects.toMatchObject(refusal);
      await prod.admin.alterConfig({ topic }, { set });
      await table.ready();
      await table.set("ada", 2);
      expect(table.get("ada")).toBe(2);
    }),
);
