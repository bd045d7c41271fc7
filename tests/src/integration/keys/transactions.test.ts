// Appends in transactions and in transactional runs: their ids, and who pays for a conflict.

import { bytes, cbor, checkedText, json, nullable, text } from "millrace";
import { Client } from "millrace/internal";
import { beforeAll, describe, expect, it } from "vitest";
import { z } from "zod";
import { loadModules } from "../../harnesses/sim/everything/load-modules.js";
import { simulated } from "../sdk/sdk-world.js";
import { INDEXED, texts } from "./keyed-topics.js";

beforeAll(loadModules);

const range = (length) => Array.from({ length }, (_, index) => index);
const codeOf = (call) =>
  call.then(
    () => "ok",
    ({ code }) => code,
  );

const inBank = (body, options = {}) =>
  simulated(async (scene) => {
    const { client, sleep } = scene;
    const config = { ...INDEXED, "max.message.bytes": 10_000 };
    for (const topic of ["accounts", "mails", "in"]) {
      await client.admin().createTopic(topic, { partitions: 3, config });
    }
    const account = (key) => client.key("accounts", key);
    const history = async (key) => texts((await account(key).read()).records);
    const all = async (topics) => {
      await sleep(500);
      await using consumer = client.consumer({ topics, from: "earliest" });
      const records = [];
      for await (const record of consumer.records({ until: "end" })) {
        records.push(record);
      }
      return records;
    };
    const transfer = (appendId, { by = client, expect = "none", keys = ["ada", "bob"] } = {}) =>
      by
        .transaction((tx) => {
          for (const key of keys) {
            tx.append(by.key("accounts", key), { value: appendId }, { expect, appendId });
          }
          tx.send({ topic: "mails", value: appendId });
          return tx;
        })
        .then(
          ({ duplicate }) => (duplicate ? "duplicate" : "stored"),
          ({ code }) => code,
        );
    await body({ ...scene, account, all, history, transfer });
  }, options);

/** Lets `around` handle the client's requests of one kind. */
function intercept(client, api, around) {
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  cluster.request = (target, name, body, options) =>
    name === api
      ? around(body, (sent) => request(target, name, sent, options))
      : request(target, name, body, options);
  return client;
}

describe("appendId in a transaction", () => {
  it.each(["none", "any"])("stores one of many concurrent transfers that expect %s", (version) =>
    inBank(
      async ({ all, client, connect, history, transfer }) => {
        const clients = [client, client, connect(), connect(), connect()];
        const outcomes = await Promise.all(
          clients.map((by) => transfer("t1", { by, expect: version })),
        );
        expect(outcomes.sort()).toEqual([...new Array(4).fill("duplicate"), "stored"]);
        expect([await history("ada"), await history("bob"), texts(await all("mails"))]).toEqual([
          ["t1"],
          ["t1"],
          ["t1"],
        ]);
      },
      { nodes: 3 },
    ),
  );

  it("gives each member of a shared commit its own outcome", () =>
    inBank(async ({ all, transfer }) => {
      for (const name of ["a", "b", "c"]) {
        await transfer(name, { keys: [`${name}1`, `${name}2`] });
      }
      const outcomes = await Promise.all([
        transfer("a", { keys: ["a1", "a2"] }),
        transfer("b", { keys: ["b1", "b3"] }),
        transfer("other", { keys: ["c1", "c3"] }),
        transfer("d", { keys: ["d1", "d2"] }),
      ]);
      expect(outcomes).toEqual(["duplicate", "INVALID_ARGUMENT", "VERSION_CONFLICT", "stored"]);
      expect(texts(await all("mails")).sort()).toEqual(["a", "b", "c", "d"]);
      expect(await all("accounts")).toHaveLength(8);
    }));

  it.each([true, false])("makes a plain append wait, and counts if committed: %s", (committed) =>
    inBank(async ({ account, connect, history, sleep, transfer }) => {
      const by = intercept(connect(), "endTxn", (body, send) =>
        sleep(2_000).then(() => send({ ...body, committed })),
      );
      const open = transfer("t1", { by });
      await sleep(1_000);
      const { duplicate } = await account("ada").append(
        { value: "plain" },
        { expect: "any", appendId: "t1" },
      );
      await open;
      expect([duplicate, await history("ada")]).toEqual([committed, [committed ? "t1" : "plain"]]);
      expect(await transfer("t1", { keys: ["ada"] })).toBe("duplicate");
    }),
  );

  it.each(["none", "gzip"])("is found across several batches, with compression %s", (compression) =>
    inBank(async ({ account, client, history }) => {
      const records = range(3).map(() => ({ value: "x".repeat(6_000) }));
      const write = (tx) => {
        tx.append(account("ada"), records, { expect: "none", appendId: "first" });
        tx.append(account("ada"), records, { expect: "any", appendId: "second" });
        expect(() =>
          tx.append(account("ada"), records, { expect: "any", appendId: "first" }),
        ).toThrow(/appendId/);
        return tx;
      };
      expect((await client.transaction(write, { compression })).duplicate).toBeUndefined();
      expect((await client.transaction(write, { compression })).duplicate).toBe(true);
      expect(await history("ada")).toHaveLength(6);
      expect((await account("ada").latest()).record.headers).toEqual([]);
    }),
  );

  it("survives a restore", () =>
    inBank(async ({ client, transfer, world }) => {
      await transfer("t1");
      await world.prod.admin.backups.create();
      const { site } = await world.restore();
      const runtime = world.simulation.node("later").runtime();
      await using by = new client.constructor({ bootstrap: site.host.urls, runtime });
      expect(await transfer("t1", { by })).toBe("duplicate");
    }));
});

