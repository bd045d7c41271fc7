// The settings of a user's transaction and those of our statements do not reach each other.

import { once, outbox, schemaSql } from "@millrace/postgres";
import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { lacksPostgres } from "../../harnesses/outbox/postgres.js";
import {
  appliedIn,
  apply,
  openBroker,
  poolBeside,
  recordAt,
  routes,
  startRelay,
  transaction,
  useServer,
} from "./server.js";

const order = (value) => ({ topic: "orders", key: "k", value });
const ACME = `"Acme's"`;

describe.skipIf(lacksPostgres())("a tenant's settings", () => {
  const connectToEmpty = useServer();

  /** The tenant has a schema with our tables, and a role that may write only `applied`. */
  async function connect(route) {
    const pool = await connectToEmpty(route);
    await pool.query(`drop schema if exists ${ACME} cascade; drop role if exists tenant; create role tenant;
      create schema ${ACME}; grant usage on schema public, ${ACME} to tenant; grant insert on applied to tenant;
      set local search_path to ${ACME}, public; ${schemaSql}`);
    return pool;
  }
  const sendUnder = (pool, box, setting, value) =>
    transaction(pool, (tx) => tx.query(setting).then(() => box.send(tx, order(value))));
  const count = async (pool, table) => (await pool.query(`select from ${table}`)).rowCount;

  it.each(routes)("strand no row of the outbox, through %s", async (route) => {
    const pool = poolBeside(await connect(route), { max: 1 });
    const { client, values } = await openBroker();
    const box = outbox(client, pool);
    const path = `set local search_path to ${ACME}, public`;
    await expect(sendUnder(pool, box, path, "refused")).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      message: expect.stringContaining("box.ready()"),
    });
    await sendUnder(pool, box, "select", "plain");
    await box.ready();
    await sendUnder(pool, box, path, "with");
    await sendUnder(pool, box, `set local search_path to ${ACME}`, "without");
    startRelay(box);
    await expect.poll(values).toEqual(["plain", "with", "without"]);
  });

  it("need no preparation if the database has one outbox", async () => {
    const pool = await connect();
    await pool.query(`drop table ${ACME}.millrace_outbox`);
    const box = outbox((await openBroker()).client, pool);
    await sendUnder(pool, box, `set local search_path to ${ACME}, public`, "a");
    await pool.query(`set local search_path to ${ACME}; ${schemaSql}`);
    await sendUnder(pool, box, `set local search_path to ${ACME}, public`, "b");
    expect(await box.backlog()).toMatchObject({ count: 2 });
  });

  it("leave a pool the outbox of its own path", async () => {
    const pool = await connect();
    const { client, values } = await openBroker();
    const byLogin = poolBeside(pool, { options: `-c search_path=${ACME}` });
    const bySet = poolBeside(pool).on(
      "connect",
      (tx) => void tx.query(`set search_path to ${ACME}`),
    );
    await sendUnder(byLogin, outbox(client, byLogin), "select", "a");
    const box = outbox(client, bySet);
    await box.ready();
    await sendUnder(bySet, box, "set local search_path to public", "b");
    startRelay(box);
    await expect.poll(values).toEqual(["a", "b"]);
    expect(await count(pool, "public.millrace_outbox")).toBe(0);
  });

  it("keep their role in box.send", async () => {
    const pool = await connect();
    const box = outbox((await openBroker()).client, pool);
    await box.ready();
    const send = () => sendUnder(pool, box, "set local role tenant", "a");
    await expect(send()).rejects.toThrow("permission denied");
    await pool.query("grant insert on millrace_outbox to tenant");
    await send();
    expect(await box.backlog()).toMatchObject({ count: 1 });
  });

  it.each([
    ["PostgreSQL", "set local role tenant"],
    ["PostgreSQL", "set role tenant"],
    ["PostgreSQL", "set local session authorization tenant"],
    ["PgBouncer", `set local search_path to ${ACME}, public`],
    ["PgBouncer", `set search_path to ${ACME}, public; set role tenant`],
  ])("do not reach the rows of once, through %s: %s", async (route, setting) => {
    const pool = poolBeside(await connect(route), { max: 1 });
    await pool.query("grant insert on millrace_outbox to tenant");
    const { client } = await openBroker();
    const queue = client.queue(defineQueue("billing", { result: json(), retry: { attempts: 1 } }));
    const handler = once(pool, "billing", async ({ data }, tx) => {
      await tx.query(setting);
      await apply(tx, data);
      await outbox(client, pool).send(tx, order(data));
      return data;
    });
    void queue.work((job, context) => handler(job, context).then(() => handler(job, context)));
    for (const data of ["a", "b"]) {
      expect(await queue.result((await queue.add(data)).jobId)).toBe(data);
    }
    expect([await appliedIn(pool), await count(pool, "public.millrace_outbox")]).toEqual([
      ["a", "b"],
      2,
    ]);
  });

  it("leave a pool its own role", async () => {
    const direct = await connect();
    await direct.query("grant all on millrace_once to tenant");
    const pool = poolBeside(direct, { options: "-c role=tenant", max: 1 });
    const queue = (await openBroker()).client.queue(defineQueue("billing", { result: json() }));
    void queue.work(once(pool, "billing", (_, tx) => tx.query("set role none").then(() => 1)));
    expect(await queue.result((await queue.add({})).jobId)).toBe(1);
    expect((await pool.query("select current_user")).rows).toEqual([{ current_user: "tenant" }]);
  });

  it("still hold in the handler's deferred triggers", async () => {
    const pool = await connect();
    await pool.query(`create table orders (); grant insert on orders to tenant;
      create function note() returns trigger language plpgsql as 'begin insert into applied values (current_user); return null; end';
      create constraint trigger note after insert on orders initially deferred for each row execute function note()`);
    await once(pool, "billing", (_, tx) =>
      tx.query("set local role tenant; insert into orders default values"),
    )(recordAt(0));
    expect(await appliedIn(pool)).toEqual(["tenant"]);
  });

  it("are the only timeouts in a handler", async () => {
    const onConnect = (tx) => tx.query("set lock_timeout = '7s'");
    const pool = poolBeside(await connect(), { onConnect, max: 1 });
    await outbox((await openBroker()).client, pool).backlog();
    const show =
      "select current_setting('lock_timeout') || ' ' || current_setting('statement_timeout')";
    await once(pool, "billing", (_, tx) => tx.query(`insert into applied ${show}`))(recordAt(0));
    expect(await appliedIn(pool)).toEqual(["7s 0"]);
  });

  it("may be serializable, and the steps of different jobs do not conflict", async () => {
    const options = "-c default_transaction_isolation=serializable";
    const pool = poolBeside(await connect(), { options });
    const definition = defineQueue("billing", {
      steps: true,
      result: json(),
      retry: { attempts: 1 },
    });
    const queue = (await openBroker()).client.queue(definition);
    // Each transaction begins and commits within the one before it.
    const save = once(pool, "billing", async ({ data }, tx) => {
      await apply(tx, data);
      return data.length < 3 ? await queue.result((await queue.add(`${data}a`)).jobId) : 1;
    });
    void queue.work((job, context) => job.step("save", () => save(job, context)), {
      concurrency: 3,
    });
    expect(await queue.result((await queue.add("a")).jobId)).toBe(1);
    expect(await appliedIn(pool)).toEqual(["a", "aa", "aaa"]);
  });

  it("get every index from schemaSql, which locks no table that exists", async () => {
    const pool = await connect();
    expect(await count(pool, "pg_indexes where tablename like 'millrace%'")).toBe(12);
    await transaction(pool, async (tx) => {
      await tx.query("lock millrace_outbox, millrace_once");
      await pool.query(`set local lock_timeout = 1000; ${schemaSql}`);
    });
  });
});
