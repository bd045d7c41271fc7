import { loadMirrors } from "@millrace/broker";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { numbered, World } from "../backups/world.js";

await loadMirrors();

const broker = { "log.retention.check.interval.ms": "1000" };
const set = ({ admin }: Site, values) => admin.alterConfig("cluster", { set: values });
const entryOf = async ({ admin }: Site, resource, key: string) =>
  (await admin.describeConfig(resource, { keys: [key] })).entries[0];

describe("a changed topic default", () => {
  it("reaches open logs, but no own value, internal topic, mirror or restored topic", () =>
    World.run(
      async ({ prod, simulation }) => {
        const { admin } = prod;
        const source = await Site.start(simulation, "source");
        await source.admin.createTopic("copy");
        await source.write("copy", numbered(3));
        await admin.mirrors.create("copy", { from: source.address });
        await admin.createTopic("plain");
        await admin.createTopic("own", { config: { "retention.ms": "1d" } });
        await prod.write("plain", numbered(3));
        await prod.write("own", numbered(3));
        await admin.alterGroupOffsets("g", [{ topic: "own", partition: 0, offset: 1 }]);
        await admin.backups.create();

        await set(prod, { "log.retention.ms": "1s" });
        await admin.restoreTopic("plain", { as: "restored" });
        await simulation.sleep(10_000);
        const counts = ["plain", "own", "copy", "restored"].map(
          async (topic) => (await prod.read(topic)).length,
        );
        expect(await Promise.all(counts)).toEqual([0, 3, 3, 3]);
        expect(await entryOf(prod, { topic: "plain" }, "retention.ms")).toMatchObject({
          value: "1000",
          source: "cluster",
        });
        const internal = await entryOf(prod, { topic: "__consumer_offsets" }, "retention.ms");
        expect(internal?.source).not.toBe("cluster");
      },
      { nodes: 3, broker },
    ));

  it("raises the size limit of open connections, until it is unset", () =>
    World.run(async ({ prod }) => {
      await prod.admin.createTopic("t");
      const write = () => prod.write("t", ["x".repeat(2_000_000)]);
      await prod.write("t", ["small"]);
      await set(prod, { "message.max.bytes": "4MiB" });
      await write();
      await prod.admin.alterConfig("cluster", { delete: ["message.max.bytes"] });
      await expect(write()).rejects.toMatchObject({ code: expect.stringMatching(/_TOO_LARGE$/) });
    }));

  it("gives leaders a new min.insync.replicas, and leaves single replicas writable", () =>
    World.run(
      async ({ prod, simulation }) => {
        await set(prod, { "min.insync.replicas": 3 });
        await prod.admin.createTopic("one", { replicationFactor: 1 });
        await prod.admin.createTopic("three");
        await prod.write("one", ["a"]);
        prod.host.hosts[2]?.crash({}, 3_600_000);
        await simulation.sleep(10_000);
        const written = prod.write("three", ["a"]).then(() => "written");
        expect(await Promise.race([written, simulation.sleep(5_000)])).toBeUndefined();
        await set(prod, { "min.insync.replicas": 2 });
        expect(await written).toBe("written");
      },
      { nodes: 3 },
    ));

  it("survives a restore, unless it needs the old brokers", () =>
    World.run(
      async (world) => {
        const { prod } = world;
        await set(prod, {
          "log.retention.ms": -1,
          "min.insync.replicas": 2,
          "default.replication.factor": 3,
        });
        await prod.admin.alterConfig({ broker: 1 }, { set: { "log.level": "error" } });
        await prod.admin.backups.create();
        const { site } = await world.restore();
        const { entries } = await site.admin.describeConfig({ broker: 1 });
        expect(entries.filter(({ source }) => source !== "default")).toMatchObject([
          { key: "log.retention.ms", value: "-1", source: "cluster" },
        ]);
      },
      { nodes: 3 },
    ));
});
