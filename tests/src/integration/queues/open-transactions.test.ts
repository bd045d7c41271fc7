// A call about all jobs covers those that were acknowledged behind another writer's open transaction.

import { partitionForText } from "@millrace/protocol";
import { defineQueue } from "millrace";
import { describe, expect, it } from "vitest";
import { openTransaction } from "../backups/open-transaction.js";
import { heldTransaction } from "../sdk/held-transaction.js";
import { simulated } from "../sdk/sdk-world.js";

const mails = defineQueue("mails", { retry: { attempts: 1 } });

/** The queue has one job, then one in an open transaction, and then three. All but the second have a key. */
const behindTransaction = (body) =>
  simulated(async (scene) => {
    const queue = scene.client.queue(mails);
    await queue.add(0, { key: "acme" });
    const end = await openTransaction(scene.world.prod, "mails", "1");
    for (const number of [2, 3, 4]) {
      await queue.add(number, { key: "acme", id: `mail-${number}` });
    }
    await body({ ...scene, queue, end });
  });

async function dataThatRuns({ queue, sleep }): Promise<unknown[]> {
  const ran = [];
  const worker = queue.worker();
  void worker.run(({ data }) => void ran.push(data));
  await sleep(5_000);
  await worker.close();
  return ran.sort();
}

describe("beside an open transaction", () => {
  it.each([
    [{}, true, 5, []],
    [{}, false, 4, []],
    [{ key: "acme" }, true, 4, [1]],
  ])("clear(%j) waits for its end", (options, isCommit, removed, left) =>
    behindTransaction(async (scene) => {
      const cleared = scene.queue.clear(options);
      await scene.sleep(8_000);
      // A later transaction does not hold the call up.
      const endLater = await openTransaction(scene.world.prod, "mails", "5");
      await scene.end(isCommit);
      expect(await cleared).toBe(removed);
      await endLater(false);
      expect(await dataThatRuns(scene)).toEqual(left);
    }),
  );

  it.each([{}, { key: "acme" }])("clear(%j) fails if it lasts, and names it", (options) =>
    behindTransaction(async ({ queue }) => {
      await expect(queue.clear(options)).rejects.toMatchObject({
        retriable: true,
        message: expect.stringMatching(/mails-0 .* open transaction \d+ at offset 1/),
      });
    }),
  );

  it("counts() has the acknowledged jobs, and remove(id) reaches them", () =>
    behindTransaction(async (scene) => {
      const { end, queue } = scene;
      expect((await queue.counts()).waiting).toBe(4);
      expect(await queue.remove("mail-3")).toBe(true);
      expect((await queue.counts()).waiting).toBe(3);
      await end(true);
      expect((await queue.counts()).waiting).toBe(4);
      expect(await dataThatRuns(scene)).toEqual([0, 1, 2, 4]);
    }));

  it("lists have the acknowledged jobs, which can be removed by their places", () =>
    behindTransaction(async ({ client, queue }) => {
      const { jobs } = await queue.jobs({ state: "waiting" });
      expect(jobs.map(({ data }) => data)).toEqual([0, 2, 3, 4]);
      expect(await client.admin().queues.remove("mails", jobs.slice(1))).toBe(3);
      expect((await queue.jobs({ state: "waiting" })).jobs).toHaveLength(1);
    }));

  it("the list and the count have the jobs that failed behind one", () =>
    simulated(async ({ client, sleep, world }) => {
      const queue = client.queue(mails);
      void queue.work(() => Promise.reject(new Error("no")));
      await sleep(2_000);
      await openTransaction(world.prod, "mails-dead", "1");
      await queue.add(0, { id: "mail" });
      await sleep(2_000);
      expect((await queue.counts()).failed).toBe(1);
      expect((await queue.jobs({ state: "failed" })).jobs).toMatchObject([{ jobId: "mail" }]);
    }));

  it("the count has the delayed jobs behind one, and their list waits for it", () =>
    simulated(async ({ client, connect, sleep }) => {
      const queue = client.queue(mails);
      await client.admin().createTopic("other");
      const delayed = { topic: "other", value: "1", delayMs: "1h" };
      const records = Array.from({ length: 100 }, (_, at) => ({ ...delayed, recordId: `r${at}` }));
      const commit = await heldTransaction(connect(), records);
      for (const number of [1, 2, 3]) {
        await queue.add(number, { delayMs: "1h" });
      }
      expect((await queue.counts()).delayed).toBe(3);
      const { counts, unlisted } = await client.admin().scheduled.list();
      expect([[...counts], unlisted]).toEqual([[["mails", 3]], 3]);
      const listed = queue.jobs({ state: "delayed" });
      await sleep(3_000);
      await commit();
      expect((await listed).jobs).toHaveLength(3);
    }));

  it("the count has 20 MB of delayed records behind one, and follows later transactions", () =>
    simulated(async ({ client, connect, sleep }) => {
      const admin = client.admin();
      await admin.createTopic("films");
      const ids = Array.from({ length: 200 }, (_, at) => `film-${at}`).filter(
        (id) => partitionForText(id, 4) === 0,
      );
      const next = (value = "1") => ({ topic: "films", value, delayMs: "1h", recordId: ids.pop() });
      const count = async () => (await admin.scheduled.list({ limit: 0 })).counts.get("films");
      const commitFirst = await heldTransaction(connect(), [next()]);
      const producer = client.producer({ compression: "none" });
      const sent = Array.from({ length: 22 }, () => next("x".repeat(950_000)));
      void producer.send(sent).catch(() => undefined);
      await sleep(10_000);
      expect(await count()).toBe(22);
      const commitSecond = await heldTransaction(connect(), [next(), next()]);
      expect(await count()).toBe(22);
      void commitSecond();
      await sleep(2_000);
      expect(await count()).toBe(24);
      await commitFirst();
      await sleep(2_000);
      expect(await count()).toBe(25);
    }));

  it.each([
    ["retryFailed", (queue) => queue.retryFailed(), 1],
    ["retry", (queue) => queue.retry("mail"), true],
    ["clear", (queue) => queue.clear({ states: ["failed"] }), 1],
  ])("%s waits for one among the dead letters", (_, call, expected) =>
    simulated(async ({ client, sleep, world }) => {
      const queue = client.queue(mails);
      const worker = queue.worker();
      void worker.run(() => Promise.reject(new Error("no")));
      await sleep(2_000);
      const end = await openTransaction(world.prod, "mails-dead", "1");
      await queue.add(0, { id: "mail" });
      await sleep(2_000);
      await worker.close();
      const result = call(queue);
      await sleep(3_000);
      await end(false);
      expect(await result).toBe(expected);
    }),
  );

  it.each([{}, { key: "acme" }])("clear(%j) waits for one with a delayed record", (options) =>
    simulated(async ({ client, connect, sleep }) => {
      const queue = client.queue(mails);
      await client.admin().createTopic("other");
      const delayed = { value: "1", delayMs: "1h" };
      const commit = await heldTransaction(
        connect(),
        Array.from({ length: 100 }, (_, at) => ({
          ...delayed,
          topic: "other",
          recordId: `r${at}`,
        })),
      );
      for (const number of [1, 2, 3]) {
        await queue.add(number, { key: "acme", delayMs: "1h" });
      }
      const cleared = queue.clear(options);
      await sleep(8_000);
      await commit();
      expect(await cleared).toBe(3);
    }),
  );
});
