// A mirror deletes its copy of a group that has expired on the source, and no offsets that are still needed.

import { expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { numbered, withSites } from "./sites.js";

const group = "billing";

async function commit(site: Site, topic: string): Promise<void> {
  await site.write(topic, numbered(3));
  await site.admin.alterGroupOffsets(group, [{ topic, partition: 0, offset: 2 }]);
}

const offsetsIn = async ({ admin }: Site) =>
  (await admin.listGroupOffsets(group).catch(() => [])).map((it) => `${it.topic}@${it.offset}`);

/** Runs the body with a function that lets the group expire in "eu", as a full coordinator does. */
function withExpiry(body) {
  const controllers = [];
  const changeBroker = (parts) => {
    controllers.push(parts.controller);
    return parts;
  };
  return withSites(
    async (sites) => {
      await commit(sites.eu, "orders");
      await body(sites, async () => {
        await sites.eu.admin.deleteGroup(group);
        await controllers[0].submit("noteExpiredGroups", { groupIds: [group] });
        await sites.simulation.sleep(30_000);
      });
    },
    { eu: { planted: { changeBroker } } },
  );
}

it("deletes the offsets that two mirrors of the source have copied", () =>
  withExpiry(async ({ eu, simulation, us }, expire) => {
    await eu.admin.createTopic("refunds", { partitions: 1 });
    await commit(eu, "refunds");
    for (const topic of ["orders", "refunds"]) {
      await us.admin.mirrors.create(topic, { from: eu.address });
    }
    await simulation.sleep(30_000);
    expect(await offsetsIn(us)).toEqual(["orders@2", "refunds@2"]);
    await expire();
    expect(await offsetsIn(us)).toEqual([]);
  }));

it("keeps the offsets of another source's group with the same id", () =>
  withExpiry(async ({ eu, simulation, us }, expire) => {
    const asia = await Site.start(simulation, "asia");
    await asia.admin.createTopic("refunds", { partitions: 1 });
    await commit(asia, "refunds");
    await us.admin.mirrors.create("refunds", { from: asia.address });
    await us.admin.mirrors.create("orders", { from: eu.address });
    await simulation.sleep(30_000);
    await expire();
    expect(await offsetsIn(us)).toContain("refunds@2");
  }));

it("keeps the offsets that the group has committed here", () =>
  withExpiry(async ({ eu, simulation, us }, expire) => {
    await us.admin.mirrors.create("orders", { from: eu.address });
    await simulation.sleep(30_000);
    await us.admin.alterGroupOffsets(group, [{ topic: "orders", partition: 0, offset: 3 }]);
    await simulation.sleep(30_000);
    expect(await offsetsIn(us)).toEqual(["orders@3"]);
    await expire();
    expect(await offsetsIn(us)).toEqual(["orders@3"]);
  }));

it("keeps those offsets also if the group expires while the mirror is down", () =>
  withExpiry(async ({ eu, simulation, us }, expire) => {
    await us.admin.mirrors.create("orders", { from: eu.address });
    await simulation.sleep(30_000);
    await us.admin.alterGroupOffsets(group, [{ topic: "orders", partition: 0, offset: 3 }]);
    us.host.hosts[0]?.crash({}, 10_000);
    await expire();
    await simulation.sleep(60_000);
    expect(await offsetsIn(us)).toEqual(["orders@3"]);
  }));
