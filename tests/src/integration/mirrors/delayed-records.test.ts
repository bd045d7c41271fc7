// Waiting delayed records follow a mirror, and exactly one of the two clusters delivers each.

import { ClusterClient } from "@millrace/client-core";
import { Transactions } from "@millrace/client-producer/transactions";
import { expect, it } from "vitest";
import { cutLink, Site } from "../../harnesses/sim/site.js";
import { clientOf } from "../backups/shop.js";
import { valuesOf, World } from "../backups/world.js";
import { withSites } from "./sites.js";

const later = async (site, value, delayMs) =>
  (await clientOf(site).producer().send({ topic: "orders", value, delayMs })).id;
const valuesIn = async (site) => valuesOf(await site.read("orders"));
const waitingIn = async (site) => (await site.admin.scheduled.list()).counts.get("orders") ?? 0;

it.each([1, 3])("move with a planned switch-over and back, on %i brokers", (nodes) =>
  withSites(
    async ({ eu, simulation, us }) => {
      await later(eu, "before the mirror", 40_000);
      await us.admin.mirrors.create("orders", { from: eu.address });
      await later(eu, "at the source", 7_000);
      await eu.admin.scheduled.cancel(await later(eu, "cancelled", 40_000));
      await simulation.sleep(14_000);
      const id = await later(eu, "cancelled after the switch-over", 40_000);
      await later(eu, "after the return", 120_000);
      expect((await us.admin.mirrors.promote("orders")).mirror.delayedRecords).toBe(0);
      expect([await waitingIn(eu), await waitingIn(us)]).toEqual([0, 3]);
      expect(await us.admin.scheduled.cancel(id)).toBe(true);
      await eu.admin.mirrors.reverse("orders", { from: us.address });
      await simulation.sleep(40_000);
      await eu.admin.mirrors.promote("orders");
      await simulation.sleep(100_000);
      expect(await valuesIn(eu)).toEqual([
        "at the source",
        "before the mirror",
        "after the return",
      ]);
      expect([await waitingIn(eu), await waitingIn(us)]).toEqual([0, 0]);
    },
    { eu: { nodes }, us: { nodes } },
  ),
);

it("are named as missing by an immediate promotion before their first copy", () =>
  withSites(async ({ eu, simulation, us }) => {
    await later(eu, "far", 600_000);
    // The throttle keeps the first cut from arriving.
    await eu.write(
      "orders",
      Array.from({ length: 20 }, () => "x".repeat(100_000)),
    );
    await us.admin.mirrors.create("orders", { from: eu.address, bytesPerSecond: 100_000 });
    await simulation.sleep(3_000);
    cutLink(simulation, eu, us);
    const { mirror } = await us.admin.mirrors.promote("orders", { now: true });
    expect(await waitingIn(us)).toBe(0);
    expect(mirror.notes).toEqual([expect.stringContaining("delayed records")]);
  }));

it("are never reported as cancelled by the source while the mirror takes them over", () =>
  withSites(async ({ eu, simulation, us }) => {
    const ids = await Promise.all(Array.from({ length: 200 }, () => later(eu, "far", 600_000)));
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.until(() => waitingIn(us));
    const promoted = us.admin.mirrors.promote("orders");
    const outcomes = [];
    for (const id of ids) {
      outcomes.push(await eu.admin.scheduled.cancel(id).catch(({ code }) => code));
      await simulation.sleep(5);
    }
    await promoted;
    expect(outcomes).toContain("POLICY_VIOLATION");
    expect(await waitingIn(us)).toBe(outcomes.filter((it) => it !== true).length);
  }));

it("move with a promotion while a transaction with a delayed record is open", () =>
  withSites(async ({ eu, simulation, us }) => {
    await later(eu, "committed", 30_000);
    const client = new ClusterClient({ runtime: eu.client.runtime, bootstrap: eu.address });
    const request = client.request.bind(client);
    client.request = (target, api, ...rest) =>
      api === "endTxn" ? new Promise(() => {}) : request(target, api, ...rest);
    void new Transactions(client).run(
      (tx) => void tx.send({ topic: "orders", value: "open", delayMs: 1_000 }),
    );
    await simulation.sleep(1_000);
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.mirror(({ cutTimeMs }) => cutTimeMs !== undefined);
    await us.admin.mirrors.promote("orders", { now: true });
    await eu.admin.mirrors.reverse("orders", { from: us.address });
    await simulation.sleep(40_000);
    expect(await valuesIn(us)).toEqual(["committed"]);
  }));

