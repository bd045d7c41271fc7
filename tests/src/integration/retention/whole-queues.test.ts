// A mirror or a restore of a queue's topic concerns all its topics.

import { silentLogger } from "@millrace/runtime";
import { defineQueue, json, Millrace } from "millrace";
import { expect, it } from "vitest";
import { cutLink, Site } from "../../harnesses/sim/site.js";
import { type Scene, scenario, shell } from "./scenario.js";

const orders = defineQueue("orders", { steps: true, result: json() });
const parcels = defineQueue("parcels", { result: json() });
const ROLES = {
  orders: "jobs",
  "orders-dead": "letters",
  "orders-results": "results",
  "orders-steps": "steps",
  "orders-wakes": "wakes",
};

/** Resolves to the number of charges that a worker makes in ten seconds. */
async function work({ sleep }: Scene, client: Millrace, hasChildren = false): Promise<number> {
  let charges = 0;
  const worker = client.queue(orders).worker();
  void worker.run(async (job) => {
    await job.step("charge", () => ++charges);
    return await (hasChildren
      ? job.children("pack", client.queue(parcels), [1])
      : job.waitFor("packed"));
  });
  await sleep(10_000);
  await worker.close();
  return charges;
}

async function withCharge(scene: Scene, hasChildren = false): Promise<void> {
  await scene.client.queue(orders).add({}, { id: "order-1" });
  expect(await work(scene, scene.client, hasChildren)).toBe(1);
}

async function expectWhole(scene: Scene, client: Millrace): Promise<void> {
  const topics = await client.admin().describeTopics(Object.keys(ROLES));
  expect(topics.map((it) => it.ok && it.role?.role)).toEqual(Object.values(ROLES));
  expect(await client.queue(orders).notify("order-1", "packed", "yes")).toBe(true);
  expect([await work(scene, client), await client.queue(orders).result("order-1")]).toEqual([
    0,
    "yes",
  ]);
}

async function otherSite({ world: { simulation } }: Scene) {
  const site = await Site.start(simulation, "standby", {});
  const runtime = { ...simulation.node("standby-app").runtime(), logger: silentLogger };
  const cli = (command: string) => shell.run(command, { runtime, bootstrap: site.address });
  const names = async () => (await site.admin.listTopics()).map(({ name }) => name);
  return { site, cli, names, connect: () => new Millrace({ bootstrap: site.host.urls, runtime }) };
}

it("a switch-over repeats no step, and its reversal takes all topics", () =>
  scenario(async (scene) => {
    await withCharge(scene);
    const { cli, connect, site } = await otherSite(scene);
    await cli(`mirrors create orders --from ${scene.prod.address}`);
    await scene.sleep(15_000);
    expect(await cli("mirrors promote orders")).toMatchObject({ isSuccess: true });
    await using client = connect();
    await expectWhole(scene, client);
    expect(await scene.cli(`mirrors reverse orders --from ${site.address} --yes`)).toMatchObject({
      isSuccess: true,
    });
    await scene.sleep(20_000);
    expect(await scene.prod.records("orders-results")).toHaveLength(1);
  }));

it("a stored mirror takes a later topic along, and one with --last none", () =>
  scenario(async (scene) => {
    await scene.client.queue(orders).add({});
    await scene.client.queue(parcels).ready();
    const { cli, names } = await otherSite(scene);
    await cli(`mirrors create orders --from ${scene.prod.address}`);
    await cli(`mirrors create parcels --from ${scene.prod.address} --last 5`);
    await work(scene, scene.client);
    await scene.sleep(15_000);
    expect(await names()).toEqual([...Object.keys(ROLES), "parcels"]);
  }));

