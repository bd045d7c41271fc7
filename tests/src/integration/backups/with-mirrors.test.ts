import { loadMirrors } from "@millrace/broker";
import { describe, expect, it } from "vitest";
import { withMethod } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";
import { numbered, World } from "./world.js";

// Virtual time does not wait for an import.
await loadMirrors();

describe("a restore beside mirrors", () => {
  it("names only the mirrors of what it restores, and makes their topics writable", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      const source = await Site.start(simulation, "source");
      await source.admin.createTopic("orders");
      await source.write("orders", numbered(3));
      await prod.admin.createTopic("own");
      await prod.admin.mirrors.create("orders", { from: source.address });
      await prod.caughtUp();
      await prod.admin.backups.create();

      expect((await world.restore({ topic: "own" })).report.droppedMirrors).toEqual([]);
      expect((await world.restore()).report.droppedMirrors).toEqual(["orders"]);
      const { report, site } = await world.restore({ topic: "orders" });
      expect(report.droppedMirrors).toEqual(["orders"]);
      expect(await site.read("orders")).toEqual(await source.read("orders"));
      await site.write("orders", ["new"]);
      expect(await site.endOffsets("orders")).toEqual([4]);
    }));

  it("gets new chunks once for a former copy that an earlier release has uploaded", () =>
    World.run(async ({ prod: source, simulation, store }) => {
      let isEarlier = true;
      const changeBroker = (parts) => {
        const submit = (name, request) =>
          parts.controller.submit(
            name,
            name === "commitCopy" && isEarlier
              ? { ...request, copy: { ...request.copy, isOwn: undefined } }
              : request,
          );
        return { ...parts, controller: withMethod(parts.controller, "submit", submit) };
      };
      await source.admin.createTopic("orders");
      await source.write("orders", numbered(3));
      const broker = { "remote.storage.url": "s3://bucket/prod" };
      const options = { broker, objectStore: store, planted: { changeBroker } };
      const site = await Site.start(simulation, "target", options);
      await site.admin.mirrors.create("orders", { from: source.address, once: true });
      await site.until(async () => (await site.admin.mirrors.list()).length === 0);
      const uploadedChunks = async () => {
        store.requests.length = 0;
        await site.admin.backups.create();
        return store.requests.filter((it) => /^put .*\.log$/.test(it)).length;
      };
      await uploadedChunks();
      isEarlier = false;
      expect([await uploadedChunks(), await uploadedChunks()]).toEqual([1, 0]);
    }));

  it("brings a deleted topic back into the running cluster", () =>
    World.run(async (world) => {
      const { prod } = world;
      await prod.admin.createTopic("orders");
      await prod.write("orders", numbered(3));
      await prod.admin.backups.create();
      const before = await prod.read("orders");
      await prod.admin.deleteTopic("orders");

      const { site } = await world.restore({ topic: "orders" });
      await prod.admin.mirrors.create("orders", { from: site.address, once: true });
      await prod.until(async () => (await prod.admin.mirrors.list()).length === 0);
      expect(await prod.read("orders")).toEqual(before);
      await prod.write("orders", ["new"]);
      expect(await prod.endOffsets("orders")).toEqual([4]);
    }));
});
