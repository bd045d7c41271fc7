// The copies of docs/operate/erasing-records.md that Millrace keeps: a planted text must leave all
// files in time.

import { loadMirrors } from "@millrace/broker";
import { Millrace, originalOf } from "millrace";
import { expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { World } from "./world.js";

// Virtual time does not wait for an import.
await loadMirrors();

const SECRET = "the-address-of-customer-17";
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const RETENTION_MS = 60_000;
const INTERVAL_MS = 10_000;
/** The stated time, from the removal on the disks. */
const BACKUPS_MS = 2 * RETENTION_MS + 3 * INTERVAL_MS;
const broker = {
  "remote.storage.backup.interval.ms": String(INTERVAL_MS),
  "remote.storage.backup.retention.ms": String(RETENTION_MS),
  "log.retention.check.interval.ms": "5000",
};
const compacted = { "cleanup.policy": "compact", "max.compaction.lag.ms": 10_000 };
const customers = Array.from({ length: 30 }, (_, n) => `c${n}=${n === 17 ? SECRET : "profile"}`);

const holds = (bytes: Uint8Array): boolean => Buffer.from(bytes).includes(SECRET);
const onDisks = ({ machines }: Site): string[] =>
  machines.flatMap(({ disk }) => disk.paths().filter((path) => holds(disk.peek(path))));
const inStore = ({ store }: World): string[] =>
  [...store.objects].filter(([, bytes]) => holds(bytes)).map(([key]) => key);

const clientOf = ({ prod, simulation }: World): Millrace =>
  new Millrace({ runtime: simulation.node("app").runtime(), bootstrap: prod.host.urls });

async function backUp(world: World): Promise<void> {
  await world.prod.admin.backups.create();
  expect(inStore(world)).not.toEqual([]);
}

async function expectGoneFromStore(world: World): Promise<void> {
  await world.simulation.sleep(BACKUPS_MS);
  expect(inStore(world)).toEqual([]);
  expect(await world.damage()).toEqual([]);
}

it("a deleted key leaves the disks, a mirror and the backups, which then stay as they are", () =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      const standby = await Site.start(simulation, "standby");
      await prod.admin.createTopic("profiles", { config: compacted });
      await prod.write("profiles", customers);
      await standby.admin.mirrors.create("profiles", { from: prod.address });
      await standby.caughtUp();
      await backUp(world);
      expect(onDisks(standby)).not.toEqual([]);
      await clientOf(world).producer().send({ topic: "profiles", key: "c17", value: null });
      await prod.until(() => onDisks(prod).length + onDisks(standby).length === 0);
      await expectGoneFromStore(world);
      const objects = await world.keysOf("profiles", "log");
      await simulation.sleep(2 * RETENTION_MS);
      expect(await world.keysOf("profiles", "log")).toEqual(objects);
      await prod.admin.restoreTopic("profiles", { as: "restored" });
      expect(await prod.records("restored")).toHaveLength(customers.length);
    },
    { broker },
  ));

it.each([
  ["the backups", {}],
  ["a tier", { "remote.storage.enable": true, "local.retention.ms": 1, "segment.bytes": 2_000 }],
])("a trimmed record leaves %s, and the records behind it stay", (_, config) =>
  World.run(
    async (world) => {
      const { prod } = world;
      await prod.admin.createTopic("events", { config });
      await prod.write("events", customers.slice(16));
      await backUp(world);
      await prod.write("events", customers.slice(0, 16));
      await prod.admin.backups.create();
      await prod.admin.deleteRecords("events", [{ partition: 0, beforeOffset: 2 }]);
      const left = await prod.read("events");
      await expectGoneFromStore(world);
      expect(await prod.read("events")).toEqual(left);
      for (const key of await world.keysOf("events", "manifest")) {
        world.store.objects.delete(key);
      }
      await prod.admin.backups.create();
      await prod.admin.restoreTopic("events", { as: "restored" });
      expect(await prod.read("restored")).toEqual(left);
    },
    { broker },
  ),
);

it("a deleted topic leaves the backups", () =>
  World.run(
    async (world) => {
      await world.prod.admin.createTopic("profiles");
      await world.prod.write("profiles", customers);
      await backUp(world);
      await world.prod.admin.deleteTopic("profiles");
      await expectGoneFromStore(world);
    },
    { broker },
  ));

it("a replay for one group outlasts an older tombstone, and leaves by another", () =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic("profiles", { config: compacted });
      await prod.admin.createTopic("dead", { config: { "retention.ms": 300_000 } });
      await prod.write("profiles", [`c17=${SECRET}`]);
      const client = clientOf(world);
      const failing = client.consumer({ group: "mail", topics: "profiles", from: "earliest" });
      const run = failing.run(() => Promise.reject(new Error("refused")), {
        retry: { attempts: 1 },
        deadLetter: "dead",
      });
      await prod.until(async () => (await prod.records("dead")).length > 0);
      await failing.close();
      await run;
      const erase = async (): Promise<string> => {
        await client.producer().send({ topic: "profiles", key: "c17", value: null });
        await simulation.sleep(120_000);
        return onDisks(prod).join();
      };
      const [letter] = (await client.deadLetters("dead")).open;
      // The dead letter is a topic of its own.
      expect(await erase()).toMatch(/^(?!.*profiles-0).*dead-0/);
      await client.producer().send(originalOf(letter, "profiles", { group: "mail" }));
      await simulation.sleep(120_000);
      expect(onDisks(prod).join()).toContain("profiles-0");
      expect(await erase()).not.toContain("profiles-0");
      await prod.until(() => !onDisks(prod).join().includes("dead-0"));
    },
    { broker },
  ));

it("a mirror keeps its copy of a deleted topic, until that is deleted too", () =>
  World.run(async ({ prod, simulation }) => {
    const standby = await Site.start(simulation, "standby");
    await prod.admin.createTopic("profiles");
    await prod.write("profiles", [SECRET]);
    await standby.admin.mirrors.create("profiles", { from: prod.address });
    await standby.caughtUp();
    await prod.admin.deleteTopic("profiles");
    await simulation.sleep(120_000);
    expect(onDisks(prod).join()).not.toContain("profiles-0");
    expect(onDisks(standby).join()).toContain("profiles-0");
    await standby.admin.mirrors.delete("profiles");
    await standby.admin.deleteTopic("profiles");
    await standby.until(() => !onDisks(standby).join().includes("profiles-0"));
  }));

it("a delivered record leaves the delay log within a day", () =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic("mails");
      await clientOf(world).producer().send({ topic: "mails", value: SECRET, delayMs: 30_000 });
      await backUp(world);
      await simulation.sleep(40_000);
      await prod.admin.deleteTopic("mails");
      expect(onDisks(prod).join()).toContain("__millrace_scheduled");
      prod.machines[0].clock.skip(DAY_MS);
      await prod.until(() => onDisks(prod).length === 0);
      await expectGoneFromStore(world);
    },
    { broker },
  ));

it("a record leaves the commit journal within an hour", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic("events", { partitions: 12 });
    const records = Array.from({ length: 12 }, (_, partition) => ({
      topic: "events",
      partition,
      value: SECRET,
    }));
    const client = clientOf(world);
    await client.producer().send(records);
    await client.close();
    await prod.admin.deleteTopic("events");
    await simulation.sleep(120_000);
    expect(onDisks(prod).join()).toContain("journal");
    await simulation.sleep(HOUR_MS - 120_000);
    expect(onDisks(prod)).toEqual([]);
  }));
