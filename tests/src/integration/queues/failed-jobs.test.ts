// A failed job is counted, and runs again under its id.

import { deadLetterHeaders } from "@millrace/protocol";
import { defineQueue, json, Millrace, MillraceError } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { unfiltered } from "../../support/unfiltered-headers.js";
import { simulated } from "../sdk/sdk-world.js";
import { killLeader, TOPIC } from "./controlled-queue.js";

const orders = defineQueue(TOPIC, { result: json(), retry: { attempts: 1 } });
const DEAD = orders.deadLetter;

/** Resolves after the first of the job's failures. */
async function failedJob({ client, sleep }, { failures = 1, ...options } = {}) {
  const queue = client.queue(orders);
  const runs = [];
  void queue.work((job) =>
    runs.push(job) > failures ? "sent" : Promise.reject(new Error(`failure ${runs.length}`)),
  );
  const { jobId } = await queue.add("May", options);
  await sleep(5_000);
  return { jobId, queue, runs };
}

it.each([{}, { id: "own" }, { delayMs: 1 }])(
  "retries each failure of a job with %o once",
  (options) =>
    simulated(
      async (scene) => {
        const { client, connect, sleep, world } = scene;
        const { jobId, queue, runs } = await failedJob(scene, { failures: 2, ...options });
        const counts = await queue.counts();
        expect([counts.failed, Object.values(counts)]).toEqual([1, [0, 0, 0, 0]]);
        expect(JSON.stringify(counts)).toContain('"failed":1');
        expect([await queue.retryNow(jobId), await queue.retry("unheard-of")]).toEqual([
          false,
          false,
        ]);

        const other = connect().queue(orders);
        await other.counts();
        const answers = await Promise.all([queue, queue, other].map((it) => it.retry(jobId)));
        expect(answers.filter(Boolean)).toHaveLength(1);
        await expect(queue.result(jobId)).rejects.toThrow("failure 2");
        expect((await queue.counts()).failed).toBe(1);

        await queue.pause();
        await killLeader(world.prod, 5_000);
        expect(await queue.retry(jobId)).toBe(true);
        const result = other.result(jobId);
        await sleep(10_000);
        expect(await queue.job(jobId)).toMatchObject({ state: "waiting", jobId, data: "May" });
        await queue.resume();
        expect([await result, await queue.retry(jobId)]).toEqual(["sent", false]);
        expect(runs.map((job) => job.jobId)).toEqual([jobId, jobId, jobId]);
        expect((await queue.counts()).failed).toBe(0);

        await client.admin().deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 3 }]);
        expect(await queue.job(jobId)).toMatchObject({ state: "done", result: "sent" });
      },
      { nodes: 3 },
    ),
);

it("runs it once if the response is lost", () =>
  simulated(async (scene) => {
    const { jobId, queue, runs } = await failedJob(scene);
    const caller = scene.connect();
    const cluster = Client.clusterOf(caller);
    const request = cluster.request.bind(cluster);
    let count = 0;
    cluster.request = async (target, api, ...rest) => {
      const response = await request(target, api, ...rest);
      return api === "settleLetters" && count++ === 0
        ? Promise.reject(new MillraceError("NETWORK_EXCEPTION"))
        : response;
    };
    expect(await caller.queue(orders).retry(jobId)).toBe(true);
    await scene.sleep(5_000);
    expect([count, runs.length, (await queue.counts()).failed]).toEqual([2, 2, 0]);
  }));

it.each([{}, { id: "own" }])(
  "retries a job with %o of which only two letters are left",
  (options) =>
    simulated(async (scene) => {
      const { client, sleep } = scene;
      const { jobId, queue, runs } = await failedJob(scene, options);
      const { headers, value } = (await client.deadLetters(DEAD)).open[0].record;
      await client.producer().send({ topic: DEAD, headers: unfiltered(headers), value });
      await client.admin().deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 1 }]);
      expect([await queue.retry(jobId), await queue.result(jobId)]).toEqual([true, "sent"]);
      expect((await queue.counts()).failed).toBe(0);
      // Another job with the retry's headers does not take its id.
      await client.producer().send({ topic: TOPIC, value: "7", headers: runs[1].headers });
      await sleep(2_000);
      expect(runs.map((job) => job.jobId === jobId)).toEqual([true, true, false]);
    }),
);

it("leaves a job alone whose letter was dropped", () =>
  simulated(async (scene) => {
    const { jobId, queue } = await failedJob(scene);
    const letters = await scene.client.deadLetters(DEAD);
    await letters.finish(letters.open);
    expect([await queue.retry(jobId), (await queue.counts()).failed]).toEqual([false, 0]);
  }));

