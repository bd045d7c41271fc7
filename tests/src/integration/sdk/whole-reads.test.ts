// A read to the end has every record that was acknowledged before it, also behind an open transaction.

import { silentLogger } from "@millrace/runtime";
import { type Consumer, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Shell } from "../../harnesses/sim/operator/shell.js";
import { cutLink } from "../../harnesses/sim/site.js";
import { withSites } from "../mirrors/sites.js";
import { heldTransaction } from "./held-transaction.js";
import { type Scene, simulated } from "./sdk-world.js";

const shell = await Shell.open();
const topic = "orders";
const compacted = { partitions: 1, config: { "cleanup.policy": "compact" } };
const earliest = { topics: topic, from: "earliest" } as const;
const row = (key: string) => ({ topic, key, value: "1" });

/** Writes a key in a transaction, and returns the function that commits it. */
const open = (client: Millrace, key: string) => heldTransaction(client, [row(key)]);

async function keysOf(consumer: Consumer, options = {}): Promise<string[]> {
  const keys = [];
  for await (const record of consumer.records({ until: "end", ...options })) {
    keys.push(record.keyText());
  }
  return keys;
}

async function rowsOf(client: Millrace, options = {}): Promise<string[]> {
  const table = client.table(topic, options);
  await table.ready();
  return [...table].map(([key]) => key);
}

/** The topic has a, then b in an open transaction, and then c. */
const behindTransaction = (body: (scene: Scene, commit: () => Promise<unknown>) => Promise<void>) =>
  simulated(async (scene) => {
    await scene.client.admin().createTopic(topic, compacted);
    await scene.client.producer().send(row("a"));
    const commit = await open(scene.connect(), "b");
    await scene.client.producer().send(row("c"));
    await body(scene, commit);
    await commit();
  });

async function printedKeys({ world }: Scene, flags: string): Promise<string[]> {
  const target = {
    runtime: world.simulation.node("desk").runtime(),
    bootstrap: world.prod.address,
  };
  const { text } = await shell.run(`consume ${topic} --until-end ${flags}`, target);
  return Array.from(text.matchAll(/"key":"(\w)"/g), ([, key]) => key);
}

const readers: Record<string, (scene: Scene) => Promise<string[]>> = {
  "a loop": ({ client }) => keysOf(client.consumer(earliest)),
  "a loop up to a time": ({ client }) =>
    keysOf(client.consumer(earliest), { until: { timestamp: new Date("2999-01-01") } }),
  async "a loop up to endOffsets()"({ client }) {
    const consumer = client.consumer(earliest);
    return keysOf(consumer, { until: await consumer.endOffsets() });
  },
  async "a group's run"({ client }) {
    const keys = [];
    await client
      .consumer({ topics: topic, group: "export" })
      .runBatches((list) => void keys.push(...list.map((it) => it.keyText())), { until: "end" });
    return keys;
  },
  "a table": ({ client }) => rowsOf(client),
  "consume --until-end": (scene) => printedKeys(scene, "--json"),
  "consume --queue --until-end": (scene) => printedKeys(scene, "--json --queue --group packers"),
};

it.each(Object.keys(readers))("%s waits for an open transaction, and for no later one", (name) =>
  behindTransaction(async (scene, commit) => {
    const reading = readers[name](scene);
    await scene.sleep(20_000);
    const commitLater = await open(scene.connect(), "d");
    await commit();
    expect(await reading).toEqual(["a", "b", "c"]);
    await commitLater();
  }),
);

it("a read from a time gets no earlier record that lies behind an open transaction", () =>
  behindTransaction(async ({ client, sleep, world }, commit) => {
    const desk = world.simulation.node("desk");
    const url = `${world.prod.host.urls[0].replace("ws", "http")}/v1/topics/${topic}`;
    const get = async (offset) =>
      JSON.parse(String((await desk.request(`${url}?offset=${offset}`)).body));
    await sleep(1_000);
    const timestamp = new Date(desk.runtime().clock.nowMs());
    const read = () => keysOf(client.consumer({ topics: topic, from: { timestamp } }));
    const beforeAny = read();
    await sleep(1_000);
    await client.producer().send(row("d"));
    const afterOne = read();
    const { cursor } = await get(timestamp.toISOString());
    await commit();
    expect([await beforeAny, await afterOne]).toEqual([[], ["d"]]);
    expect((await get(cursor)).records).toMatchObject([{ key: "d" }]);
  }));

it("the last records count from the end of a read, and a reader of new ones gets the transaction's", () =>
  behindTransaction(async ({ client, world }, commit) => {
    const desk = world.simulation.node("desk");
    const url = `${world.prod.host.urls[0].replace("ws", "http")}/v1/topics/${topic}`;
    const get = async (offset) =>
      JSON.parse(String((await desk.request(`${url}?offset=${offset}`)).body));
    await client.producer().send(row("d"));
    const reads = [{ last: 1 }, { last: 3 }, { last: 0 }, "latest"].map((from) =>
      keysOf(client.consumer({ topics: topic, from })),
    );
    const page = await get("last:2");
    expect(page).toMatchObject({ records: [], upToDate: false });
    await commit();
    const held = ["b", "c", "d"];
    expect(await Promise.all(reads)).toEqual([["d"], held, held, held]);
    expect((await get(page.cursor)).records).toMatchObject([{ key: "c" }, { key: "d" }]);
  }));

