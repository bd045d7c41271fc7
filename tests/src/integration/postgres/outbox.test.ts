// The outbox and its relay, on a real PostgreSQL and a real broker.

import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { once, outbox } from "@millrace/postgres";
import { createTestBroker, createTestCluster } from "@millrace/testing";
import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import createKnex from "knex";
import { CompiledQuery, Kysely, PostgresDialect } from "kysely";
import { defineQueue, json } from "millrace";
import { describe, expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { lacksPostgres } from "../../harnesses/outbox/postgres.js";
import { appliedIn, apply, routes, transaction, useServer } from "./server.js";

const order = (value, key = null) => ({ topic: "orders", key, value });
const range = (length) => Array.from({ length }, (_, index) => `${index}`);

describe.skipIf(lacksPostgres())("an outbox", () => {
  const connect = useServer();

  async function open(pool, options = {}) {
    const broker = await createTestBroker();
    await broker.createTopic("orders", { partitions: 1 });
    const client = broker.client(options);
    const box = outbox(client, pool);
    const stop = new AbortController();
    const relays = [];
    onTestFinished(async () => {
      stop.abort();
      await Promise.all(relays);
      await broker.close();
    });
    return {
      ...{ box, broker, client },
      relay: (more) => void relays.push(box.relay({ signal: stop.signal, pollMs: 5, ...more })),
      sent: () => expect.poll(async () => (await box.backlog()).count).toBe(0),
      values: async () => (await broker.records("orders")).map((record) => record.text()),
    };
  }

  it.each(routes)(
    "sends exactly the committed rows through %s, also one whose commit comes late",
    async (route) => {
      const pool = await connect(route);
      const { box, broker, relay, sent, values } = await open(pool);
      relay();
      relay();
      const bytes = Uint8Array.of(0, 255, 39);
      const headers = [
        { key: "a\0", value: bytes },
        { key: "b", value: null },
      ];
      await transaction(pool, async (late) => {
        await box.send(late, { ...order("late", bytes), headers, recordId: "own", timestamp: 7 });
        await transaction(pool, (tx) => box.send(tx, order("undone")), "rollback");
        await transaction(pool, (tx) => box.send(tx, order(null)));
        await expect.poll(values).toEqual([null]);
      });
      await sent();
      const [first, record, ...rest] = await broker.records("orders");
      expect([first.recordId, rest]).toEqual([expect.stringMatching(/^[\da-f-]{36}$/), []]);
      expect([record.text(), [...record.key], record.recordId, record.timestamp]).toEqual([
        "late",
        [...bytes],
        "own",
        7,
      ]);
      expect(
        record.headers.slice(0, 2).map(({ key, value }) => [key, value && [...value]]),
      ).toEqual([
        ["a\0", [...bytes]],
        ["b", null],
      ]);
    },
  );

  it("keeps the order of one key's many rows, and stores each once after a resend", async () => {
    const pool = await connect();
    const { box, broker, relay, sent, values } = await open(pool);
    await transaction(pool, async (tx) => {
      for (const value of range(1_200)) {
        await box.send(tx, order(value, "hot"));
      }
    });
    relay();
    relay();
    await sent();
    expect(await box.resend({ since: new Date(0) })).toBe(1_200);
    await sent();
    expect(await values()).toEqual(range(1_200));
    expect(
      (await broker.records("orders")).filter((record) => !record.header("__send.id")),
    ).toEqual([]);
  });

  it.each([2, 9])(
    "stores each of %i rows with the same id once, also after a resend",
    async (count) => {
      const pool = await connect();
      const { box, client, relay, sent, values } = await open(pool);
      const syncs = defineQueue("syncs", { result: json() });
      const own = { id: "sync-7", key: "7" };
      await transaction(pool, async (tx) => {
        for (const value of range(count)) {
          await box.send(tx, { ...order("same", "7"), recordId: own.id });
          await box.add(tx, syncs, value, own);
        }
      });
      relay();
      await sent();
      await box.resend({ since: new Date(0) });
      await sent();
      expect(await values()).toEqual(Array(count).fill("same"));
      const [queue, done] = [client.queue(syncs), []];
      void queue.work(once(pool, "syncs", ({ data }) => done.push(data) && data));
      await expect.poll(() => queue.counts()).toMatchObject({ waiting: 0, running: 0 });
      expect(done).toEqual(range(count));
      expect(await queue.result(own.id)).toBe(`${count - 1}`);
      await expect(
        transaction(pool, (tx) => box.add(tx, syncs, "", { ...own, delayMs: 5 })),
      ).rejects.toThrow("cannot have an id of your own");
    },
  );

  it("holds back only the key of a refused row, until the topic takes it", async () => {
    const pool = await connect();
    const warnings = [];
    const logger = {
      debug() {},
      info() {},
      warn: (...parts) => warnings.push(JSON.stringify(parts)),
      error() {},
    };
    const { box, client, relay, sent, values } = await open(pool, { logger });
    const setLimit = (bytes) =>
      client
        .admin()
        .alterConfigs([
          { resource: { topic: "orders" }, change: { set: { "max.message.bytes": bytes } } },
        ]);
    await setLimit(2_000);
    const large = "x".repeat(3_000);
    await transaction(pool, async (tx) => {
      for (const record of [
        order("before", "a"),
        order(large, "a"),
        ...range(5).map((value) => order(value, "a")),
        order("other", "b"),
      ]) {
        await box.send(tx, record);
      }
    });
    relay();
    await expect
      .poll(() => box.backlog())
      .toMatchObject({ count: 6, failed: 1, error: expect.stringMatching(/bytes/) });
    await transaction(pool, (tx) =>
      Promise.all([box.send(tx, order("last", "a")), box.send(tx, order("later", "b"))]),
    );
    await expect.poll(values).toEqual(["before", "other", "later"]);
    expect(warnings.join()).toContain("holds back the later rows");
    await setLimit(10_000);
    await sent();
    expect((await values()).slice(3)).toEqual([large, ...range(5), "last"]);
  });

  it("sends other rows while a partition is offline, and names a missing topic", async () => {
    const pool = await connect();
    await using cluster = await createTestCluster();
    const client = cluster.client();
    await client.admin().createTopic("lonely", { partitions: 1, replicationFactor: 1 });
    await client.admin().createTopic("orders");
    const box = outbox(client, pool);
    const leader = await cluster.leader("lonely");
    await leader.kill();
    await client.producer().send(order("first"));
    await transaction(pool, async (tx) => {
      for (const topic of ["missing", "lonely", "orders"]) {
        await box.send(tx, { ...order("a"), topic });
      }
    });
    const stop = new AbortController();
    const relay = box.relay({ signal: stop.signal });
    const errors = async () =>
      (
        await pool.query(
          "select error from millrace_outbox where sent_at is null order by position",
        )
      ).rows;
    await expect
      .poll(errors, { timeout: 30_000 })
      .toEqual([
        { error: expect.stringMatching(/missing/) },
        { error: expect.stringMatching(/within 1000 ms/) },
      ]);
    await leader.restart();
    await expect.poll(errors, { timeout: 40_000 }).toHaveLength(1);
    stop.abort();
    await relay;
    expect(await cluster.records("lonely")).toHaveLength(1);
  }, 90_000);

  it("sends a new row behind thousands that wait for an offline partition", async () => {
    const pool = await connect();
    await using cluster = await createTestCluster();
    const client = cluster.client();
    await client.admin().createTopic("lonely", { partitions: 1, replicationFactor: 1 });
    await client.admin().createTopic("orders");
    const box = outbox(client, pool);
    await (await cluster.leader("lonely")).kill();
    await client.producer().send(order("first"));
    await pool.query(`insert into millrace_outbox (id, topic, headers, options, attempts, retry_at)
      select gen_random_uuid(), 'lonely', '[]', '{}', 4, now() from generate_series(1, 5000)`);
    await transaction(pool, (tx) => box.send(tx, order("new")));
    const stop = new AbortController();
    const relay = box.relay({ signal: stop.signal });
    try {
      await expect.poll(async () => (await box.backlog()).count, { timeout: 30_000 }).toBe(5_000);
    } finally {
      stop.abort();
      await relay;
    }
  }, 90_000);

  it("adds jobs with their options, and creates their queue", async () => {
    const pool = await connect();
    const { box, client, relay, sent } = await open(pool);
    const emails = defineQueue("emails", { data: z.object({ to: z.string() }), prioritized: true });
    const dueAt = Date.now() + 3_600_000;
    const [now, later] = await transaction(pool, async (tx) => [
      await box.add(tx, emails, { to: "ada" }, { key: "acme", priority: 3, ttlMs: "1h" }),
      await box.add(tx, emails, { to: "bob" }, { deliverAt: dueAt }),
    ]);
    relay();
    await sent();
    const queue = client.queue(emails);
    expect(await queue.job(now.jobId)).toMatchObject({
      state: "waiting",
      priority: 3,
      data: { to: "ada" },
    });
    expect(await queue.job(later.jobId)).toMatchObject({ state: "delayed", deliverAt: dueAt });
    expect(await client.admin().queues.settings("emails")).toMatchObject({ prioritized: true });
  });

  it("refuses bad input before it writes, and names a missing table", async () => {
    const pool = await connect();
    const { box } = await open(pool);
    const emails = defineQueue("emails", { data: z.object({ to: z.string() }) });
    await expect(box.send(pool, order("a"))).rejects.toThrow("a pool would commit");
    const idle = await pool.connect();
    await expect(box.send(idle, order("a"))).rejects.toThrow("has no open transaction");
    idle.release();
    await transaction(pool, async (tx) => {
      await expect(box.send(tx, order({}))).rejects.toThrow("value: expected a string");
      await expect(box.send(tx, { ...order("a"), topic: "new orders" })).rejects.toThrow(
        'topic: the name "new orders" may only hold',
      );
      await expect(box.send(() => undefined, order("a"))).rejects.toThrow(
        "must return the promise",
      );
      await expect(
        box.send(tx, { ...order("a"), recordId: "a", delayMs: 5, replace: true }),
      ).rejects.toThrow("replace:");
      await expect(box.add(tx, emails, { to: 7 })).rejects.toMatchObject({
        code: "INVALID_RECORD",
      });
      await expect(box.add(tx, emails, { to: "a" }, { id: "a", unique: true })).rejects.toThrow(
        "unique:",
      );
    });
    expect(await box.backlog()).toEqual({ count: 0, ageMs: 0, failed: 0, error: undefined });
    await pool.query("drop table millrace_outbox");
    await expect(box.relay()).rejects.toThrow("schemaSql");
  });

  it("outlasts the loss of its broker and of its connections, and deletes old rows", async () => {
    const pool = await connect();
    const { box, broker, relay, sent, values } = await open(pool);
    await pool.query(`insert into millrace_outbox (id, topic, headers, options, sent_at)
      select gen_random_uuid(), 'orders', '[]', '{}', now() - interval '1 day' * (6 + sign(n) * 2) from generate_series(0, 2500) n`);
    relay();
    await expect
      .poll(async () => (await pool.query("select from millrace_outbox")).rowCount)
      .toBe(1);
    await broker.kill();
    await transaction(pool, (tx) => box.send(tx, order("a")));
    const endRound = "select pg_terminate_backend(pid) from pg_locks where locktype = 'advisory'";
    await expect.poll(async () => (await pool.query(endRound)).rowCount).toBe(1);
    await broker.restart();
    await sent();
    expect(await values()).toEqual(["a"]);
  });

  it("recovers what a new cluster lacks, and `once` applies none of it twice", async () => {
    const pool = await connect();
    const handler = once(pool, "revenue", (record, tx) => apply(tx, record.text()));
    for (const value of ["old", "new"]) {
      const { box, broker, client, sent } = await open(pool);
      await transaction(pool, (tx) => box.send(tx, order(value)));
      await transaction(pool, (tx) => box.send(tx, { ...order(`${value}, delayed`), delayMs: 1 }));
      expect(await box.resend({ since: new Date(0) })).toBe(value === "old" ? 0 : 2);
      const relay = box.relay();
      await sent();
      await expect.poll(() => broker.records("orders")).toHaveLength(value === "old" ? 2 : 4);
      for (const record of await broker.records("orders")) {
        await handler(record);
      }
      await client.close();
      await relay;
    }
    expect(await appliedIn(pool)).toEqual(["new", "new, delayed", "old", "old, delayed"]);
  });

  it("runs the guide's program", async () => {
    const pool = await connect();
    await using broker = await createTestBroker();
    const guide = readFileSync(
      new URL("../../../../docs/guides/postgres.md", import.meta.url),
      "utf8",
    );
    const code = /```js\n([^`]+)```/.exec(guide)[1].replace("ws://127.0.0.1:9092", broker.url);
    const cwd = new URL("../../../", import.meta.url);
    const program = spawn(process.execPath, ["--input-type=module", "-e", code], {
      cwd,
      stdio: ["ignore", "ignore", "inherit"],
    });
    onTestFinished(() => void program.kill("SIGKILL"));
    const invoices = () =>
      pool.query("select total from invoices").then(
        ({ rows }) => rows,
        () => [],
      );
    await expect.poll(invoices).toEqual([{ total: 40 }]);
    program.kill("SIGTERM");
    expect(await new Promise((resolve) => program.on("close", resolve))).toBe(0);
  });

  it("takes the transactions of Drizzle, Knex and Kysely", async () => {
    const pool = await connect("PgBouncer");
    const { box, relay, sent, values } = await open(pool);
    const knex = createKnex({
      client: "pg",
      connection: { host: pool.options.host, port: pool.options.port },
    });
    onTestFinished(() => knex.destroy());
    const kysely = new Kysely({ dialect: new PostgresDialect({ pool }) });
    const libraries = {
      drizzle: (work) =>
        drizzle(pool).transaction((tx) =>
          work((text, values) => tx.execute(sql(text.split(/\$\d/), ...values))),
        ),
      knex: (work) =>
        knex.transaction((tx) =>
          work((text, values) => tx.raw(text.replace(/\$\d/g, "?"), values)),
        ),
      kysely: (work) =>
        kysely
          .transaction()
          .execute((tx) =>
            work((text, values) => tx.executeQuery(CompiledQuery.raw(text, values))),
          ),
    };
    for (const [name, inTransaction] of Object.entries(libraries)) {
      await inTransaction((tx) => box.send(tx, order(name)));
      const undone = inTransaction((tx) =>
        box.send(tx, order("undone")).then(() => Promise.reject(new Error("undone"))),
      );
      await expect(undone).rejects.toThrow("undone");
    }
    relay();
    await sent();
    expect(await values()).toEqual(Object.keys(libraries));
  });
});
