// `promote --now --consistent` equals a power cut of the source at its newest cut that has arrived.

import { loadBackups } from "@millrace/broker";
import { SimObjectStore } from "@millrace/simulation";
import { expect, it } from "vitest";
import { cutLink, Site } from "../../harnesses/sim/site.js";
import { openTransaction } from "../backups/open-transaction.js";
import { finishShop, startShop } from "../backups/shop.js";
import { valuesOf } from "../backups/world.js";
import { tiered, values } from "../tiering/fixtures.js";
import { numbered, withSites } from "./sites.js";

await loadBackups();

const consistent = { now: true, consistent: true };

const firstCut = (site) => site.mirror(({ cutTimeMs }) => cutTimeMs !== undefined);

it.each([1, 3])("keeps transactions, positions and delays exact, on %i brokers", (nodes) =>
  withSites(
    async ({ eu, simulation, us }) => {
      const stop = await startShop(simulation, eu);
      await us.admin.mirrors.create("*", { from: eu.address });
      await firstCut(us);
      await simulation.sleep(1500);
      const heal = cutLink(simulation, eu, us);
      await stop();
      const { mirror } = await us.admin.mirrors.promote("*", consistent);
      const { invoices, orders, reminders } = await finishShop(simulation, us);
      expect(orders.length).toBeGreaterThan(5);
      expect({ invoices, reminders }).toEqual({ invoices: orders, reminders: orders });

      const { lostRecords, lostTopic } = mirror.topics.find(({ name }) => name === "orders");
      const aside = valuesOf(await us.read(lostTopic));
      expect(aside).toHaveLength(lostRecords);
      expect([...orders, ...aside].sort()).toEqual(numbered(orders.length + aside.length).sort());

      heal();
      await eu.admin.mirrors.reverse("*", { from: us.address });
      await eu.caughtUp();
      for (const topic of ["orders", "invoices", "reminders"]) {
        expect(await eu.read(topic)).toEqual(await us.read(topic));
      }
      // Both clusters have set records aside on this day, and the way back needs both topics.
      await eu.admin.mirrors.promote("*");
      expect(valuesOf(await eu.read(lostTopic))).toEqual(aside);
      expect((await eu.read(`${lostTopic}-2`)).length).toBeGreaterThanOrEqual(lostRecords);
    },
    { eu: { nodes }, us: { nodes } },
  ),
);

it("has the values of the cut in spite of compaction and trims", () =>
  withSites(async ({ eu, simulation }) => {
    const broker = { "log.cleaner.backoff.ms": "100" };
    const ap = await Site.start(simulation, "ap", { broker });
    const small = { "segment.bytes": "200" };
    await eu.admin.createTopic("prices", { config: { ...small, "cleanup.policy": "compact" } });
    await eu.admin.createTopic("events", { config: small });
    await eu.write("prices", ["tea=old"]);
    await eu.write("orders", numbered(3));
    await eu.write("events", numbered(5));
    await ap.admin.mirrors.create("*", { from: eu.address });
    await firstCut(ap);

    await eu.write(
      "prices",
      numbered(12).map((value) => `tea=${value}`),
    );
    await eu.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 3 }]);
    await eu.write("events", numbered(5, 5));
    await simulation.sleep(1000);
    cutLink(simulation, eu, ap);
    await simulation.sleep(20_000);
    await ap.admin.mirrors.promote("*", consistent);
    expect(valuesOf(await ap.read("prices"))).toEqual(["old"]);
    expect(valuesOf(await ap.read("orders"))).toEqual(numbered(3));
    expect(valuesOf(await ap.read("events"))).toEqual(numbered(5));
    await ap.write(
      "prices",
      numbered(12).map((value) => `tea=${value}`),
    );
    await ap.until(async () => !valuesOf(await ap.read("prices")).includes("old"));
  }));

it("aborts a transaction that committed after the cut, also in a tiered topic", () =>
  withSites(async ({ simulation }) => {
    const objectStore = new SimObjectStore(simulation.node("bucket").runtime());
    const broker = {
      "remote.storage.url": "s3://bucket/all",
      "remote.storage.chunk.bytes": "4096",
    };
    const [from, to] = [
      await Site.start(simulation, "from", { broker, objectStore }),
      await Site.start(simulation, "to", { broker, objectStore }),
    ];
    await from.admin.createTopic("events", { config: tiered });
    await from.write("events", values(20));
    const end = await openTransaction(from, "events", "in doubt");
    await from.write("events", values(10, 20));
    await to.admin.mirrors.create("events", { from: from.address });
    await firstCut(to);
    await end(true);
    await from.write("events", values(20, 30));
    await simulation.sleep(1000);
    cutLink(simulation, from, to);
    await simulation.sleep(20_000);
    const { mirror } = await to.admin.mirrors.promote("events", consistent);
    expect(valuesOf(await to.read("events"))).toEqual(values(30));
    expect(valuesOf(await to.read(mirror.topics[0].lostTopic))).toEqual([
      "in doubt",
      ...values(20, 30),
    ]);
    await to.write("events", values(20, 50));
    await to.until(
      async () => (await to.admin.describeTopic("events")).partitions[0].sizeBytes < 4000,
    );
    expect(valuesOf(await to.read("events"))).toEqual([...values(30), ...values(20, 50)]);
  }));

it("undoes the topics' and groups' changes after the cut, and spares this cluster's groups", () =>
  withSites(async ({ eu, simulation, us }) => {
    const at = (offset, partition = 0) => [{ topic: "orders", partition, offset }];
    await eu.write("orders", numbered(4));
    await eu.admin.alterGroupOffsets("billing", at(1));
    await us.admin.mirrors.create("*", { from: eu.address });
    await us.admin.alterGroupOffsets("local", at(0));
    await firstCut(us);
    await us.admin.alterGroupOffsets("local", at(3));
    await eu.admin.createTopic("young");
    await eu.write("young", ["x"]);
    await eu.admin.createPartitions("orders", 2);
    await eu.write("orders", ["y"], 1);
    await eu.admin.alterGroupOffsets("billing", [...at(4), ...at(1, 1)]);
    await eu.admin.alterGroupOffsets("young", at(2));
    await us.until(async () => (await us.admin.listGroupOffsets("young")).length > 0);
    cutLink(simulation, eu, us);
    await us.admin.mirrors.promote("*", consistent);
    const offsetsOf = async (group) =>
      (await us.admin.listGroupOffsets(group)).map((it) => it.offset);
    expect([await us.endOffsets("orders"), await us.endOffsets("young")]).toEqual([[4, 0], [0]]);
    expect((await offsetsOf("billing"))[0]).toBe(1);
    expect([await offsetsOf("young"), await offsetsOf("local")]).toEqual([[], [3]]);
  }));

it("is refused without a cut, and without now", () =>
  withSites(async ({ eu, simulation, us }) => {
    const ap = await Site.start(simulation, "ap");
    await us.admin.mirrors.create("orders", { from: eu.address });
    await ap.admin.mirrors.create("orders", { from: us.address });
    await firstCut(us);
    expect(await ap.caughtUp()).toMatchObject({ cutTimeMs: undefined, problems: [] });
    const refusalOf = (options) =>
      ap.admin.mirrors.promote("orders", options).catch((it) => it.code);
    expect(await refusalOf(consistent)).toBe("POLICY_VIOLATION");
    expect(await refusalOf({ consistent: true })).toBe("INVALID_ARGUMENT");
    expect((await ap.admin.mirrors.list())[0].state).toBe("running");
  }));