it("names a transaction that lasts, once, and ends the wait at the caller's signal", () =>
  behindTransaction(async ({ client, sleep, warnings }) => {
    const stop = new AbortController();
    const consumer = client.consumer(earliest);
    const table = client.table(topic);
    const waits = Promise.allSettled([
      keysOf(consumer, { signal: stop.signal }),
      table.ready({ signal: stop.signal }),
    ]);
    await sleep(30_000);
    const [{ producerId }] = await client.admin().transactions.list();
    const reason = expect.stringContaining(`transaction ${producerId} at offset 1`);
    for (const reader of [consumer, table]) {
      expect(reader.health().partitions).toMatchObject([{ code: "TRANSACTION_OPEN", reason }]);
    }
    expect(warnings).toEqual([reason, reason]);
    stop.abort();
    expect((await waits).map((each) => each.reason?.code)).toEqual(["ABORTED", "ABORTED"]);
    expect(consumer.health().stalledMs).toBe(0);
  }));

it("lag() counts the records behind an open transaction, and no end lies behind a last marker", () =>
  behindTransaction(async ({ client, sleep }, commit) => {
    const consumer = client.consumer(earliest);
    expect(await consumer.lag()).toMatchObject([{ lag: 3 }]);
    await commit();
    await sleep(1_000);
    expect(await consumer.endOffsets()).toMatchObject([{ offset: 3 }]);
  }));

it("a page says upToDate only when it has passed the transaction, and keeps its time limit", () =>
  behindTransaction(async ({ sleep, world }, commit) => {
    const desk = world.simulation.node("desk");
    const get = async (query: string) => {
      const url = `${world.prod.host.urls[0].replace("ws", "http")}/v1/topics/${topic}${query}`;
      const { cursor, records, upToDate } = JSON.parse(String((await desk.request(url)).body));
      return { cursor, keys: records.map(({ key }) => key), upToDate };
    };
    const first = await get("");
    expect(first).toMatchObject({ keys: ["a"], upToDate: false });
    expect(await get(`?offset=${first.cursor}`)).toMatchObject({ keys: [], upToDate: false });
    const waiting = get(`?offset=${first.cursor}`);
    await sleep(1_000);
    await commit();
    expect(await waiting).toMatchObject({ keys: ["b", "c"], upToDate: true });
  }));

describe("a caller does not wait for its own transaction", () => {
  it("in the callback of transaction()", () =>
    simulated(async ({ client }) => {
      await client.admin().createTopic(topic, compacted);
      await client.transaction(async (tx) => {
        tx.send(row("a"));
        await client.producer().send(row("b"));
        expect(await keysOf(client.consumer(earliest))).toEqual(["b"]);
        expect(await rowsOf(client)).toEqual(["b"]);
      });
      expect(await keysOf(client.consumer(earliest))).toEqual(["b", "a"]);
    }));

  it("in the handlers of a transactional run", () =>
    simulated(async ({ client, sleep, warnings }) => {
      await client.admin().createTopic(topic, compacted);
      await client.admin().createTopic("input", { partitions: 2 });
      const keys = [..."abcdefgh"];
      await client.producer().send(keys.map((key) => ({ topic: "input", key, value: "" })));
      const table = client.table(topic);
      void client.consumer({ topics: "input", group: "copy" }).run(
        async (record, transaction) => {
          transaction.send(row(record.keyText()));
          await sleep(70);
          await Promise.all([table.ready(), keysOf(client.consumer(earliest))]);
        },
        { transactional: true },
      );
      await sleep(8_000);
      expect([(await rowsOf(client)).sort(), warnings]).toEqual([keys, []]);
    }));
});

it.each([
  ["is paused", ({ us }) => us.admin.mirrors.pause(topic), /mirror orders .* is paused/],
  [
    "has lost its source",
    ({ eu, simulation, us }) => cutLink(simulation, eu, us),
    /mirror orders does not advance/,
  ],
])(
  "a read fails on a mirror that %s inside a transaction, unless it accepts that end",
  (_, stall, reason) =>
    withSites(async (sites) => {
      const { eu, simulation, us } = sites;
      const connect = (name: string, bootstrap: string) =>
        new Millrace({ bootstrap, runtime: simulation.node(name).runtime(), logger: silentLogger });
      await using writer = connect("writer", eu.address);
      await using reader = connect("reader", us.address);
      await eu.admin.alterConfig({ topic }, { set: compacted.config });
      await writer.producer().send(row("a"));
      const commit = await open(writer, "b");
      await writer.producer().send(row("c"));
      await us.admin.mirrors.create(topic, { from: eu.address });
      await us.caughtUp();
      const reads = Promise.allSettled([keysOf(reader.consumer(earliest)), rowsOf(reader)]);
      const isOver = reads.then(() => true);
      expect(await Promise.race([isOver, simulation.sleep(30_000)])).toBeUndefined();
      await stall(sites);
      await simulation.sleep(2_000);
      await commit();
      const failure = { code: "UNCONFIRMED_END", message: expect.stringMatching(reason) };
      expect(await reads).toMatchObject([{ reason: failure }, { reason: failure }]);
      const accept = { onUnconfirmedEnd: "accept" } as const;
      expect(await keysOf(reader.consumer({ ...earliest, ...accept }))).toEqual(["a"]);
      expect(await rowsOf(reader, accept)).toEqual(["a"]);
    }),
);