it("are not repeated by promote --now if they were delivered after the last cut", () =>
  withSites(async ({ eu, simulation, us }) => {
    await later(eu, "twin", 8_000);
    await later(eu, "twin", 60_000);
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.until(async () => (await valuesIn(us)).length > 0);
    expect(await waitingIn(us)).toBe(2);
    const heal = cutLink(simulation, eu, us);
    await later(eu, "never copied", 100_000);
    await us.admin.mirrors.promote("orders", { now: true });
    heal();
    await eu.admin.mirrors.reverse("orders", { from: us.address });
    await simulation.sleep(70_000);
    expect(await valuesIn(us)).toEqual(["twin", "twin"]);
    await eu.admin.mirrors.promote("orders");
    await simulation.sleep(60_000);
    expect(await valuesIn(eu)).toEqual(["twin", "twin", "never copied"]);
  }));

it("wait silently on a mirror, and stay at the source if it is deleted", () =>
  withSites(async ({ eu, simulation, us }) => {
    const id = await later(eu, "reminder", 10_000);
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.until(() => waitingIn(us));
    await us.admin.mirrors.pause("orders");
    await simulation.sleep(60_000);
    expect(us.host.hosts[0].node.health().stalls).toEqual([]);
    await expect(us.admin.scheduled.cancel(id)).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
    await us.admin.mirrors.delete("orders");
    await simulation.sleep(2_000);
    expect([await valuesIn(eu), await valuesIn(us)]).toEqual([["reminder"], []]);
  }));

it("have ids that cancel no record of another cluster", () =>
  withSites(async ({ eu, us }) => {
    await us.admin.createTopic("orders");
    const [foreign, own] = [await later(eu, "one", 60_000), await later(us, "other", 60_000)];
    const place = own.replace(/-[^-]+$/, "");
    expect(foreign).toMatch(new RegExp(`^${place}-`));
    expect(await us.admin.scheduled.cancel(foreign)).toBe(false);
    expect(await us.admin.scheduled.cancel(place)).toBe(false);
    expect((await us.admin.scheduled.list()).records).toMatchObject([{ id: own }]);
    expect(await us.admin.scheduled.cancel(own)).toBe(true);
  }));

it("follow every switch-over, although their ids were finished in that cluster before", () =>
  withSites(async ({ eu, simulation, us }) => {
    await later(eu, "traveller", 300_000);
    await us.admin.mirrors.create("*", { from: eu.address });
    for (const [index, [old, next]] of [
      [eu, us],
      [us, eu],
      [eu, us],
    ].entries()) {
      await simulation.sleep(10_000);
      // The schedule is read from its start for a new topic.
      await old.admin.createTopic(`new-${index}`);
      await simulation.sleep(15_000);
      await next.admin.mirrors.promote("*");
      expect(await waitingIn(next)).toBe(1);
      await old.admin.mirrors.reverse("*", { from: next.address });
    }
    await simulation.sleep(300_000);
    expect([await valuesIn(us), await valuesIn(eu)]).toEqual([["traveller"], ["traveller"]]);
  }));

it.each([true, false])("follow from a restored topic (copied before: %s)", (wasCopied) =>
  World.run(async ({ prod, simulation }) => {
    const us = await Site.start(simulation, "us");
    const follow = () => us.admin.mirrors.create("orders", { from: prod.address });
    await prod.admin.createTopic("orders", { partitions: 1 });
    await later(prod, "restored", 120_000);
    await prod.admin.backups.create();
    if (wasCopied) {
      await follow();
      await us.until(() => waitingIn(us));
      await us.admin.deleteTopic("orders");
    }
    await prod.admin.deleteTopic("orders");
    await prod.admin.restoreTopic("orders");
    await (wasCopied || follow());
    await simulation.sleep(15_000);
    await us.admin.mirrors.promote("orders");
    await simulation.sleep(120_000);
    expect(await valuesIn(us)).toEqual(["restored"]);
  }),
);

