import { bytes, isDefinite } from "millrace";
import { describe, expect, it, vi } from "vitest";
import { texts, useKeyedTopics } from "./keyed-topics.js";

const keyed = useKeyedTopics();
const codesOf = async (calls) =>
  (await Promise.allSettled(calls)).map(({ reason }) => reason?.code ?? "stored");

describe("an append", () => {
  it.each(["CreateTime", "LogAppendTime"])(
    "gives the version that a read gives, with %s",
    async (type) => {
      const log = keyed.client.key(await keyed.create({ "message.timestamp.type": type }), "a");
      const headers = [{ key: "by", value: "ada" }];
      const { version } = await log.append(
        [{ value: "1" }, { value: null, headers, timestamp: 5 }],
        { expect: "none" },
      );
      const { record } = await log.latest();
      expect([record.version, record.headers.map(({ key }) => key)]).toEqual([version, ["by"]]);
    },
  );

  it("keeps its id and version in a copy of the record", async () => {
    const log = keyed.client.key(await keyed.create(), "a");
    const { version } = await log.append({ value: "1" }, { expect: "none", appendId: "order-1" });
    const copy = (await log.latest()).record.copy();
    expect([copy.appendId, copy.version]).toEqual(["order-1", version]);
  });

  it("wins alone among those with the same version, and fails no other key's", async () => {
    const topic = await keyed.create({}, 1);
    const clients = [keyed.client, keyed.broker.client()];
    for (let round = 0; round < 3; round++) {
      const { version } = await keyed.client.key(topic, "a").latest();
      const rivals = Array.from({ length: 20 }, (_, at) =>
        clients[at % 2].key(topic, "a").append({ value: "" }, { expect: version }),
      );
      const other = keyed.client.key(topic, `b${round}`).append({ value: "" }, { expect: "none" });
      expect((await codesOf([...rivals, other])).sort()).toEqual([
        ...Array(19).fill("VERSION_CONFLICT"),
        "stored",
        "stored",
      ]);
    }
    expect((await keyed.client.key(topic, "a").read()).records).toHaveLength(3);
  });

  it.each([
    ["a plain record", (record) => keyed.client.producer().send(record)],
    [
      "a batch with a duplicate",
      (record) => keyed.client.producer().send([1, 2].map(() => ({ ...record, recordId: "x" }))),
    ],
    ["a transaction", (record) => keyed.client.transaction((tx) => tx.send(record))],
    [
      "a trim",
      ({ topic }) => keyed.client.admin().deleteRecords(topic, [{ partition: 0, beforeOffset: 1 }]),
    ],
  ])("conflicts after %s, although the leader has cached the version", async (_, change) => {
    const topic = await keyed.create({}, 1);
    const log = keyed.client.key(topic, "a");
    const { version } = await log.append({ value: "1" }, { expect: "none" });
    await change({ topic, key: "a", value: "2" });
    const error = await log.append({ value: "3" }, { expect: version }).catch((thrown) => thrown);
    expect([error.code, isDefinite(error)]).toEqual(["VERSION_CONFLICT", true]);
  });

  it("that the topic refuses fails no other in its batch", async () => {
    const topic = await keyed.create({ "max.message.bytes": "500" }, 1);
    const calls = [300, 900, 300].map((size, at) =>
      keyed.client.key(topic, `${at}`).append({ value: new Uint8Array(size) }, { expect: "none" }),
    );
    expect(await codesOf(calls)).toEqual(["stored", "MESSAGE_TOO_LARGE", "stored"]);
  });

  it("with an appendId is stored once, whatever a repeat expects", async () => {
    const log = keyed.client.key(await keyed.create(), "a");
    const named = (version) => log.append({ value: "1" }, { expect: version, appendId: "order-1" });
    const results = await Promise.all(["none", "none", "any", "any"].map(named));
    const { version } = await log.append({ value: "2" }, { expect: results[0].version });
    await keyed.broker.restart();
    results.push(await named(version), await named("none"));
    expect(new Set(results.map((result) => result.version)).size).toBe(1);
    expect(results.filter(({ duplicate }) => !duplicate)).toHaveLength(1);
    expect(texts((await log.read()).records)).toEqual(["1", "2"]);
  });

  it("refuses bad input, and stores nothing", async () => {
    const topic = await keyed.create();
    const { version: foreign } = await keyed.client
      .key(topic, "b")
      .append({ value: "" }, { expect: "any" });
    const log = keyed.client.key(topic, "a");
    const good = { value: "1" };
    for (const [records, options, cause] of [
      [good, undefined, "expect: expected the version"],
      [good, { expect: undefined }, "expect: expected the version"],
      [good, { expect: 0 }, "expect: expected the version"],
      [good, { expect: "17" }, "malformed"],
      [good, { expect: foreign }, "another key"],
      [[], { expect: "any" }, "1 to 10000"],
      [["text"], { expect: "any" }, "expected { value }"],
      [[good, { value: {} }], { expect: "any" }, "[1].value"],
      [{ ...good, key: "b" }, { expect: "any" }, "client.key has set it"],
      [{ ...good, delayMs: 5 }, { expect: "any" }, "later time"],
    ]) {
      await expect(log.append(records, options)).rejects.toThrow(cause);
      await keyed.client.transaction((tx) =>
        expect(() => tx.append(log, records, options)).toThrow(cause),
      );
    }
    expect(() => keyed.client.key(topic, undefined)).toThrow("a string or bytes");
    expect(() => keyed.client.key(topic, "k".repeat(5_000))).toThrow("4096");
    expect(await log.latest()).toEqual({ record: undefined, version: "none" });
  });

  it("is finished by the client's close, and warns once of a size limit, but not of a chosen time", async () => {
    const timed = await keyed.create({ "retention.ms": "3600000" });
    const topic = await keyed.create({ "retention.bytes": "1000000000" });
    const lines = [];
    const client = keyed.broker.client({
      logger: { ...console, info: () => {}, warn: (...parts) => lines.push(JSON.stringify(parts)) },
    });
    await client.key(timed, "a").append({ value: "" }, { expect: "none" });
    await client.key(topic, "a").append({ value: "" }, { expect: "none" });
    const late = client.key(topic, "b").append({ value: "" }, { expect: "none" });
    await client.close();
    expect(await codesOf([late])).toEqual(["stored"]);
    expect(lines).toEqual([expect.stringContaining("retention.bytes=-1")]);
  });
});

