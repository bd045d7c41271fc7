// Millrace sends and acknowledges only what PostgreSQL has made durable.

import { once, outbox } from "@millrace/postgres";
import { defineQueue } from "millrace";
import { describe, expect, it, onTestFinished } from "vitest";
import { lacksPostgres } from "../../harnesses/outbox/postgres.js";
import { millrace } from "../../support/cli/millrace.js";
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
const logEnd = async (tx) =>
  (await tx.query("select pg_current_wal_insert_lsn() as at")).rows[0].at;
const isFlushed = async (pool, at) =>
  (await pool.query("select pg_current_wal_flush_lsn() >= $1 as is", [at])).rows[0].is;

describe.skipIf(lacksPostgres())("with synchronous_commit = off", () => {
  const connect = useServer({ synchronous_commit: "off", wal_writer_delay: "10s" });

  /** Lets each durable commit wait for a standby that does not exist. Returns what ends that. */
  async function loseStandby(pool) {
    const set = async (names) => {
      await pool.query(`alter system set synchronous_standby_names = '${names}'`);
      await pool.query("select pg_reload_conf(), pg_sleep(0.5)");
    };
    onTestFinished(() => set(""));
    await set("absent");
    return () => set("");
  }
  const stalled = async (pool) =>
    (await pool.query("select from pg_stat_activity where wait_event = 'SyncRep'")).rowCount;

  it.each(routes)("once returns when its commit is on disk, through %s", async (route) => {
    const pool = await connect(route);
    let at: string | undefined;
    const handler = once(pool, "billing", async (_, tx) => {
      await tx.query("set local synchronous_commit = off");
      await apply(tx, "a");
      at = await logEnd(tx);
    });
    await handler(recordAt(0));
    expect(await isFlushed(pool, at)).toBe(true);
    expect((await pool.query("show synchronous_commit")).rows).toEqual([
      { synchronous_commit: "off" },
    ]);
  });

  it("once skips a record when the row that it has found is on disk", async () => {
    const pool = await connect();
    const handler = once(pool, "billing", (_, tx) => apply(tx, "a"));
    await handler(recordAt(0));
    const at = await transaction(pool, async (tx) => {
      await tx.query(
        "with old as (delete from millrace_once returning *) insert into millrace_once select * from old",
      );
      return await logEnd(tx);
    });
    await handler(recordAt(0));
    expect([await isFlushed(pool, at), await appliedIn(pool)]).toEqual([true, ["a"]]);
  });

  it("the relay sends a row when a synchronous standby has it", async () => {
    const pool = await connect();
    const { client, values } = await openBroker();
    const box = outbox(client, pool);
    startRelay(box);
    startRelay(box);
    const recover = await loseStandby(pool);
    await transaction(pool, (tx) => box.send(tx, order("a")));
    await expect.poll(() => stalled(pool)).toBe(1);
    expect(await values()).toEqual([]);
    await recover();
    await expect.poll(values).toEqual(["a"]);
  });

  it("once neither cancels a commit that waits for a standby, nor adds further ones", async () => {
    const pool = await connect();
    const { client, warnings } = await openBroker();
    const queue = client.queue(defineQueue("billing", { retry: { attempts: 1 } }));
    await Promise.all(["a", "b", "c"].map((it) => queue.add(it)));
    const recover = await loseStandby(pool);
    const hasty = poolBeside(pool, { query_timeout: 1_500, statement_timeout: 1_000 });
    let postponed = 0;
    const handler = once(hasty, "billing", (job, tx) => apply(tx, job.data));
    void queue.work((job, context) =>
      handler(job, context).catch((error) => {
        postponed += 1;
        throw error;
      }),
    );
    await expect.poll(() => postponed).toBeGreaterThanOrEqual(3);
    expect([await stalled(pool), await appliedIn(pool)]).toEqual([1, []]);
    expect(warnings.join()).toContain("cannot use its database");
    await recover();
    await expect.poll(() => appliedIn(pool), { timeout: 20_000 }).toEqual(["a", "b", "c"]);
    expect(await queue.counts()).toMatchObject({ failed: 0 });
    await client.close();
  });

  it("a reset of a queue's group brings back the writes that a promoted standby lacks", async () => {
    const pool = await connect();
    const { broker } = await openBroker();
    const billing = defineQueue("billing");
    const handler = once(pool, "billing", (job, tx) => apply(tx, job.data));
    const workOff = async (added, expected) => {
      await using client = broker.client();
      const queue = client.queue(billing);
      await Promise.all(added.map((it) => queue.add(it)));
      void queue.work(handler);
      await expect.poll(() => appliedIn(pool)).toEqual(expected);
      await expect.poll(() => queue.counts()).toMatchObject({ waiting: 0, running: 0 });
    };
    await workOff(["a"], ["a"]);
    await pool.query("create table standby as select * from millrace_once");
    await workOff(["b"], ["a", "b"]);
    await pool.query(
      "delete from applied where text = 'b'; delete from millrace_once where hash not in (select hash from standby)",
    );
    const reset = ["groups", "reset-offsets", "billing", "--to", "earliest", "--yes"];
    const { code, stderr } = await millrace([...reset, "-b", broker.url]);
    expect(code, stderr).toBe(0);
    await workOff([], ["a", "b"]);
    expect(await appliedIn(pool)).toEqual(["a", "b"]);
  });

  it.each([
    ["is read-only", "-c default_transaction_read_only=on", "read-only transaction"],
    ["denies its marks", "-c role=reader", "permission denied"],
  ])("the relay sends nothing while its database %s", async (_, options, reason) => {
    const pool = await connect();
    const { client, values, warnings } = await openBroker();
    await pool.query(`drop role if exists reader; create role reader; grant usage on schema public to reader;
      grant select, update (attempts) on millrace_outbox to reader`);
    await transaction(pool, (tx) => outbox(client, pool).send(tx, order("a")));
    const stop = startRelay(outbox(client, poolBeside(pool, { options })));
    await expect.poll(() => warnings.find((it) => it.includes("cannot use"))).toContain(reason);
    await stop();
    expect(await values()).toEqual([]);
  });
});
