import type { BrokerOptions } from "@millrace/broker";
import { loadMirrors } from "@millrace/broker";
import { describe, expect, it } from "vitest";
import { withMethod } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";
import { numbered, valuesOf, World } from "../backups/world.js";
import { withSites } from "./sites.js";

await loadMirrors();

const idOf = async (site: Site) => (await site.admin.describeTopic("orders")).topicId;
const copy = (to: Site, from: string) => to.admin.mirrors.create("orders", { from, once: true });

/** A cluster that has started from a snapshot knows only its recent deletions. */
const forgetful = {
  changeBroker: (parts: BrokerOptions) => {
    const history = { isComplete: false, sinceStart: new Set() };
    const controller = withMethod(parts.controller, "removalHistory", history as never);
    return { ...parts, controller: withMethod(controller, "replayedRemovals", new Set() as never) };
  },
};

describe.each([
  ["with its whole history", {}],
  ["that has forgotten its deletions", { planted: forgetful }],
])("a cluster %s", (_, options) => {
  it("keeps the id of a first mirror, and never takes an id twice", () =>
    withSites(
      async ({ eu, us, simulation }) => {
        const original = await idOf(eu);
        await copy(us, eu.address);
        expect(await idOf(us)).toBe(original);
        const asia = await Site.start(simulation, "asia");
        await copy(asia, us.address);
        expect(await idOf(asia)).toBe(original);

        for (const from of [asia.address, us.address, "kafka://asia-1:9092"]) {
          await eu.admin.deleteTopic("orders");
          await copy(eu, from);
          expect(await idOf(eu)).not.toBe(original);
        }
        await us.admin.deleteTopic("orders");
        await copy(us, asia.address);
        expect(await idOf(us)).not.toBe(original);
      },
      { eu: options, us: options },
    ));

  it("gives a new id to its own topic that returns from a backup", () =>
    World.run(async (world) => {
      const { prod: home, simulation } = world;
      await home.admin.createTopic("orders");
      const original = await idOf(home);
      await home.admin.backups.create();
      const { site } = await world.restore();
      const between = await Site.start(simulation, "between");
      await copy(between, site.address);
      for (const { address } of [site, between]) {
        await home.admin.deleteTopic("orders");
        await copy(home, address);
        expect(await idOf(home)).not.toBe(original);
      }
    }, options));
});

it("does not take a deleted topic's replica for the copy that an earlier release gave its id", () => {
  let reusedId: string | undefined;
  const changeBroker = (parts: BrokerOptions) => {
    const submit = (command, request) =>
      parts.controller.submit(
        command,
        request?.newTopic
          ? { ...request, newTopic: { ...request.newTopic, topicId: reusedId } }
          : request,
      );
    return { ...parts, controller: withMethod(parts.controller, "submit", submit) };
  };
  return withSites(
    async ({ eu, us, simulation }) => {
      await us.admin.createTopic("orders", { partitions: 1, replicationFactor: 3 });
      await us.write("orders", ["gone", "gone", "gone"]);
      await eu.write("orders", numbered(2));
      reusedId = await idOf(us);
      const { leaderId } = (await us.admin.describeTopic("orders")).partitions[0];
      const away = (leaderId + 1) % 3;
      await simulation.sleep(2_000);
      us.host.hosts[away].crash({}, 60_000);
      await simulation.sleep(10_000);
      await us.admin.deleteTopic("orders");
      await copy(us, eu.address);
      await us.write("orders", numbered(3, 2));
      expect(await idOf(us)).toBe(reusedId);
      await simulation.sleep(70_000);

      expect(valuesOf(await us.read("orders"))).toEqual(numbered(5));
      const [first, ...others] = us.host.logs("orders", 0, () => true);
      expect(others).toEqual([first, first]);
    },
    { us: { nodes: 3, planted: { changeBroker } } },
  );
});