it.each([
  { leader: "names them", commitsMax: 1, hides: {} },
  { leader: "is older", commitsMax: 20, hides: { refused: undefined } },
])("conflicts leave the others a shared commit if the leader $leader", ({ commitsMax, hides }) =>
  inBank(async ({ account, client }) => {
    let commits = 0;
    intercept(client, "produceExpecting", async (body, send) => ({
      body: { ...(await send(body)).body, ...hides },
    }));
    intercept(client, "endTxn", (body, send) => {
      commits += Number(body.committed);
      return send(body);
    });
    const open = (number) =>
      client.transaction((tx) =>
        tx.append(account(`k${number}`), { value: "x" }, { expect: "none" }),
      );
    await Promise.all([open(7), open(30)]);
    commits = 0;
    const errors = await Promise.all(
      range(64).map((number) => open(number).catch(({ message }) => message)),
    );
    expect(errors.filter(Boolean)).toEqual([
      expect.stringContaining('"k7"'),
      expect.stringContaining('"k30"'),
    ]);
    expect(commits).toBeLessThanOrEqual(commitsMax);
    commits = 0;
    await Promise.all(range(64).map((number) => open(100 + number)));
    expect(commits).toBe(1);
  }),
);

it("rolls nothing back for a conflict that follows another", () =>
  inBank(async ({ account, client }) => {
    const open = (key) =>
      codeOf(
        client.transaction((tx) => tx.append(account(key), { value: "x" }, { expect: "none" })),
      );
    expect([await open("a"), await open("a")]).toEqual(["ok", "VERSION_CONFLICT"]);
    const ends = [];
    intercept(client, "endTxn", (body, send) => ends.push(body.committed) && send(body));
    expect(await Promise.all(["a", "b", "c"].map(open))).toEqual(["VERSION_CONFLICT", "ok", "ok"]);
    expect(ends).toEqual([true]);
  }));

it("tx.append fetches its schema's id", () =>
  inBank(async ({ client }) => {
    const typed = client.key(
      client.topic("accounts", { key: text(), value: z.number(), register: true }),
      "ada",
    );
    await client.transaction((tx) =>
      tx.append(typed, [{ value: 1 }, { value: 2 }], { expect: "none" }),
    );
    const { records } = await typed.read();
    expect(records.map(({ headers, value }) => [value, headers[0].key])).toEqual([
      [1, "__value_schema_id"],
      [2, "__value_schema_id"],
    ]);
  }));