describe("appends in a transaction", () => {
  it("are stored together or not at all", async () => {
    const topic = await keyed.create();
    const [from, to] = ["a", "b"].map((key) => keyed.client.key(topic, key));
    await to.append({ value: "opened" }, { expect: "none" });
    const transfer = keyed.client.transaction((tx) => {
      tx.append(from, { value: "sent" }, { expect: "none" });
      tx.append(to, { value: "received" }, { expect: "none" });
    });
    await expect(transfer).rejects.toMatchObject({
      code: "VERSION_CONFLICT",
      details: { definite: true },
    });
    await from.append({ value: "opened" }, { expect: "none" });
    expect(texts((await from.read()).records)).toEqual(["opened"]);
  });

  it("cannot spend one version twice", async () => {
    const log = keyed.client.key(await keyed.create(), "a");
    await keyed.client.transaction((tx) => {
      tx.append(log, { value: "1" }, { expect: "none" });
      expect(() => tx.append(log, { value: "2" }, { expect: "none" })).toThrow("already written");
      tx.append(log, { value: "3" }, { expect: "any" });
    });
    expect(texts((await log.read()).records)).toEqual(["1", "3"]);
  });

  it("keep the sum and overdraw nothing, in both directions at once", async () => {
    const topic = await keyed.create();
    const keys = ["a", "b", "c", "d"];
    const clients = [keyed.client, keyed.broker.client()];
    await keyed.client.producer().send(keys.map((key) => ({ topic, key, value: "3" })));
    const transfer = async (client, pair) => {
      const logs = pair.map((key) => client.key(topic, key));
      const [from, to] = await Promise.all(logs.map((log) => log.latest()));
      const amount = Math.min(2, from.record.json());
      const stored = client.transaction((tx) => {
        tx.append(logs[0], { value: `${from.record.json() - amount}` }, { expect: from.version });
        tx.append(logs[1], { value: `${to.record.json() + amount}` }, { expect: to.version });
      });
      await stored.catch((error) =>
        error.code === "VERSION_CONFLICT" ? transfer(client, pair) : Promise.reject(error),
      );
    };
    const pairs = keys.flatMap((from) => keys.filter((to) => to !== from).map((to) => [from, to]));
    await Promise.all(clients.flatMap((client) => pairs.map((pair) => transfer(client, pair))));
    const histories = await Promise.all(keys.map((key) => keyed.client.key(topic, key).read()));
    expect(histories.map(({ records }) => records.length)).toEqual([13, 13, 13, 13]);
    expect(histories.reduce((sum, { records }) => sum + records.at(-1).json(), 0)).toBe(12);
  });
});

