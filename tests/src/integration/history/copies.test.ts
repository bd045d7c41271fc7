// A copy of a log has other leader epochs, so only timestamps show a kept position what the log had lost.

import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { World } from "../backups/world.js";
import { withSites } from "../mirrors/sites.js";

/** Each reader returns a function that continues on a site, and gives "gap" among the values. */
const readers = {
  async "an HTTP cursor"(simulation, site, from) {
    let cursor = from === "latest" ? "now" : "-1";
    const read = async ({ admin, name }) => {
      const seen = [];
      // A broker of the previous release refuses more than 256 entries.
      const entriesMax = (await admin.quorum.describe()).metadataVersion < 21 ? 256 : 512;
      for (let isAtEnd = false; !isAtEnd;) {
        const url = `http://${name}-1:9092/v1/topics/orders?offset=${cursor}`;
        const { status, body } = await simulation.node("browser").request(url);
        const page = JSON.parse(String(body));
        expect([200, 410]).toContain(status);
        seen.push(...(status === 410 ? ["gap"] : page.records.map(({ value }) => value)));
        [cursor, isAtEnd] = [page.cursor, status === 200 && page.records.length === 0];
        expect(cursor.split("~").length - 1).toBeLessThanOrEqual(entriesMax);
      }
      return seen;
    };
    await read(site);
    return read;
  },
  async "a saved position"(_, site, from) {
    let start = { topics: "orders", from };
    const read = async (at) => {
      await using client = connect(at);
      await using consumer = client.consumer(start);
      const seen = [];
      consumer.on("gap", () => seen.push("gap"));
      for await (const record of consumer.records({ until: "end" })) {
        seen.push(record.text());
      }
      start = { partitions: consumer.processedPositions() };
      return seen;
    };
    await read(site);
    return read;
  },
};

const connect = ({ client: { runtime }, host }) => new Millrace({ runtime, bootstrap: host.urls });

async function writeAhead(site, value, aheadMs, { inTransaction = false } = {}) {
  await using client = connect(site);
  const timestamp = Math.floor(site.client.runtime.clock.nowMs()) + aheadMs;
  const send = (sender) => sender.send({ topic: "orders", partition: 0, value, timestamp });
  await (inTransaction ? client.transaction(send) : send(client.producer()));
}

async function restore({ admin }) {
  await admin.deleteTopic("orders");
  await admin.restoreTopic("orders");
}

describe.each(Object.entries(readers))("%s", (_, begin) => {
  it.each([
    [1, ["lost", "lost", "lost"]],
    [129, ["lost"]],
    [256, ["lost"]],
  ])("finds a loss in a copy with %i partitions, after %j", (partitions, lost) =>
    World.run(async ({ prod, simulation }) => {
      await prod.admin.createTopic("orders", { partitions, config: { flush: "os" } });
      await prod.write("orders", ["a"]);
      await simulation.sleep(600_000);
      const kept = await begin(simulation, prod, "earliest");
      for (const value of lost) {
        await prod.write("orders", [value]);
      }
      const resume = await begin(simulation, prod, "earliest");
      await prod.cutPower();
      await simulation.sleep(10_000);
      await prod.write("orders", ["b"]);
      await prod.admin.backups.create();
      await restore(prod);
      await prod.write("orders", ["c"]);
      expect(await kept(prod)).toEqual(["b", "c"]);
      expect((await resume(prod)).filter((value) => value !== "a")).toEqual(["gap", "b", "c"]);
    }),
  );

  it.each([
    [1, "latest"],
    [1, "earliest"],
    [129, "latest"],
    [129, "earliest"],
  ])(
    "finds no loss behind a record from the future, with %i partitions from %s",
    (partitions, from) =>
      World.run(async ({ prod, simulation }) => {
        await prod.admin.createTopic("orders", { partitions });
        await writeAhead(prod, "a", 600_000);
        const resume = await begin(simulation, prod, from);
        await prod.write("orders", ["b"]);
        await prod.admin.backups.create();
        await restore(prod);
        expect(await resume(prod)).toEqual(["b"]);
      }),
  );

  it.each(["a record that is dated later", "the marker of a transaction"])(
    "goes back only to the fork of a forced promotion, which follows %s",
    (last) =>
      withSites(async ({ eu, simulation, us }) => {
        await us.admin.mirrors.create("orders", { from: eu.address });
        await writeAhead(eu, "a", -60_000);
        const inTransaction = last.includes("marker");
        await writeAhead(eu, "b", inTransaction ? -60_000 : 0, { inTransaction });
        await us.caughtUp();
        await us.admin.mirrors.pause("orders");
        await writeAhead(eu, "lost", -30_000);
        const resume = await begin(simulation, eu, "earliest");
        await us.admin.mirrors.promote("orders", { now: true });
        await us.write("orders", ["c"]);
        expect(await resume(us)).toEqual(["gap", "c"]);
      }),
  );
});

it("a cursor of 256 partitions finds a loss among records that are older than those of another partition", () =>
  World.run(async ({ prod, simulation }) => {
    await prod.admin.quorum.upgrade();
    await prod.admin.createTopic("orders", { partitions: 256, config: { flush: "os" } });
    await writeAhead(prod, "a", -60_000);
    {
      await using client = connect(prod);
      const others = Array.from({ length: 255 }, (_, index) => index + 1);
      await client
        .producer()
        .send(others.map((partition) => ({ topic: "orders", partition, value: "a" })));
    }
    await simulation.sleep(600_000);
    await writeAhead(prod, "lost", -650_000);
    const resume = await readers["an HTTP cursor"](simulation, prod, "earliest");
    await prod.cutPower();
    await simulation.sleep(10_000);
    await writeAhead(prod, "b", -650_000);
    await prod.admin.backups.create();
    await restore(prod);
    expect((await resume(prod)).filter((value) => value !== "a")).toEqual(["gap", "b"]);
  }));