describe("tx.append in a run", () => {
  async function runOver({ client, sleep }, values, handler, options) {
    await client
      .producer()
      .send(values.map((value, at) => ({ topic: "in", key: `${at}`, value: `${value}` })));
    const consumer = client.consumer({ group: "g", topics: "in", from: "earliest" });
    const ended = codeOf(consumer.run(handler, { transactional: true, ...options }));
    await sleep(20_000);
    await consumer.close();
    return await ended;
  }

  it.each([
    { concurrency: 1 },
    { concurrency: 8, orderBy: "key", retry: { attempts: 50, backoffMs: 5, backoffMaxMs: 20 } },
  ])("counts each input once with concurrency $concurrency", (options) =>
    inBank(async (bank) => {
      const count = async (record, tx) => {
        const { record: last, version } = await bank.account("sum").latest();
        tx.append(
          bank.account("sum"),
          { value: `${(last?.json() ?? -1) + 1}` },
          { expect: version },
        );
        tx.send({ topic: "mails", value: record.value });
      };
      expect(await runOver(bank, range(20), count, options)).toBe("ok");
      expect(await runOver(bank, [], count, options)).toBe("ok");
      expect(await bank.history("sum")).toEqual(range(20).map(String));
      expect(texts(await bank.all("mails")).sort()).toEqual(range(20).map(String).sort());
    }),
  );

  it("drops only the output of a duplicate, and runs no handler twice", () =>
    inBank(async (bank) => {
      let calls = 0;
      const book = (record, tx) => {
        calls += 1;
        tx.append(
          bank.account("ada"),
          { value: record.value },
          { expect: "any", appendId: record.text() },
        );
        tx.send({ topic: "mails", value: record.value });
      };
      const ended = await runOver(bank, ["a", "a", "b", "a", "c"], book, {
        concurrency: 8,
        orderBy: "key",
      });
      expect([ended, calls, (await bank.history("ada")).sort()]).toEqual([
        "ok",
        5,
        ["a", "b", "c"],
      ]);
      expect(texts(await bank.all("mails")).sort()).toEqual(["a", "b", "c"]);
    }));

  it("ends at a conflict without retry, and keeps that input", () =>
    inBank(async (bank) => {
      const open = (version) => (_, tx) =>
        tx.append(bank.account("ada"), { value: version }, { expect: version });
      expect(await runOver(bank, [1, 2], open("none"))).toBe("VERSION_CONFLICT");
      expect(await runOver(bank, [], open("any"))).toBe("ok");
      expect(await bank.history("ada")).toEqual(["none", "any"]);
    }));
});

it("stores a text key in the form that its validator normalizes it to", () =>
  inBank(async ({ client, history }) => {
    const open = (schema, given) =>
      client
        .key(client.topic("accounts", { key: checkedText(schema), value: text() }), given)
        .append({ value: given }, { expect: "none" });
    const lower = z.string().toLowerCase();
    await open(lower, "Ada");
    await expect(open(lower, "ada")).rejects.toMatchObject({ code: "VERSION_CONFLICT" });
    expect(await history("ada")).toEqual(["Ada"]);

    const prefixed = (key) => `user-${key}`;
    await open(z.string().transform(prefixed), "bob");
    await open(z.string().length(3).transform(prefixed), "eve");
    expect([await history("bob"), await history("eve")]).toEqual([["bob"], ["eve"]]);
  }));