describe("table.update", () => {
  it("loses no concurrent update, and begins again after a delete", async () => {
    const topic = await keyed.create({ "cleanup.policy": "compact" });
    await using one = keyed.client.table(topic);
    await using other = keyed.broker.client().table(topic, { keys: "visits" });
    const increment = (table) => table.update("visits", (count = 0) => count + 1);
    const counts = await Promise.all(
      Array.from({ length: 40 }, (_, at) => increment(at % 2 ? one : other)),
    );
    expect(new Set(counts).size).toBe(40);
    await one.delete("visits");
    expect([await increment(other), other.get("visits")]).toEqual([1, 1]);
    await expect(one.update("visits", () => undefined)).rejects.toMatchObject({
      code: "INVALID_RECORD",
    });
  });

  it("keeps its place among the sets and deletes of its key, also when the table closes", async () => {
    const topic = await keyed.create({ "cleanup.policy": "compact" });
    const table = keyed.client.table(topic);
    const increment = () => table.update("a", ([count] = [0]) => [count + 1]);
    await Promise.all([increment(), table.delete("a")]);
    expect(table.get("a")).toBeUndefined();
    const value = [10];
    const calls = [increment(), table.set("a", value), increment(), table.set("a", [20])];
    value[0] = 0;
    await Promise.allSettled([...calls, table.close()]);
    const { records } = await keyed.client.key(topic, "a").read();
    expect(texts(records.slice(2))).toEqual(["[1]", "[10]", "[11]", "[20]"]);
  });

  it("stores the bytes that a waiting set was given", async () => {
    const topic = await keyed.create({ "cleanup.policy": "compact" });
    await using table = keyed.client.table(topic, { key: bytes(), value: bytes() });
    const [key, value] = [Buffer.from("a"), Buffer.from("set")];
    const calls = [table.update(key, () => Buffer.from("updated")), table.set(key, value)];
    key.fill("z");
    value.fill("z");
    await Promise.all(calls);
    expect(texts((await keyed.client.key(topic, "a").read()).records)).toEqual(["updated", "set"]);
  });

  it("holds only its own key while its function hangs, and only until it is aborted", async () => {
    await using table = keyed.client.table(await keyed.create({ "cleanup.policy": "compact" }));
    const [hanging, waiting] = [new AbortController(), new AbortController()];
    const hang = vi.fn(() => new Promise(() => {}));
    const hung = codesOf([table.update("a", hang, { signal: hanging.signal })]);
    const skipped = table.set("a", 10, { signal: waiting.signal }).catch(isDefinite);
    const next = table.update("a", (count = 0) => count + 1);
    await table.set("b", 1);
    await expect.poll(() => hang).toHaveBeenCalled();
    waiting.abort();
    expect(await skipped).toBe(true);
    hanging.abort();
    expect([await hung, await next]).toEqual([["ABORTED"], 1]);
  });

  it("fails the calls behind it when the table's close runs out of time", async () => {
    const table = keyed.client.table(await keyed.create({ "cleanup.policy": "compact" }));
    const hanging = new AbortController();
    const hung = codesOf([
      table.update("a", () => new Promise(() => {}), { signal: hanging.signal }),
    ]);
    const waiting = codesOf([table.set("a", 10), table.update("a", () => 1)]);
    await table.close({ timeoutMs: 20 });
    expect(await waiting).toEqual(["CLOSED", "CLOSED"]);
    hanging.abort();
    await hung;
  });
});
