import type { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { submitting } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";
import { openTransaction } from "../backups/open-transaction.js";
import { numbered, World } from "../backups/world.js";
import { withSites } from "../mirrors/sites.js";
import { loseInElection, restart, switchOver, UNCLEAN } from "./forks.js";

async function get(simulation: Simulation, broker: string, offset: string) {
  const url = `http://${broker}:9092/v1/topics/orders?offset=${offset}`;
  const { status, body } = await simulation.node("browser").request(url);
  const { cursor, records = [] } = JSON.parse(String(body));
  return { status, cursor, values: records.map(({ value }) => value) };
}

/** Follows the cursors up to the end. A status other than 200 appears among the values. */
async function follow(simulation: Simulation, broker: string, start: string) {
  const seen = [];
  for (let cursor = start; ;) {
    const page = await get(simulation, broker, cursor);
    seen.push(...(page.status === 200 ? page.values : [page.status]));
    if ((page.status !== 410 && page.values.length === 0) || seen.length > 100) {
      return seen;
    }
    ({ cursor } = page);
  }
}

const cursorAt = async (simulation: Simulation, broker: string, offset = "-1") =>
  (await get(simulation, broker, offset)).cursor;
/** Returns the cursor as 675763c3 writes it. */
const unstamped = (cursor: string) =>
  cursor.replace(/[-_][0-9a-z]+/g, "").replace(/~(\w+)\.[^~]+(?=~\1\.)/g, "");

it("refuses a cursor whose branches and starts do not fit", () =>
  withSites(async ({ simulation }) => {
    const cursor = await cursorAt(simulation, "eu-1");
    for (const bad of [`${cursor}_1`, cursor.replace("~", "-b~"), cursor.replace("-", "--")]) {
      expect(await follow(simulation, "eu-1", bad)).toEqual([400]);
    }
  }));

it("keeps the cursors of a cluster that 0.3.0 has promoted", () => {
  const changeBroker = submitting("alterMirror", (request) =>
    JSON.parse(
      JSON.stringify(request).replaceAll('"promotionKind":"forced"', '"promotionKind":"unknown"'),
    ),
  );
  return withSites(
    async ({ eu, simulation, us }) => {
      await us.admin.mirrors.create("orders", { from: eu.address });
      await eu.write("orders", ["a"]);
      for (const [old, next] of [
        [eu, us],
        [us, eu],
      ] as const) {
        await next.caughtUp();
        await next.admin.mirrors.promote("orders", { now: true });
        await old.admin.mirrors.reverse("orders", { from: next.address });
        await next.write("orders", [next.name]);
      }
      const cursor = unstamped(await cursorAt(simulation, "eu-1"));
      await eu.write("orders", ["b"]);
      expect(await follow(simulation, "eu-1", cursor)).toEqual(["b"]);
    },
    { eu: { planted: { changeBroker } } },
  );
});

describe("a planned switch-over", () => {
  it.each(["eu", "us"] as const)("keeps every cursor, with the epochs of %s ahead", (ahead) =>
    withSites(async (sites) => {
      const { eu, simulation, us } = sites;
      await us.admin.mirrors.create("orders", { from: eu.address });
      await restart(simulation, sites[ahead], 3);
      const written = [];
      const kept = [];
      for (const [old, next] of [
        [eu, us],
        [us, eu],
        [eu, us],
        [us, eu],
        [eu, us],
      ]) {
        written.push(`v${written.length}`);
        await old.write("orders", written.slice(-1));
        await next.caughtUp();
        for (const broker of ["eu-1", "us-1"]) {
          const cursor = await cursorAt(simulation, broker);
          kept.push([cursor, written.length], [unstamped(cursor), written.length]);
          kept.push([await cursorAt(simulation, broker, "now"), written.length]);
        }
        await switchOver(old, next, "orders");
      }
      for (const broker of ["eu-1", "us-1"]) {
        for (const [cursor, count] of kept) {
          expect(await follow(simulation, broker, cursor), cursor).toEqual(written.slice(count));
        }
      }
    }),
  );

  it("lets a cursor wait for a mirror that lags, and keeps it if the copy has a new id", () =>
    withSites(async ({ eu, simulation, us }) => {
      await us.admin.mirrors.create("orders", { from: eu.address });
      await us.admin.mirrors.delete("orders");
      await us.admin.deleteTopic("orders");
      await us.admin.mirrors.create("orders", { from: eu.address });
      await us.admin.mirrors.pause("orders");
      await eu.write("orders", ["a"]);
      const cursor = await cursorAt(simulation, "eu-1");
      expect(await follow(simulation, "us-1", cursor)).toEqual([503]);
      await us.admin.mirrors.resume("orders");
      await switchOver(eu, us, "orders");
      await us.write("orders", ["b"]);
      await eu.caughtUp();
      expect(await follow(simulation, "us-1", cursor)).toEqual(["b"]);
      expect(await follow(simulation, "eu-1", await cursorAt(simulation, "us-1"))).toEqual([]);
    }));
});

describe("a cursor behind a fork continues there", () => {
  it("after promote --now, reverse and the return", () =>
    withSites(async ({ eu, simulation, us }) => {
      await us.admin.mirrors.create("orders", { from: eu.address });
      await eu.write("orders", ["a"]);
      const valid = await cursorAt(simulation, "eu-1");
      await us.caughtUp();
      await us.admin.mirrors.pause("orders");
      await eu.write("orders", ["lost"]);
      const lost = await cursorAt(simulation, "eu-1");
      const now = await cursorAt(simulation, "eu-1", "now");
      await us.admin.mirrors.promote("orders", { now: true });
      await us.write("orders", ["b", "c"]);
      const check = async (broker: string) => {
        for (const cursor of [lost, now, unstamped(lost)]) {
          expect(await follow(simulation, broker, cursor)).toEqual([410, "b", "c"]);
        }
        for (const cursor of [valid, unstamped(valid)]) {
          expect(await follow(simulation, broker, cursor)).toEqual(["b", "c"]);
        }
      };
      await check("us-1");
      await eu.admin.mirrors.reverse("orders", { from: us.address });
      await eu.caughtUp();
      await check("eu-1");
      await switchOver(us, eu, "orders");
      await check("eu-1");
      await check("us-1");
    }));

  it.each([false, true])("after a topic's restore; with an open transaction: %s", (isOpen) =>
    World.run(async ({ prod, simulation }) => {
      await prod.admin.createTopic("orders", { partitions: 1 });
      await prod.write("orders", ["a"]);
      const valid = await cursorAt(simulation, "prod-1");
      const end = isOpen ? await openTransaction(prod, "orders", "lost") : undefined;
      await prod.write("orders", ["b"]);
      await prod.admin.backups.create();
      await end?.(true);
      await prod.write("orders", ["lost"]);
      const lost = await cursorAt(simulation, "prod-1");
      await prod.admin.deleteTopic("orders");
      await prod.admin.restoreTopic("orders");
      await prod.write("orders", ["c", "d"]);
      expect((await get(simulation, "prod-1", lost)).status).toBe(410);
      const copy = await Site.start(simulation, "us");
      await copy.admin.mirrors.create("orders", { from: prod.address });
      await switchOver(prod, copy, "orders");
      for (const broker of ["prod-1", "us-1"]) {
        expect(await follow(simulation, broker, valid)).toEqual(["b", "c", "d"]);
        const repeated = isOpen ? ["b"] : [];
        expect(await follow(simulation, broker, lost)).toEqual([410, ...repeated, "c", "d"]);
      }
      expect(await follow(simulation, "prod-1", await cursorAt(simulation, "prod-1"))).toEqual([]);
    }),
  );

  it("after a second restore of the same backup, and a restore of a restored cluster", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic("orders", { partitions: 1 });
      await prod.write("orders", ["a"]);
      const valid = await cursorAt(simulation, "prod-1");
      await prod.admin.backups.create();
      await prod.write("orders", ["lost"]);
      const lost = await cursorAt(simulation, "prod-1", "now");
      const broker = { "remote.storage.url": "s3://bucket/prod" };
      const { site: first } = await world.restore();
      const { site: second, report } = await world.restore({ broker });
      await first.write("orders", ["drill"]);
      const drill = await cursorAt(simulation, "new1-1");
      await second.write("orders", ["b", "c"]);
      const saved = await cursorAt(simulation, "new2-1");
      expect(await follow(simulation, "new2-1", drill)).toEqual([410, "b", "c"]);
      expect(await follow(simulation, "prod-1", drill)).toEqual([410, "lost"]);
      await second.admin.backups.create();
      await second.write("orders", ["lost again"]);
      const lostAgain = await cursorAt(simulation, "new2-1");
      const { site: third } = await world.restore({ clusterId: report.clusterId });
      await third.write("orders", ["d", "e"]);
      const seen = (cursor: string) => follow(simulation, "new3-1", cursor);
      expect(await seen(valid)).toEqual(["b", "c", "d", "e"]);
      expect(await seen(saved)).toEqual(["d", "e"]);
      expect(await seen(lostAgain)).toEqual([410, "d", "e"]);
      for (const cursor of [lost, drill, unstamped(lost)]) {
        expect(await seen(cursor)).toEqual([410, "b", "c", "d", "e"]);
      }
    }));

  it("or at the log's start, and without the partitions that the restore has lost", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic("orders", { partitions: 1 });
      await prod.write("orders", ["a"]);
      await prod.admin.backups.create();
      await prod.admin.createPartitions("orders", 2);
      await prod.client.metadata.refresh(["orders"]);
      await prod.write("orders", ["lost"]);
      await prod.write("orders", ["lost"], 1);
      const cursor = await cursorAt(simulation, "prod-1");
      const { site } = await world.restore();
      await site.write("orders", numbered(3));
      expect(await follow(simulation, "new1-1", cursor)).toEqual([410, "v0", "v1", "v2"]);
      await site.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 3 }]);
      expect(await follow(simulation, "new1-1", cursor)).toEqual([410, "v2"]);
    }));

  it("after an unclean election, also if it has read no record", () =>
    World.run(
      async ({ prod: site, simulation }) => {
        await site.admin.createTopic("orders", UNCLEAN);
        await site.write("orders", ["a"]);
        let cursor = "";
        const broker = await loseInElection(simulation, { site, topic: "orders" }, async (at) => {
          await site.write("orders", ["lost"]);
          cursor = await cursorAt(simulation, at, "now");
        });
        await site.write("orders", ["b", "c"]);
        expect(await follow(simulation, broker, cursor)).toEqual([410, "b", "c"]);
      },
      { nodes: 3 },
    ));

  it.each(["-1", "now"])(
    "in a topic that was restored after a power cut, from offset=%s",
    (start) =>
      World.run(async ({ prod, simulation }) => {
        await prod.admin.createTopic("orders", { partitions: 1, config: { flush: "os" } });
        await prod.write("orders", ["a"]);
        await simulation.sleep(600_000);
        const kept = await cursorAt(simulation, "prod-1", start);
        await prod.write("orders", ["lost"]);
        const cursor = await cursorAt(simulation, "prod-1", start);
        await prod.cutPower();
        await simulation.sleep(10_000);
        await prod.write("orders", ["b"]);
        await prod.write("orders", ["c"]);
        await prod.admin.backups.create();
        await prod.admin.deleteTopic("orders");
        await prod.admin.restoreTopic("orders");
        expect(await follow(simulation, "prod-1", kept)).toEqual(["b", "c"]);
        const seen = await follow(simulation, "prod-1", cursor);
        expect(seen.filter((value) => value !== "a")).toEqual([410, "b", "c"]);
      }),
  );
});
