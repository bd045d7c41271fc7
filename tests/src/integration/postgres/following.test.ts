// The calls that follow a job through the outbox, and the resend of jobs.

import { randomUUID } from "node:crypto";
import { once, outbox } from "@millrace/postgres";
import createKnex from "knex";
import { defineQueue, json } from "millrace";
import { Client } from "millrace/internal";
import pg from "pg";
import { describe, expect, it, vi } from "vitest";
import { lacksPostgres } from "../../harnesses/outbox/postgres.js";
import { networkTo } from "./network.js";
import {
  appliedIn,
  apply,
  openBroker,
  routes,
  startRelay,
  transaction,
  useServer,
} from "./server.js";

const docs = defineQueue("docs", { steps: true, result: json() });
const everything = { since: new Date(0) };

describe.skipIf(lacksPostgres())("the jobs of an outbox", () => {
  const connect = useServer();

  /** Starts a new broker, as after a restore of an empty backup. */
  async function open(pool) {
    const scene = await openBroker();
    const box = outbox(scene.client, pool);
    const queue = scene.client.queue(docs);
    return {
      ...{ ...scene, box, queue },
      call: (name, ...args) => transaction(pool, (tx) => box[name](tx, docs, ...args)),
      async relay() {
        const stop = startRelay(box);
        await expect.poll(() => box.backlog(), { timeout: 20_000 }).toMatchObject({ count: 0 });
        await stop();
      },
      work: () => void queue.work(async (job) => [job.data, await job.waitFor("approval")]),
      jobs: async () => (await scene.broker.records("docs")).map((record) => record.json()),
    };
  }

  it.each(routes)(
    "get their notifications and removals, also after a resend, through %s",
    async (route) => {
      const pool = await connect(route);
      const odd = 'a\0"\\ü';
      for (const isRestored of [false, true]) {
        const { box, call, jobs, queue, relay, work } = await open(pool);
        if (isRestored) {
          expect(await box.resend(everything)).toBe(6);
        } else {
          await call("add", "approved", { id: odd, key: "acme" });
          await call("notify", odd, "approval", { by: "ada" });
          await call("remove", (await call("add", "never")).jobId);
          await call("add", "cancelled", { id: `${odd}2` });
        }
        work();
        const result = box.result(docs, odd);
        await relay();
        expect(await result).toEqual(["approved", { by: "ada" }]);
        if (!isRestored) {
          await call("remove", `${odd}2`);
          await relay();
          expect(await queue.job(`${odd}2`)).toMatchObject({ state: "removed" });
        }
        expect(await jobs()).toEqual(isRestored ? ["approved"] : ["approved", "cancelled"]);
      }
    },
  );

  it("give their result after an outage of the database", async () => {
    const pool = await connect();
    const { call, client, relay, warnings, work } = await open(pool);
    const network = await networkTo(pool);
    const { jobId } = await call("add", "data");
    await call("notify", jobId, "approval", true);
    network.state = "refused";
    const result = outbox(client, network.pool).result(docs, jobId);
    const logged = () => expect(warnings.join()).toContain("box.result cannot use its database");
    await Promise.race([result, vi.waitFor(logged, 20_000)]);
    network.state = "open";
    work();
    await relay();
    expect(await result).toEqual(["data", true]);
  });

  it("end a wait for their result in an outage by its timeout, its pool or its client", async () => {
    const pool = await connect();
    const { client } = await open(pool);
    const network = await networkTo(pool);
    network.state = "refused";
    const box = outbox(client, network.pool);
    await expect(box.result(docs, "a", { timeoutMs: 100 })).rejects.toMatchObject({
      code: "REQUEST_TIMED_OUT",
    });
    const ended = new pg.Pool();
    await ended.end();
    await expect(outbox(client, ended).result(docs, "a")).rejects.toThrow("after calling end");
    await Promise.all([expect(box.result(docs, "a")).rejects.toThrow(), client.close()]);
  });

  it("say at a timeout whether their row is unsent", async () => {
    const { box, call, relay } = await open(await connect());
    const { jobId } = await call("add", "data");
    const wait = () => box.result(docs, jobId, { timeoutMs: 1_500 });
    await expect(wait()).rejects.toThrow("its row is unsent, so check that a relay runs");
    await relay();
    await expect(wait()).rejects.toThrow("it goes on");
  });

  it("meet only the calls that were made after their add", async () => {
    const pool = await connect();
    const { box, broker, call, queue, relay, work } = await open(pool);
    await queue.add("direct before", { id: "a" });
    await queue.add("delayed before", { id: "b", delayMs: "1h" });
    const { jobId: delayed } = await call("add", "delayed row", { delayMs: "1h" });
    await call("add", "first", { id: "c" });
    await relay();
    await transaction(pool, async (tx) => {
      await box.notify(tx, docs, "c", "approval", "for the first");
      for (const id of ["a", "b", "c", "d", delayed]) {
        await box.remove(tx, docs, id);
      }
      await box.add(tx, docs, "second", { id: "c" });
    });
    await queue.add("direct after", { id: "d" });
    const states = () =>
      Promise.all(["a", "b", "c", "d", delayed].map(async (id) => (await queue.job(id)).state));
    await relay();
    expect(await states()).toEqual(["removed", "removed", "waiting", "waiting", "removed"]);
    await queue.add("delayed after", { id: "b", delayMs: "2h", replace: true });
    await box.resend(everything);
    await relay();
    expect(await states()).toEqual(["removed", "delayed", "waiting", "waiting", "removed"]);
    work();
    await broker.drain(docs, { timeoutMs: "20s" });
    await call("notify", "c", "approval", "for the second");
    await relay();
    expect(await box.result(docs, "c")).toEqual(["second", "for the second"]);
  });

  it("are removed by the time of their add, also if they were delayed", async () => {
    const pool = await connect();
    const { box, broker, call, queue, relay } = await open(pool);
    const ids = ["delivered", "earlier", "later", randomUUID()];
    const states = () => Promise.all(ids.map(async (id) => (await queue.job(id)).state));
    await queue.add({}, { id: "delivered", delayMs: "1m" });
    await queue.add({}, { id: "earlier", delayMs: "1h" });
    for (const id of ids) {
      await call("remove", id);
    }
    await broker.advance("2m");
    for (const id of ids.slice(2)) {
      await queue.add({}, { id, delayMs: "1h" });
    }
    // The first sends are lost, as in a restore.
    await pool.query("update millrace_outbox set sent_at = now() where position = 2");
    await box.resend(everything);
    await relay();
    expect(await states()).toEqual(["removed", "removed", "delayed", "delayed"]);
  });

  it("get a notification that was made in time, however late the relay is", async () => {
    const pool = await connect();
    const { box, broker, call, queue, relay, warnings } = await open(pool);
    const handler = async (job) => (await job.waitFor("approval", { timeoutMs: "1h" })) ?? "late";
    const worker = queue.worker();
    void worker.run(handler);
    const ids = ["a", "b", "c"];
    await Promise.all(ids.map((id) => queue.add({}, { id })));
    await expect.poll(() => queue.counts(), { timeout: 20_000 }).toMatchObject({ retrying: 3 });
    await worker.close();
    await call("notify", "a", "approval", "in time");
    await broker.advance("2h");
    // The client learns the brokers' time from a response.
    await queue.counts();
    await call("notify", "b", "approval", "too late");
    await call("notify", "c", "approval", "too late");
    await relay();
    void queue.work(handler);
    const results = await Promise.all(ids.map((id) => box.result(docs, id)));
    const drops = warnings.filter((it) => it.includes("dropped a notification"));
    expect([results, drops.length]).toEqual([["in time", "late", "late"], 2]);
  });

  it("are removed before any worker has created their group", async () => {
    const pool = await connect();
    const { broker, call, client, queue, relay } = await open(pool);
    await broker.createTopic("docs", { partitions: 1 });
    await client.producer().send({ topic: "docs", recordId: "a", value: "1" });
    await call("remove", "a");
    await relay();
    expect(await queue.job("a")).toMatchObject({ state: "removed" });
  });

  it("give no earlier job's result for one that never started", async () => {
    const pool = await connect();
    const { box, call, queue, relay } = await open(pool);
    void queue.work((job) => job.data);
    const run = async (data) => {
      await call("add", data, { id: "a" });
      await (data === "cancelled" ? call("remove", "a") : undefined);
      await relay();
      return await box.result(docs, "a").catch(({ code }) => code);
    };
    expect([await run("first"), await run("cancelled"), await run("third")]).toEqual([
      "first",
      "UNKNOWN_JOB",
      "third",
    ]);
  });

  it("are resent without a search of their id's older jobs", async () => {
    const pool = await connect();
    const { box, broker, call, client, jobs, relay } = await open(pool);
    await transaction(pool, (tx) =>
      Promise.all(Array.from({ length: 30 }, () => box.add(tx, docs, "old", { id: "a" }))),
    );
    await relay();
    await broker.advance("3h");
    await call("add", "lost", { id: "a" });
    await pool.query(`update millrace_outbox set sent_at = now() + interval '3h',
      created_at = now() + interval '3h' where sent_at is null`);
    await box.resend({ since: new Date(Date.now() + 3_600_000) });
    const requests = vi.spyOn(Client.clusterOf(client), "request");
    await relay();
    const looks = requests.mock.calls.filter(([, api]) => api === "findJob").length;
    expect([(await jobs()).at(-1), looks > 0 && looks < 10]).toEqual(["lost", true]);
  });

  it("get a notification that follows a transaction of the relay", async () => {
    const pool = await connect();
    const { box, relay, work } = await open(pool);
    const ids = ["1", "2", "3", "4", "5", "6"];
    await transaction(pool, async (tx) => {
      for (const id of ids) {
        await box.add(tx, docs, id, { id, key: "acme" });
        await box.notify(tx, docs, id, "approval");
      }
    });
    await relay();
    work();
    for (const id of ids) {
      expect(await box.result(docs, id)).toEqual([id, null]);
    }
  });

  it("never start if they are removed while the broker is down", async () => {
    const pool = await connect();
    const { box, broker, call, jobs, queue } = await open(pool);
    await queue.ready();
    startRelay(box);
    await call("add", "before");
    await expect.poll(jobs).toEqual(["before"]);
    await broker.kill();
    const { jobId } = await call("add", "never");
    await expect.poll(() => box.backlog(), { timeout: 20_000 }).toMatchObject({ failed: 1 });
    await call("remove", jobId);
    await expect(box.result(docs, jobId, { timeoutMs: 50 })).rejects.toMatchObject({
      code: "REQUEST_TIMED_OUT",
    });
    await broker.restart();
    await expect(box.result(docs, jobId)).rejects.toMatchObject({ code: "UNKNOWN_JOB" });
    expect(await jobs()).toEqual(["before"]);
  });

  it("are not added again by a resend, also after the window of ids", async () => {
    const pool = await connect();
    const { box, broker, call, jobs, queue, relay } = await open(pool);
    await call("add", "done", { id: "a" });
    await call("add", "waiting", { id: "a" });
    await call("add", "without an id");
    await relay();
    void queue.work((job) => (job.data === "done" ? 1 : job.waitFor("approval")));
    await broker.drain(docs, { timeoutMs: "20s" });
    await broker.advance("3h");
    await call("add", "lost", { id: "a" });
    await pool.query("update millrace_outbox set sent_at = now()");
    await box.resend(everything);
    await relay();
    expect(await jobs()).toEqual(["done", "waiting", "without an id", "lost"]);
  });

  it("keep their steps' ids and their children's writes in a new cluster, whose limits differ", async () => {
    const pool = await connect();
    const ids = new Set();
    const charge = (job) => job.step("charge", ({ id }) => void ids.add(id));
    const bill = once(pool, "bill", (job, tx) => apply(tx, job.data).then(() => job.data));
    for (const limits of [{}, { maxRunningPerKey: 2 }]) {
      const { box, call, client, queue, relay } = await open(pool);
      const pages = defineQueue("pages", { steps: true, result: json(), ...limits });
      if ((await box.resend(everything)) === 0) {
        await call("add", {}, { id: "doc", key: "acme" });
      }
      void queue.work((job) => charge(job).then(() => job.children("read", pages, ["a", "a"])));
      void client
        .queue(pages)
        .work((job, context) => charge(job).then(() => job.step("bill", () => bill(job, context))));
      await relay();
      expect(await box.result(docs, "doc")).toEqual(["a", "a"]);
      await client.close();
    }
    expect([ids.size, await appliedIn(pool)]).toEqual([3, ["a", "a"]]);
  });

  it("pass a job that their queue refuses, whose notification waits and whose removal ends it", async () => {
    const pool = await connect();
    const { box, call, jobs, warnings } = await open(pool);
    const large = "x".repeat(1_200_000);
    await call("add", large, { id: "large", key: "acme" });
    await call("notify", "large", "approval");
    await call("add", "small", { key: "acme" });
    startRelay(box);
    await expect
      .poll(() => box.backlog(), { timeout: 20_000 })
      .toMatchObject({ count: 2, failed: 2 });
    await call("add", "later", { key: "acme" });
    await expect.poll(jobs).toEqual(["small", "later"]);
    // The client knows the topic's limit now.
    await expect(call("add", large)).rejects.toMatchObject({ code: "RECORD_TOO_LARGE" });
    await call("remove", "large");
    await expect.poll(() => box.backlog(), { timeout: 30_000 }).toMatchObject({ count: 0 });
    expect(warnings.join()).toContain("dropped a notification");
  });

  it("need only the rights that the guide names for the relay, and wait for a missing one", async () => {
    const pool = await connect();
    const { box, call, client, jobs, queue } = await open(pool);
    const { acls, users } = client.admin();
    const allow = (resourceType, name, ...operations) =>
      operations.map((operation) => ({
        ...{ principal: "ANONYMOUS", patternType: "literal", effect: "allow" },
        ...{ operation, resourceType, name },
      }));
    await queue.ready();
    await users.create("root", "the superuser's password");
    await acls.add([
      { ...allow("everything", "", "all")[0], principal: "root" },
      ...allow("cluster", "", "all"),
    ]);
    await acls.enforce();
    startRelay(box);
    /** The call's row must wait for the rules, which stay only until it is sent. */
    const needs = async (rules, work) => {
      await work();
      await expect
        .poll(() => box.backlog(), { timeout: 20_000 })
        .toMatchObject({ error: expect.stringContaining("acls add") });
      await acls.add(rules);
      await expect.poll(() => box.backlog(), { timeout: 20_000 }).toMatchObject({ count: 0 });
      await acls.remove(rules);
    };
    const toSee = [...allow("topic", "docs", "read"), ...allow("group", "docs", "describe")];
    await acls.add(allow("topic", "docs", "write"));
    await call("add", "once", { id: "a" });
    await expect.poll(() => box.backlog()).toMatchObject({ count: 0 });
    await needs(toSee, () => box.resend(everything));
    await needs(
      [
        ...toSee,
        ...allow("topic", "docs-steps", "read", "write"),
        ...allow("topic", "docs-wakes", "write"),
      ],
      () => call("notify", "a", "approval"),
    );
    await needs([...allow("topic", "docs", "read"), ...allow("group", "docs", "read")], () =>
      call("remove", "a"),
    );
    await acls.add([
      ...toSee,
      ...["docs-steps", "docs-results"].flatMap((it) => allow("topic", it, "read")),
    ]);
    expect([await jobs(), await queue.job("a", { steps: true })]).toMatchObject([
      ["once"],
      { state: "removed", steps: [{ name: "approval" }] },
    ]);
  });

  it("refuse a wrong call before it writes", async () => {
    const pool = await connect();
    const { box, call } = await open(pool);
    await expect(call("notify", "a", "", 1)).rejects.toThrow("name:");
    await expect(call("notify", "a", "approval", Number.NaN)).rejects.toThrow("JSON");
    await expect(call("remove", undefined)).rejects.toThrow("id:");
    await transaction(pool, async (tx) => {
      await expect(box.notify(tx, defineQueue("plain"), "a", "go")).rejects.toThrow("no steps");
      await expect(box.send(tx, { topic: "a", value: "", partition: -1 })).rejects.toThrow(
        "partition:",
      );
    });
    await expect(box.remove(createKnex({ client: "pg" }), docs, "a")).rejects.toThrow("tx.raw(");
    expect(await box.backlog()).toMatchObject({ count: 0 });
  });
});
