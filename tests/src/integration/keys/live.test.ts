import { describe, expect, it } from "vitest";
import { INDEXED, take, texts, useKeyedTopics } from "./keyed-topics.js";

const keyed = useKeyedTopics();
const send = (topic, ...keys) =>
  keyed.client.producer().send(keys.map((key) => ({ topic, key, value: key })));

describe("watch", () => {
  it("continues behind a version, through a restart, until its signal aborts", async () => {
    const log = keyed.client.key(await keyed.create(), "a");
    const { version } = await log.append({ value: "1" }, { expect: "none" });
    await log.append({ value: "2" }, { expect: version });
    const stop = new AbortController();
    const loop = log.watch({ after: version, signal: stop.signal });
    expect(texts(await take(loop, 1))).toEqual(["2"]);
    const later = take(loop, 2);
    await log.append({ value: "3" }, { expect: "any" });
    await keyed.broker.restart();
    const last = await log.append({ value: "4" }, { expect: "any" });
    expect([texts(await later), (await later)[1].version]).toEqual([["3", "4"], last.version]);
    const end = loop.next();
    stop.abort();
    expect(await end).toMatchObject({ done: true });
  });

  it("follows more keys than a connection has credits, until the client closes", async () => {
    const topic = await keyed.create();
    const client = keyed.broker.client();
    const keys = Array.from({ length: 600 }, (_, at) => `user-${at}`);
    const loops = keys.map((key) => client.key(topic, key).watch());
    for (let round = 0; round < 3; round++) {
      const received = Promise.all(loops.map((loop) => take(loop, 1)));
      await send(topic, ...keys);
      expect(texts((await received).flat())).toEqual(keys);
    }
    const end = loops[0].next();
    await client.close();
    expect(await end).toMatchObject({ done: true });
  });

  it("refuses more bytes of keys than a broker keeps for one client", async () => {
    const topic = await keyed.create();
    await using client = keyed.broker.client();
    const waits = Array.from({ length: 4_200 }, (_, at) =>
      client.key(topic, `${at}`.padEnd(4_096)).watch().next(),
    );
    await expect(Promise.race(waits)).rejects.toMatchObject({
      code: "POLICY_VIOLATION",
      message: expect.stringContaining("16 MiB"),
    });
  });

  it("returns while it waits", async () => {
    const loop = keyed.client.key(await keyed.create(), "a").watch();
    expect(await Promise.all([loop.next(), loop.return()])).toMatchObject([
      { done: true },
      { done: true },
    ]);
  });

  it("warns that it begins behind deleted records, as latest does", async () => {
    const topic = await keyed.create({}, 1);
    await send(topic, "a", "b", "a");
    await keyed.client.admin().deleteRecords(topic, [{ partition: 0, beforeOffset: 2 }]);
    const lines = [];
    const client = keyed.broker.client({
      logger: { ...console, warn: (...parts) => lines.push(JSON.stringify(parts)) },
    });
    expect(await take(client.key(topic, "a").watch({ after: "none" }), 1)).toMatchObject([
      { offset: 2 },
    ]);
    expect(lines).toEqual([expect.stringContaining("may lack earlier records")]);
    expect(await client.key(topic, "b").latest()).toMatchObject({
      version: "none",
      mayBeIncomplete: true,
    });
  });

  it("reports a recreated topic", async () => {
    const topic = await keyed.create();
    const loop = keyed.client.key(topic, "a").watch();
    await send(topic, "a");
    await loop.next();
    await keyed.client.admin().deleteTopic(topic);
    await keyed.client.admin().createTopic(topic, { partitions: 3, config: INDEXED });
    await send(topic, "a", "a");
    await expect(loop.next()).rejects.toMatchObject({ code: "VERSION_LOST" });
  });

  it("reports deleted records to a loop that is behind, and not to one whose key is quiet", async () => {
    const topic = await keyed.create({}, 1);
    const [quiet, behind, witness] = ["a", "b", "b"].map((key) =>
      keyed.client.key(topic, key).watch(),
    );
    await send(topic, "a", "b");
    await Promise.all([quiet.next(), behind.next(), witness.next()]);
    const next = take(quiet, 1);
    await Promise.all([take(witness, 2), send(topic, "b", "b")]);
    await keyed.client.admin().deleteRecords(topic, [{ partition: 0, beforeOffset: 4 }]);
    await send(topic, "a");
    expect(await next).toMatchObject([{ offset: 4 }]);
    await expect(behind.next()).rejects.toMatchObject({ code: "VERSION_LOST" });
  });
});

describe.each(["true", "false"])("the option keys with key.index=%s", (isIndexed) => {
  it("gives a consumer only those keys, up to the end and then live", async () => {
    const topic = await keyed.create({ "key.index": isIndexed });
    await send(topic, ..."abcdefabcdef");
    await using consumer = keyed.client.consumer({
      topics: topic,
      keys: ["a", "c"],
      from: "earliest",
      maxWaitMs: 600_000,
    });
    const stored = [];
    for await (const record of consumer.records({ until: "end" })) {
      stored.push(record.text());
    }
    expect(stored.sort()).toEqual(["a", "a", "c", "c"]);
    const loop = consumer.records();
    const [live] = await Promise.all([take(loop, 2), send(topic, ..."fedcba")]);
    expect(texts(live).sort()).toEqual(["a", "c"]);
    await loop.return();
  });

  it("gives a table only those keys, and refuses the others", async () => {
    const topic = await keyed.create({ "key.index": isIndexed, "cleanup.policy": "compact" });
    await using table = keyed.client.table(topic, { keys: ["1", "9"] });
    for (let round = 0; round < 5; round++) {
      await send(topic, ..."12345");
      await send(topic, ..."2345");
      await table.ready();
    }
    expect([...table]).toEqual([["1", 1]]);
    expect(() => table.get("2")).toThrow("option keys");
    await expect(table.set("2", 2)).rejects.toThrow("option keys");
  });
});

it("refuses the option keys where it cannot work", async () => {
  const consumer = (options) => () => keyed.client.consumer({ topics: "any", ...options });
  expect(consumer({ keys: "a", group: "g" })).toThrow("a group would commit");
  expect(consumer({ keys: "a", group: "g", mode: "queue" })).toThrow("a group would commit");
  expect(consumer({ keys: "a", from: { last: 3 } })).toThrow("all keys");
  expect(consumer({ keys: [] })).toThrow("1 to 1000 keys");
  expect(consumer({ keys: Array(1_001).fill("a") })).toThrow("1 to 1000 keys");
  expect(consumer({ keys: [undefined] })).toThrow("keys[0]");
  expect(consumer({ key: "a" })).toThrow("keys");
});