it.each([1, 3])(
  "obey the promoted cluster's later decisions after a failback, on %i brokers",
  (nodes) =>
    withSites(
      async ({ eu, simulation, us }) => {
        const named = (recordId) => ({ topic: "orders", recordId });
        const send = (site, recordId, value, delayMs = 100_000) =>
          clientOf(site)
            .producer()
            .send({ ...named(recordId), value, delayMs });
        await us.admin.mirrors.create("orders", { from: eu.address });
        await us.caughtUp();
        const heal = cutLink(simulation, eu, us);
        for (const id of ["cancelled", "in a transaction", "sent again", "revived", "untouched"]) {
          await send(eu, id, `old ${id}`);
        }
        await us.admin.mirrors.promote("orders", { now: true });
        for (const id of ["cancelled", "in a transaction", "sent again", "revived"]) {
          await send(us, id, `new ${id}`);
        }
        expect(await us.admin.scheduled.cancel(named("cancelled"))).toBe(true);
        expect(await us.admin.scheduled.cancel(named("revived"))).toBe(true);
        await send(us, "revived", "newest revived");
        await clientOf(us).transaction((tx) => void tx.cancel(named("in a transaction")));
        expect(await waitingIn(us)).toBe(2);
        heal();
        await eu.admin.mirrors.reverse("orders", { from: us.address });
        await eu.admin.mirrors.promote("orders");
        await send(eu, "cancelled", "after the failback", 1_000);
        await simulation.sleep(110_000);
        expect((await valuesIn(eu)).sort()).toEqual([
          "after the failback",
          "new sent again",
          "newest revived",
          "old untouched",
        ]);
      },
      { eu: { nodes }, us: { nodes } },
    ),
);

it("keep a replacement that missed the mirror, although the mirror has its predecessor", () =>
  withSites(async ({ eu, simulation, us }) => {
    const record = { topic: "orders", recordId: "draft", delayMs: 100_000, replace: true };
    await clientOf(eu)
      .producer()
      .send({ ...record, value: "first" });
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.until(() => waitingIn(us));
    await simulation.sleep(1_000);
    const heal = cutLink(simulation, eu, us);
    await clientOf(eu)
      .producer()
      .send({ ...record, value: "last" });
    await us.admin.mirrors.promote("orders", { now: true });
    heal();
    await eu.admin.mirrors.reverse("orders", { from: us.address });
    await eu.admin.mirrors.promote("orders");
    await simulation.sleep(110_000);
    expect(await valuesIn(eu)).toEqual(["last"]);
  }));

it("are named by the reversal if they missed the mirror, and yield to a delivered replacement", () =>
  withSites(async ({ eu, simulation, us }) => {
    const send = (site, recordId, value, delayMs = 100_000) =>
      clientOf(site).producer().send({ topic: "orders", recordId, value, delayMs, replace: true });
    await send(eu, "copied", "copied");
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.until(() => waitingIn(us));
    await simulation.sleep(1_000);
    const heal = cutLink(simulation, eu, us);
    await send(eu, "draft", "stale");
    await send(eu, "other", "stranded");
    await us.admin.mirrors.promote("orders", { now: true });
    await send(us, "draft", "newest", 100);
    await simulation.sleep(2_000);
    heal();
    const warnings = [];
    const onWarning = (message) => warnings.push(message);
    await eu.admin.mirrors.reverse("orders", { from: us.address, onWarning });
    // The note on the draft may have arrived already.
    expect(warnings).toEqual([
      expect.stringMatching(/^[12] of the delayed records for topic orders/),
    ]);
    await eu.admin.mirrors.promote("orders");
    await simulation.sleep(110_000);
    expect((await valuesIn(eu)).sort()).toEqual(["copied", "newest", "stranded"]);
  }));

it("leave no warning at the old source if they become due during the promotion", () =>
  withSites(async ({ eu, simulation, us }) => {
    await us.admin.mirrors.create("orders", { from: eu.address });
    const records = Array.from({ length: 400 }, (_, index) => ({
      topic: "orders",
      value: "due",
      delayMs: index * 25,
    }));
    await clientOf(eu).producer().send(records);
    await us.admin.mirrors.promote("orders");
    await simulation.sleep(60_000);
    expect(await valuesIn(us)).toHaveLength(400);
    expect(eu.host.hosts.flatMap(({ node }) => node.health().stalls)).toEqual([]);
  }));