it.each([" --yes", " --now"])("a planned promotion names what is missing, unlike%s", (option) =>
  scenario(async (scene) => {
    await withCharge(scene, true);
    const { cli, site } = await otherSite(scene);
    await site.admin.createTopic("orders-results");
    await cli(`mirrors create orders-dead --from ${scene.prod.address}`);
    await cli(`mirrors create orders --from ${scene.prod.address}`);
    await scene.sleep(15_000);
    expect((await cli("mirrors promote orders")).text).toContain("Add --yes");
    const { body } = await site.client.request("any", "checkPromotion", { name: "orders" });
    expect(body.missing.join("\n")).toMatch(
      /orders-results, .* no copy.*\n.*promote orders-dead\n.*children in the queue parcels, which is not copied. Give it a mirror/,
    );
    expect(await cli(`mirrors promote orders${option}`)).toMatchObject({ isSuccess: true });
  }),
);

it("a restore brings a deleted queue back whole, and --as only its jobs", () =>
  scenario(async (scene) => {
    const { admin, cli, client } = scene;
    await withCharge(scene);
    await admin.backups.create();
    await cli("queues delete orders --yes");
    await admin.restoreTopic("orders", { as: "copy" });
    expect(await admin.listTopics()).toMatchObject([{ name: "copy" }]);
    // Enforced ACLs turn the audit log on.
    await admin.users.create("root", "a password of the test");
    await cli("acls add root everything");
    await cli("acls add ANONYMOUS everything");
    await admin.acls.enforce();
    expect((await admin.restoreTopic("orders")).otherTopics).toHaveLength(4);
    await expectWhole(scene, scene.connect());
    expect((await scene.prod.read("__audit")).join()).toMatch(
      /topic:orders from a backup of topic:orders.*topic:orders-steps from a backup/,
    );
    await client.close();
    await cli("queues delete orders --yes");
    expect(await admin.listTopics()).toMatchObject([{ name: "copy" }]);
  }));

it("a planned promotion names a topic without a role, and a source that it cannot ask", () =>
  scenario(async (scene) => {
    await scene.client.queue(parcels).add(1);
    await scene.admin.createTopic("parcels-steps");
    const { cli, site } = await otherSite(scene);
    await cli(`mirrors create parcels --from ${scene.prod.address}`);
    await scene.sleep(15_000);
    const request = [{ name: "parcels" }, { timeoutMs: 45_000 }] as const;
    const missing = async () =>
      (await site.client.request("any", "checkPromotion", ...request)).body.missing;
    expect
      .soft(await missing())
      .toEqual([expect.stringMatching(/parcels-steps, which is not copied/)]);
    cutLink(scene.world.simulation, site, scene.prod);
    expect(await missing()).toEqual([expect.stringContaining("The source could not be asked")]);
  }));

it("a lagging copy of steps keeps what its source has trimmed, until it has the later records", () =>
  scenario(async (scene) => {
    await withCharge(scene);
    await scene.prod.write("orders-steps", Array(30).fill(`run=${"x".repeat(100_000)}`));
    const { site } = await otherSite(scene);
    const from = scene.prod.address;
    await site.admin.mirrors.create("orders", { from, bytesPerSecond: 100_000 });
    const copy = async () => (await site.admin.describeTopic("orders-steps")).partitions[0];
    await scene.sleep(8_000);
    await scene.admin.deleteRecords("orders-steps", [{ partition: 0, beforeOffset: 1 }]);
    await scene.sleep(8_000);
    expect((await copy())?.logEndOffset).toBeLessThan(30);
    expect((await copy())?.logStartOffset).toBe(0);
    await site.until(async () => (await copy())?.logStartOffset === 1);
  }));

it.each([false, true])(
  "a removal wakes its job's run by key (topic has letters: %s)",
  (hasLetters) =>
    scenario(async (scene) => {
      const { cli, client, prod } = scene;
      const queue = client.queue(orders);
      await queue.add({}, { id: "order-1", key: "acme" });
      await queue.add({}, { id: "order-2", key: "acme" });
      await work(scene, client);
      if (hasLetters) {
        await cli("topics role orders --set letters --owner checks");
      }
      await queue.notify("order-1", "packed", "yes");
      await queue.remove("order-2");
      const keys = (await prod.records("orders-wakes")).map(({ key }) => key);
      expect(keys).toEqual([expect.any(String), keys[0]]);
    }),
);
