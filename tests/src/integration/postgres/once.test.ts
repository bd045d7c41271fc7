// `once` on a real PostgreSQL. The records of disasters come from simulated clusters, and are handled afterwards.

import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "@millrace/postgres";
import { silentLogger } from "@millrace/runtime";
import { createTestBroker } from "@millrace/testing";
import { defineQueue, json, originalOf } from "millrace";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { lacksPostgres } from "../../harnesses/outbox/postgres.js";
import { millrace } from "../../support/cli/millrace.js";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";
import { withSites } from "../mirrors/sites.js";
import { appliedIn, apply, routes, useServer } from "./server.js";

const MINUTE = 60_000;
const order = (value, more) => ({ topic: "orders", key: "k", value, ...more });

async function read(site, topics = "orders") {
  await using client = clientOf(site);
  const records = [];
  for await (const record of client
    .consumer({ topics, from: "earliest" })
    .records({ until: "end" })) {
    records.push(record.copy());
  }
  return records;
}

async function send(site, ...records) {
  await using client = clientOf(site);
  await client.producer().send(records);
}

describe.skipIf(lacksPostgres())("once", () => {
  const connect = useServer();

  async function applied(records, options) {
    const pool = await connect();
    const handler = once(pool, "revenue", (record, tx) => apply(tx, record.text()), options);
    for (const record of records) {
      await handler(record);
    }
    return await appliedIn(pool);
  }

  it("loses nothing and repeats nothing over two restores", async () => {
    const records = [];
    const expected = ["before", "delayed"];
    await World.run(async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic("orders", { partitions: 1 });
      await send(prod, order("before"), order("delayed", { delayMs: MINUTE }));
      await prod.admin.backups.create();
      const objects = new Map(world.store.objects);
      for (const life of [0, 1, 2]) {
        for (const key of [...world.store.objects.keys()].filter((each) => !objects.has(each))) {
          world.store.objects.delete(key);
        }
        const site = life === 0 ? prod : (await world.restore()).site;
        await simulation.sleep(life * 5_000);
        // These get the same offsets in each life.
        await send(site, order("equal"), order(`dated ${life}`, { timestamp: 5 }));
        for (const _ of [0, 1]) {
          await send(site, order("debounced", { recordId: "d", delayMs: 100, replace: true }));
          await simulation.sleep(MINUTE / 2 + 1_000);
        }
        expected.push("equal", `dated ${life}`, "debounced", "debounced");
        records.push(...(await read(site)));
      }
    });
    expect(records.filter((record) => record.text() === "delayed")).toHaveLength(3);
    expect(await applied(records)).toEqual(expected.sort());
  });

  it.each([
    [0, 0],
    [10 * MINUTE, 1],
  ])(
    "applies the run of a schedule that is restored %i ms later, only if it has missed a time",
    async (downMs, more) => {
      let [before, after] = [[], []];
      await World.run(async (world) => {
        const { prod, simulation } = world;
        await prod.admin.createTopic("orders", { partitions: 1 });
        await prod.admin.schedules.upsert({
          id: "tick",
          topic: "orders",
          everyMs: 5 * MINUTE,
          value: "tick",
        });
        await prod.admin.backups.create();
        const objects = new Map(world.store.objects);
        while (before.length < 3) {
          await simulation.sleep(MINUTE);
          before = await read(prod);
        }
        await simulation.sleep(downMs);
        for (const key of [...world.store.objects.keys()].filter((each) => !objects.has(each))) {
          world.store.objects.delete(key);
        }
        // A new machine's clock starts at the simulation's beginning.
        const machine = simulation.node("new1-1");
        machine.jumpClock(prod.client.runtime.clock.nowMs() - machine.runtime().clock.nowMs());
        const { site } = await world.restore();
        await simulation.sleep(MINUTE);
        after = await read(site);
      });
      expect(after).toHaveLength(1);
      expect(await applied([...before, ...after])).toHaveLength(3 + more);
    },
  );

  it.each([{}, { now: true }, { now: true, consistent: true }])(
    "follows a promotion with %j",
    async (how) => {
      const records = [];
      await withSites(async ({ eu, simulation, us }) => {
        await us.admin.mirrors.create("orders", { from: eu.address });
        await send(eu, order("before"), order("delayed", { delayMs: MINUTE }));
        await simulation.sleep(15_000);
        await us.admin.mirrors.promote("orders", how);
        await send(us, order("after"));
        await simulation.sleep(2 * MINUTE);
        records.push(...(await read(eu)), ...(await read(us)));
      });
      expect(await applied(records)).toEqual(["after", "before", "delayed"]);
    },
  );

  it("applies the records of a recreated topic, and those that have inherited a delayed record's headers", async () => {
    const records = [];
    await World.run(async ({ prod, simulation }) => {
      await prod.admin.createTopic("parts");
      for (const _ of [0, 1]) {
        await prod.admin.createTopic("orders");
        await send(prod, order("equal"), order("delayed", { delayMs: 100 }));
        await simulation.sleep(5_000);
        const [, { headers }] = await read(prod);
        const part = { ...order("part", { headers }), topic: "parts" };
        await send(
          prod,
          part,
          part,
          order("delayed", { headers }),
          order("delayed", { headers, delayMs: 100 }),
        );
        await simulation.sleep(5_000);
        records.push(...(await read(prod)));
        await prod.admin.deleteTopic("orders");
      }
      records.push(...(await read(prod, "parts")));
    });
    expect(records).toHaveLength(12);
    expect(await applied(records)).toHaveLength(12);
    expect(await applied(records, { id: (record) => record.text() })).toEqual([
      "delayed",
      "equal",
      "part",
    ]);
  });

  it("skips a replay for all groups, and the replay of that replay", async () => {
    await using broker = await createTestBroker();
    await broker.createTopic("orders", { partitions: 1 });
    const client = broker.client();
    await client.producer().send([order("plain"), order("delayed", { delayMs: 1 })]);
    const failing = client.consumer({ group: "mailer", topics: "orders" });
    void failing.run(() => Promise.reject(new Error("refused")), {
      retry: { attempts: 1 },
      deadLetter: "orders-dead",
    });
    for (const count of [2, 4]) {
      await expect
        .poll(async () =>
          (await broker.records("orders-dead").catch(() => [])).filter((it) =>
            it.header("__dlq.errors.topic"),
          ),
        )
        .toHaveLength(count);
      const { code, stderr } = await millrace([
        "dead",
        "replay",
        "orders-dead",
        "--all-groups",
        "--yes",
        "-b",
        broker.url,
      ]);
      expect(code, stderr).toBe(0);
    }
    const records = await broker.records("orders");
    expect(records).toHaveLength(6);
    expect(await applied(records)).toEqual(["delayed", "plain"]);
  });

  it("applies a replay that is sent to its own topic again, and skips one from originalOf", async () => {
    await using broker = await createTestBroker();
    await broker.createTopic("orders", { partitions: 1 });
    const client = broker.client();
    await client.producer().send([order("plain"), order("delayed", { delayMs: 1 })]);
    const failing = client.consumer({ group: "mailer", topics: "orders" });
    void failing.run(() => Promise.reject(new Error("refused")), {
      retry: { attempts: 1 },
      deadLetter: "orders-dead",
    });
    const letters = () => client.deadLetters("orders-dead").then(({ open }) => open);
    await expect.poll(() => letters().catch(() => [])).toHaveLength(2);
    await failing.close();
    const replays = (await letters()).map((it) => originalOf(it, "orders", { allGroups: true }));
    await client.producer().send(replays);
    const again = (await broker.records("orders")).slice(2);
    await client.producer().send(again.map((it) => order(it.value, { headers: it.headers })));
    const records = await broker.records("orders");
    expect(records).toHaveLength(6);
    expect(await applied(records)).toEqual(["delayed", "delayed", "plain", "plain"]);
  });

  it.each(routes)(
    "rolls back a handler that fails, swallows an error or is aborted, through %s",
    async (route) => {
      const pool = await connect(route);
      await using broker = await createTestBroker();
      await broker.createTopic("orders");
      await broker.client().producer().send(order("a"));
      const [record] = await broker.records("orders");
      const run = (more, context) =>
        once(pool, "revenue", (_, tx) => apply(tx, "a").then(() => more(tx)))(record, context);
      await expect(run(() => Promise.reject(new Error("refused")))).rejects.toThrow("refused");
      await expect(run((tx) => tx.query("select 1 / 0").catch(() => undefined))).rejects.toThrow(
        "rolled the transaction back",
      );
      await expect(
        run(() => undefined, { signal: AbortSignal.abort(new Error("late")) }),
      ).rejects.toThrow("late");
      for (const ending of ["rollback", "rollback; begin", "commit", "begin; select 1; commit"]) {
        await expect(run((tx) => tx.query(ending))).rejects.toThrow("has ended the transaction");
      }
      const timeout = new AbortController();
      const hang = (tx) => {
        setTimeout(() => timeout.abort(new Error("too slow")), 100);
        return tx.query("select pg_sleep(3600)");
      };
      await expect(run(hang, { signal: timeout.signal })).rejects.toThrow("too slow");
      // A handler that never returns must not keep its place in the pool.
      const stuck = new AbortController();
      const stick = () => new Promise(() => stuck.abort());
      void run(stick, { signal: stuck.signal });
      await expect.poll(() => stuck.signal.aborted && pool.totalCount - pool.idleCount).toBe(0);
      await expect(
        run((tx) => tx.query("select pg_terminate_backend(pg_backend_pid())")),
      ).rejects.toThrow(/terminat/);
      expect(await appliedIn(pool)).toEqual([]);
      await pool.query(
        "insert into millrace_once values ('revenue', 'old', now() - interval '31 days'), ('other', 'old', now() - interval '31 days')",
      );
      await Promise.all([0, 1, 2, 3].map(() => run(() => undefined)));
      expect(await appliedIn(pool)).toEqual(["a"]);
      expect((await pool.query("select name from millrace_once order by name")).rows).toEqual([
        { name: "other" },
        { name: "revenue" },
      ]);
    },
  );

  it("gives the first run and a repeat the same JSON in a queue with steps", async () => {
    const pool = await connect();
    await using broker = await createTestBroker();
    const queue = broker.client().queue(defineQueue("agents", { steps: true }));
    const handler = once(pool, "agents", () => new Date(0));
    const values = [];
    void queue.work(async (job, context) => {
      values.push(await handler(job, context), await handler(job, context));
    });
    await queue.add(1);
    await expect.poll(() => values).toEqual(Array(2).fill("1970-01-01T00:00:00.000Z"));
  });

  it("refuses steps in its transaction, and works within a step", async () => {
    const pool = await connect();
    await using broker = await createTestBroker();
    const options = { steps: true, result: z.string(), retry: { attempts: 1 } };
    const queue = broker.client().queue(defineQueue("agents", options));
    const handler = once(pool, "agents", async (job, tx) => {
      await apply(tx, job.data);
      if (job.data === "around") {
        await job.sleep("pause", "3s");
      }
      await tx.query("select pg_sleep(0.3)");
      return { saved: job.data };
    });
    void queue.work(async (job, context) => {
      if (job.data === "around") {
        return await handler(job, context);
      }
      const beside = job.step("first", () => 1).then(() => job.step("second", () => 2));
      return (await Promise.all([job.step("write", () => handler(job, context)), beside]))[0].saved;
    });
    const resultOf = async (data) =>
      queue.result((await queue.add(data)).jobId, { timeoutMs: 10_000 });
    expect(await resultOf("within")).toBe("within");
    await expect(resultOf("around")).rejects.toThrow("within a step");
    expect([await appliedIn(pool), pool.idleCount]).toEqual([["within"], pool.totalCount]);
  });

  describe("in the steps of one job", () => {
    /** Runs a job, whose handler gets a function that saves a text through `once`. */
    async function run(handler, { route, id, write } = {}) {
      const pool = await connect(route);
      await using broker = await createTestBroker();
      const warnings = [];
      const logger = { ...silentLogger, warn: (fields) => warnings.push(fields) };
      const retry = { attempts: 4, backoffMs: 1 };
      const queue = broker
        .client({ logger })
        .queue(defineQueue("orders", { steps: true, result: json(), retry }));
      void queue.work((job, context) => {
        const save = (text) => {
          const work = (_, tx) => apply(tx, text).then(() => write?.(job, text) ?? text);
          return once(pool, "lines", work, { id })(job, context);
        };
        return handler(job, save, pool);
      });
      const result = await queue.result((await queue.add({})).jobId, { timeoutMs: 20_000 });
      return { result, applied: await appliedIn(pool), warnings };
    }
    /** A record that is no job has the one row that the previous release stores and reads for a job. */
    function saveForWholeJob(pool, { untyped }, text) {
      const { headers, key, offset, partition, timestamp, topic, value } = untyped;
      const record = { headers, key, offset, partition, timestamp, topic, value, step: true };
      return once(pool, "lines", (_, tx) => apply(tx, text).then(() => text))(record);
    }
    const lines = ["milk", "rice", "tea"];
    const each = (job, work) => Promise.all(lines.map((it) => job.step(it, () => work(it))));

    it.each([{ route: "PostgreSQL" }, { route: "PgBouncer" }, { id: () => "order-1" }])(
      "writes once for each, also if the step fails after its commit: %o",
      async (options) => {
        const saved = new Set();
        const failFirst = (it) =>
          saved.has(it) ? it : Promise.reject(new Error("late", saved.add(it)));
        expect(
          await run((job, save) => each(job, (it) => save(it).then(failFirst)), options),
        ).toMatchObject({ result: lines, applied: lines });
      },
    );

    it.each([0, 1, 2])("writes once outside a step too, as call %i of three", async (outside) => {
      const { applied, result, warnings } = await run(async (job, save) => {
        const values = [];
        for (const [at, line] of lines.entries()) {
          values.push(await (at === outside ? save(line) : job.step(line, () => save(line))));
        }
        await job.sleep("pause", 200);
        return values;
      });
      expect([result, applied, warnings]).toEqual([lines, lines, []]);
    });

    it.each(["within", "outside"])(
      "stores the row of the whole job %s a step, so that the previous release repeats no write",
      async (where) => {
        const { applied } = await run(async (job, save, pool) => {
          await (where === "within" ? job.step("first", () => save("milk")) : save("milk"));
          return await saveForWholeJob(pool, job, "milk");
        });
        expect(applied).toEqual(["milk"]);
      },
    );

    it("takes a row of the whole job for every call, and logs that", async () => {
      const { applied, result, warnings } = await run(async (job, save, pool) => {
        await saveForWholeJob(pool, job, "earlier");
        return [...(await each(job, save)), await save("salt")];
      });
      expect([result, applied]).toEqual([Array(4).fill("earlier"), ["earlier"]]);
      expect(warnings.map(({ step }) => step).sort()).toEqual([...lines, undefined]);
    });

    it("logs a second call in one step, and a second one outside the steps", async () => {
      const { applied, result, warnings } = await run(async (job, save) => [
        await job.step("first", () => save("milk").then(() => save("salt"))),
        await save("rice").then(() => save("tea")),
      ]);
      expect([result, applied]).toEqual(Array(2).fill(["milk", "rice"]));
      expect(warnings.map(({ step }) => step)).toEqual(["first", undefined]);
    });

    it("logs a call that it gives to the running step for lack of an async context", async () => {
      const elsewhere = AsyncLocalStorage.snapshot();
      const { applied, warnings } = await run(async (job, save) => [
        await job.step("first", () => elsewhere(() => save("milk"))),
        await elsewhere(() => save("rice")),
      ]);
      expect([applied, warnings]).toEqual([["milk", "rice"], [{ queue: "orders" }]]);
    });

    it("writes after a sweep that has deleted only the first step's row", async () => {
      const { applied } = await run(async (job, save, pool) => {
        await job.step("first", () => save("milk"));
        await pool.query(
          "delete from millrace_once where length(hash) > 16; update millrace_once set done_at = now() - interval '31 days'",
        );
        return await job.step("second", () => save("rice"));
      });
      expect(applied).toEqual(["milk", "rice"]);
    });

    it("rolls back only the step that postpones", async () => {
      let postponed: Promise<void> | undefined;
      const writes = [];
      const write = async (job, text) => {
        writes.push(text);
        if (text === "rice" && postponed === undefined) {
          await expect.poll(() => writes).toContain("tea");
          postponed = job.postpone({ delayMs: 1 });
          return await postponed;
        }
        await expect.poll(() => postponed !== undefined || text === "milk").toBe(true);
        return text;
      };
      const handler = (job, save) =>
        job
          .step("first", () => save("milk"))
          .then(() => each(job, (it) => it !== "milk" && save(it)));
      expect(await run(handler, { write })).toMatchObject({
        result: [false, "rice", "tea"],
        applied: lines,
      });
      expect(writes.sort()).toEqual(["milk", "rice", "rice", "tea"]);
    });

    it("loses no write behind a limiter that starts a task in the context of the last one", async () => {
      const tasks = [];
      const next = () => tasks[0]?.().then(() => void (tasks.shift() && next()));
      const limited = (work) =>
        new Promise((resolve, reject) => {
          if (tasks.push(() => work().then(resolve, reject)) === 1) {
            next();
          }
        });
      expect(await run((job, save) => each(job, (it) => limited(() => save(it))))).toMatchObject({
        result: lines,
        applied: lines,
      });
    });
  });

  it("commits no job that is given back, and gives a repeated job its first result", async () => {
    const pool = await connect();
    await using broker = await createTestBroker();
    const queue = broker.client().queue(
      defineQueue("mails", {
        result: z.number().transform((it) => it + 1),
        retry: { attempts: 5, backoffMs: 1 },
      }),
    );
    const steps = [
      (job) => job.postpone({ delayMs: 1 }),
      (job) => job.release(),
      (job) => job.accept(0),
      () => 41,
    ];
    const handler = once(pool, "mails", async (job, tx) => {
      await apply(tx, `${steps.length}`);
      return await steps.shift()(job);
    });
    let hasCrashed = false;
    void queue.work(async (job, context) => {
      const result = await handler(job, context);
      if (steps.length === 0 && !hasCrashed) {
        hasCrashed = true;
        throw new Error("the worker fails after its commit");
      }
      return result;
    });
    expect(await queue.result((await queue.add({})).jobId)).toBe(42);
    expect([hasCrashed, await appliedIn(pool)]).toEqual([true, ["1"]]);
  });
});
