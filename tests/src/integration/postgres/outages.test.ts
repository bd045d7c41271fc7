// `once` and the relay while PostgreSQL is unreachable, silent or locked.

import { once, outbox } from "@millrace/postgres";
import { defineQueue, json } from "millrace";
import { describe, expect, it, onTestFinished } from "vitest";
import { lacksPostgres } from "../../harnesses/outbox/postgres.js";
import { networkTo } from "./network.js";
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
const retry = { attempts: 1 };
const SLOWLY = { timeout: 40_000 };

describe.skipIf(lacksPostgres())("an outage of PostgreSQL", { timeout: 60_000 }, () => {
  const connect = useServer();

  /** Opens a transaction of `once` that stays open, as that of a frozen worker. Returns what ends it. */
  async function freeze(pool, record, options) {
    const [begun, thawed] = [Promise.withResolvers(), Promise.withResolvers()];
    const hang = () => {
      begun.resolve();
      return thawed.promise;
    };
    const ended = once(pool, "billing", hang, options)(record).catch(() => undefined);
    await begun.promise;
    const thaw = () => {
      thawed.reject(new Error("the worker has ended"));
      return ended;
    };
    onTestFinished(thaw);
    return thaw;
  }

  it.each([
    ["a job", {}, (_, save) => save()],
    ["a step", { steps: true }, (job, save) => job.step("save", save)],
    ["a job with steps", { steps: true }, (job, save) => job.step("first", () => 1).then(save)],
  ])("costs %s no attempt, and runs nothing behind its call", async (_, options, around) => {
    const pool = await connect();
    const network = await networkTo(pool);
    const { client, warnings } = await openBroker();
    const queue = client.queue(defineQueue("billing", { retry, result: json(), ...options }));
    const handler = once(network.pool, "billing", (job, tx) => apply(tx, job.data).then(() => 1));
    const [seen, passed] = [new Set(), []];
    network.state = "refused";
    void queue.work(async (job, context) => {
      seen.add(job.data);
      await around(job, () => handler(job, context));
      return passed.push(job.data) && job.attempt;
    });
    const jobs = [await queue.add("a"), await queue.add("b")];
    await expect.poll(() => queue.counts()).toMatchObject({ waiting: 0, running: 0, failed: 0 });
    expect([seen.size, passed]).toEqual([2, []]);
    network.state = "open";
    expect(await Promise.all(jobs.map(({ jobId }) => queue.result(jobId)))).toEqual([1, 1]);
    expect(await appliedIn(pool)).toEqual(["a", "b"]);
    expect(warnings).toEqual([expect.stringContaining("cannot use its database")]);
  });

  it("lets a consumer's record wait in its place", async () => {
    const pool = await connect();
    const network = await networkTo(pool);
    const { client } = await openBroker();
    await client.producer().send([order("a"), order("b")]);
    const seen = [];
    const handler = once(network.pool, "billing", (record, _, { attempt }) =>
      seen.push([record.text(), attempt]),
    );
    network.state = "refused";
    process.once("warning", () => Object.assign(network, { state: "open" }));
    void client.consumer({ group: "billing", topics: "orders" }).run(handler, { retry });
    await expect
      .poll(() => seen)
      .toEqual([
        ["a", 1],
        ["b", 1],
      ]);
  });

  it.each([
    ["throws", (saving) => saving],
    ["catches the error", (saving) => saving.catch(() => undefined)],
  ])("ends a run at its signal, and keeps the record of a handler that %s", async (_, around) => {
    const pool = await connect();
    const network = await networkTo(pool);
    const { client } = await openBroker();
    await client.producer().send(order("a"));
    const save = once(network.pool, "billing", (record, tx) => apply(tx, record.text()));
    const consumer = client.consumer({ group: "billing", topics: "orders" });
    const stop = new AbortController();
    network.state = "refused";
    const handler = (record, context) => {
      stop.abort();
      return around(save(record, context));
    };
    await consumer.run(handler, { retry, deadLetter: "dead", signal: stop.signal });
    network.state = "open";
    void consumer.run(save);
    await expect.poll(() => appliedIn(pool)).toEqual(["a"]);
  });

  it("finds the outcome of a commit whose response is lost", async () => {
    const pool = await connect();
    const network = await networkTo(pool);
    const { client } = await openBroker();
    const queue = client.queue(defineQueue("billing", { retry, result: json() }));
    let calls = 0;
    network.cutAfter("close millrace_once");
    void queue.work(once(network.pool, "billing", (_, tx) => apply(tx, "a").then(() => ++calls)));
    expect(await queue.result((await queue.add({})).jobId)).toBe(1);
    expect([calls, await appliedIn(pool)]).toEqual([1, ["a"]]);
  });

  it("fails a job whose handler always loses its connection", async () => {
    const pool = await connect();
    const { client } = await openBroker();
    const queue = client.queue(defineQueue("billing", { retry, result: json() }));
    let calls = 0;
    const end = (_, tx) => tx.query("select pg_terminate_backend(pg_backend_pid()), $1", [++calls]);
    void queue.work(once(pool, "billing", end));
    await expect(queue.result((await queue.add({})).jobId)).rejects.toThrow("terminating");
    expect(calls).toBe(3);
  });

  it.each([
    ["PostgreSQL", undefined],
    ["PgBouncer", undefined],
    ["PostgreSQL", 200],
  ])(
    "lets other jobs pass that of a frozen worker, through %s with timeoutMs %s",
    async (route, timeoutMs) => {
      const pool = await connect(route);
      const { client, warnings } = await openBroker();
      const queue = client.queue(defineQueue("billing", { retry, partitions: 1 }));
      const thaw = await freeze(pool, { ...recordAt(0), topic: "billing" }, { id: () => "a" });
      await queue.add("a");
      const handler = once(pool, "billing", (job, tx) => apply(tx, job.data), {
        id: (job) => job.data,
      });
      const seen = [];
      void queue.work((job, context) => seen.push(job.data) && handler(job, context), {
        timeoutMs,
      });
      await expect.poll(() => warnings.join()).toContain("waits for a lock");
      if (timeoutMs === undefined) {
        await queue.add("b");
        await expect.poll(() => appliedIn(pool)).toEqual(["b"]);
      }
      await thaw();
      await expect.poll(() => appliedIn(pool), SLOWLY).toContain("a");
    },
  );

  it("lets the steps of one job wait for each other", async () => {
    const pool = await connect();
    const { client, warnings } = await openBroker();
    const queue = client.queue(defineQueue("billing", { retry, steps: true, result: json() }));
    const save = once(pool, "billing", (_, tx) => tx.query("select pg_sleep(0.8)").then(() => 1));
    void queue.work((job, context) =>
      Promise.all(["a", "b"].map((it) => job.step(it, () => save(job, context)))),
    );
    expect([await queue.result((await queue.add({})).jobId), warnings]).toEqual([[1, 1], []]);
  });

  it.each(routes)("leaves no connection behind aborted waits, through %s", async (route) => {
    const pool = await connect(route);
    await freeze(pool, recordAt(0));
    const handler = once(poolBeside(pool, { max: 2 }), "billing", () => undefined);
    for (let count = 0; count < 5; count++) {
      await expect(handler(recordAt(0), { signal: AbortSignal.timeout(50) })).rejects.toMatchObject(
        { name: "TimeoutError" },
      );
    }
    const waiting = "select from pg_stat_activity where wait_event_type = 'Lock'";
    await expect.poll(async () => (await pool.query(waiting)).rowCount).toBe(0);
  });

  it("names a pool that its handlers have exhausted", async () => {
    const pool = poolBeside(await connect(), { max: 1 });
    const { client, warnings } = await openBroker();
    const queue = client.queue(defineQueue("billing"));
    await queue.add({});
    const isNamed = () =>
      expect.poll(() => warnings.join(), SLOWLY).toContain("pool has no free connection");
    void queue.work(once(pool, "billing", () => Promise.race([pool.query("select"), isNamed()])));
    await isNamed();
  });

  it("ends the statements and the logins that a silent server does not answer", async () => {
    const pool = await connect();
    const { client, values, warnings } = await openBroker();
    const [ofRelay, ofWorker, ofLogin] = [
      await networkTo(pool),
      await networkTo(pool),
      await networkTo(pool, { max: 1 }),
    ];
    const box = outbox(client, pool);
    const stop = startRelay(outbox(client, ofRelay.pool));
    await transaction(pool, (tx) => box.send(tx, order("a")));
    await expect.poll(() => box.backlog()).toMatchObject({ count: 0 });
    await ofWorker.pool.query("select");
    ofRelay.vanish();
    ofWorker.vanish();
    ofLogin.state = "silent";
    for (const [name, network] of Object.entries({ ofWorker, ofLogin })) {
      const queue = client.queue(defineQueue(name, { retry }));
      await queue.add({});
      void queue.work(once(network.pool, name, (_, tx) => apply(tx, name)));
    }
    await expect.poll(ofLogin.openCount).toBe(1);
    ofLogin.state = "open";
    await transaction(pool, (tx) => box.send(tx, order("b")));
    await expect.poll(values, SLOWLY).toEqual(["a", "b"]);
    await expect.poll(() => appliedIn(pool), SLOWLY).toEqual(["ofLogin", "ofWorker"]);
    expect(warnings.join()).toContain("has not responded");
    expect(ofLogin.pool.options.connectionTimeoutMillis).toBeUndefined();

    ofRelay.vanish();
    await expect.poll(() => ofRelay.pool.idleCount).toBe(0);
    await stop();
    await expect.poll(ofRelay.openCount).toBe(0);
  });
});