it("counts with a reader's rights, and retries only with all of its own", () =>
  simulated(async (scene) => {
    const { prod, simulation } = scene.world;
    const { jobId, runs } = await failedJob(scene);
    const login = { username: "app", password: "a-password-for-this-test" };
    await prod.admin.users.create(login.username, login.password);
    const runtime = simulation.node("operator").runtime();
    const connect = (auth) => new Millrace({ bootstrap: prod.host.urls, runtime, auth });
    await using owner = connect(login);
    const marks = `millrace-dead-letters-${DEAD}`;
    const always = [`read topic ${TOPIC}`, `describe group ${TOPIC}`, `describe group ${marks}`];
    const needed = [`write topic ${TOPIC}`, `read topic ${DEAD}`, `read group ${marks}`];
    for (const missing of [...needed, undefined]) {
      const rights = [...always, ...needed.filter((it) => it !== missing)].map((right) => {
        const [operation, resourceType, name] = right.split(" ");
        return { operation, resourceType, name, patternType: "literal" };
      });
      await using limited = connect({
        token: (await owner.admin().tokens.create({ rights })).token,
      });
      expect((await limited.queue(orders).counts()).failed).toBe(1);
      const outcome = await limited
        .queue(orders)
        .retry(jobId)
        .catch(({ code }) => code);
      await scene.sleep(2_000);
      expect([outcome, runs.length], missing).toEqual(
        missing ? [expect.stringContaining("AUTHORIZATION_FAILED"), 1] : [true, 2],
      );
    }
  }));

it("counts neither dropped duplicates nor markers in a long backlog", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(orders);
    const data = "x".repeat(100_000);
    for (let round = 1; round <= 10; round++) {
      await Promise.all([queue.add(1, { id: "same" }), queue.add(1, { id: `new-${round}` })]);
      await client.transaction((transaction) => queue.add(data, { transaction }));
      await queue.add(data);
      expect((await queue.counts()).waiting).toBe(1 + 3 * round);
    }
    expect([await queue.remove("same"), await queue.clear()]).toEqual([true, 30]);
  }));

it("counts a failed job once, whatever else its dead-letter topic holds", () =>
  simulated(
    async (scene) => {
      const { client, sleep } = scene;
      await client.admin().createTopic(DEAD, { partitions: 3 });
      const { jobId, queue } = await failedJob(scene);
      const { headers, value } = (await client.deadLetters(DEAD)).open[0].record;
      const foreign = headers.map((it) =>
        it.key === deadLetterHeaders.group ? { ...it, value: "other" } : it,
      );
      for (const partition of [0, 1, 2]) {
        await client.transaction((it) =>
          it.send({ topic: DEAD, partition, headers: unfiltered(headers), value }),
        );
        await client
          .producer()
          .send({ topic: DEAD, partition, headers: unfiltered(foreign), value });
        await sleep(1_000);
        const { failed, unreadFailed } = await queue.counts();
        expect([failed, unreadFailed]).toEqual([1, undefined]);
      }
      expect([await queue.retry(jobId), (await queue.counts()).failed]).toEqual([true, 0]);

      await client
        .producer()
        .send(Array.from({ length: 10_001 }, () => ({ topic: DEAD, partition: 0, value })));
      const counts = await queue.counts();
      expect([counts.failed, counts.unreadFailed, Object.values(counts).length]).toEqual([
        counts.unreadFailed,
        expect.any(Number),
        4,
      ]);
    },
    { nodes: 3 },
  ));

it.each([
  ["dropped", "failed"],
  ["retried", "unknown"],
])("reports a deleted job whose letter was %s as %s", (action, state) =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue(TOPIC, { retry: { attempts: 1 } }));
    void queue.work(({ offset }) => offset < 2 && Promise.reject(new Error("no paper")));
    const [{ jobId }] = [await queue.add(1), await queue.add(2)];
    await sleep(5_000);
    const isRetried = action === "retried" && (await queue.retry(jobId));
    await sleep(2_000);
    const letters = await client.deadLetters(DEAD);
    await letters.finish(letters.open);
    await client.admin().deleteRecords(TOPIC, [{ partition: 0, beforeOffset: isRetried ? 3 : 2 }]);
    expect((await queue.job(jobId)).state).toBe(state);
  }),
);

it("opens a finished letter again when the group of its marks is reset", () =>
  simulated(async (scene) => {
    const { client } = scene;
    await failedJob(scene);
    const letters = await client.deadLetters(DEAD);
    await letters.finish(letters.open);
    expect((await client.deadLetters(DEAD)).open).toHaveLength(0);
    const start = { topic: DEAD, partition: 0, offset: 0 };
    await client.admin().alterGroupOffsets(`millrace-dead-letters-${DEAD}`, [start]);
    expect((await client.deadLetters(DEAD)).open).toHaveLength(1);
  }));