it("refuses an append whose key has another order of fields than one that it has written", () =>
  inBank(async ({ client, history }) => {
    const topic = () => client.topic("accounts", { key: json(), value: nullable(json()) });
    const append = (key, value = 1) =>
      client.key(topic(), key).append({ value }, { expect: "any" });
    const refused = {
      code: "INVALID_CONFIG_VALUE",
      message: expect.stringContaining("JSON.stringify"),
    };
    const [first, swapped] = [
      { flight: "LH1", seat: "7A" },
      { seat: "7A", flight: "LH1" },
    ];
    await append(swapped, null);
    await client.key(topic(), swapped).read();
    const outcomes = await Promise.allSettled([append(first), append(swapped)]);
    expect(outcomes).toMatchObject([{ status: "fulfilled" }, { reason: refused }]);
    await expect(
      client.transaction((tx) =>
        tx.append(client.key(topic(), swapped), { value: 1 }, { expect: "any" }),
      ),
    ).rejects.toMatchObject(refused);
    await append(swapped, null);
    await append({ flight: "LH2", seat: "1A" });
    await append({ seat: "7A", deck: 2 });

    await topic().send({ key: ["shop", { b: 1, a: 2 }], value: 1 });
    await expect(append(["shop", { a: 2, b: 1 }])).rejects.toMatchObject(refused);
    await client.key("accounts", JSON.stringify(swapped)).append({ value: "2" }, { expect: "any" });
    expect((await history(JSON.stringify(swapped))).filter(Boolean)).toEqual(["2"]);
  }));

it("names a way to a CBOR key with the other order", () =>
  inBank(async ({ client }) => {
    const topic = (key) => client.topic("accounts", { key, value: json() });
    const append = (log, value) => log.append({ value }, { expect: "any" });
    const swapped = client.key(topic(cbor()), { b: 2, a: 1 });
    await append(client.key(topic(cbor()), { a: 1, b: 2 }), 1);
    await expect(append(swapped, 2)).rejects.toThrow("cbor().serialize(key) as a bytes() key");
    await append(client.key(topic(bytes()), cbor().serialize({ b: 2, a: 1 })), 3);
    expect((await swapped.read()).records.map(({ value }) => value)).toEqual([3]);
  }));

it.each(["id", "jobId", "deduplication"])("advises appendId for a record's %s", (name) =>
  inBank(async ({ client }) => {
    const record = { value: "1", [name]: "x" };
    const options = { expect: "any" };
    const refused = { code: "INVALID_ARGUMENT", message: expect.stringContaining("appendId") };
    const typed = client.topic("accounts", { key: text(), value: json() });
    for (const log of [client.key("accounts", "ann"), client.key(typed, "ann")]) {
      await expect(log.append(record, options)).rejects.toMatchObject(refused);
      const inTransaction = client.transaction((tx) => tx.append(log, record, options));
      await expect(inTransaction).rejects.toMatchObject(refused);
    }
  }),
);

it("validates a text key, and warns once of keys that are JSON", () =>
  inBank(async ({ client, history, warnings }) => {
    const keyOf = (key, given) =>
      client.key(client.topic("accounts", { key, value: text() }), given);
    const checked = checkedText(z.string().startsWith("a"));
    await keyOf(checked, "ada").append({ value: "text" }, { expect: "none" });
    expect(() => keyOf(checked, "bob")).toThrow(
      expect.objectContaining({ code: "INVALID_RECORD" }),
    );
    keyOf(json(), ["shop", 7]);
    expect(warnings).toEqual([]);
    for (const _ of range(2)) {
      await keyOf(z.string(), "ada").append({ value: "json" }, { expect: "any" });
      keyOf(json(), { tenant: "shop", id: 7 });
    }
    expect([await history("ada"), await history('"ada"')]).toEqual([["text"], ["json", "json"]]);
    expect(warnings).toEqual([
      expect.stringContaining("checkedText"),
      expect.stringContaining("another order"),
    ]);
  }));

it.each([
  ["an append", (_, key, value) => key.append({ value }, { expect: "any", appendId: "pay-1" })],
  [
    "a transaction",
    (client, key, value) =>
      client.transaction((tx) => tx.append(key, { value }, { expect: "any", appendId: "pay-1" })),
  ],
])("warns once of %s that repeats an id with another value", (_, append) =>
  inBank(async ({ account, client, history, warnings }) => {
    const counts = [];
    for (const value of ["zahlt €5", "zahlt €5", "refund", null]) {
      await append(client, account("ada"), value);
      counts.push(warnings.filter((text) => text.includes("its own id")).length);
    }
    expect([counts, await history("ada")]).toEqual([[0, 0, 1, 1], ["zahlt €5"]]);
  }),
);
