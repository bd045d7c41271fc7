// All failed jobs run again under their ids, or are cleared.

import { withBudgets } from "@millrace/runtime";
import { defineQueue, MillraceError, originalOf } from "millrace";
import { Client } from "millrace/internal";
import { expect, it, vi } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const charges = defineQueue("charges", { retry: { attempts: 1 } });
const DEAD = charges.deadLetter;

/** Starts a worker that fails while `state.fails` says so. */
function working({ client, sleep }, definition = charges) {
  const queue = client.queue(definition);
  const state = { fails: () => true, done: [] };
  void queue.work((job) =>
    state.fails(job) ? Promise.reject(new Error("down")) : state.done.push(job),
  );
  const add = async (data, options) => {
    const { jobId } = await queue.add(data, options);
    await sleep(2_000);
    return jobId;
  };
  const edit = (data, id = "page") => add(data, { id, delayMs: 1, replace: true });
  const mend = () => Object.assign(state, { fails: () => false });
  const doneWith = async (field) => {
    await sleep(5_000);
    return state.done.map((job) => job[field]);
  };
  return { add, doneWith, edit, mend, queue, state };
}

/** Lets `change` see each request of a client, and replace it. */
function intercept(client, change) {
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  cluster.request = async (target, api, body, options) =>
    await request(target, api, change(api, body) ?? body, options);
}

const warningsOf = (client) => vi.spyOn(Client.clusterOf(client).runtime.logger, "warn").mock.calls;

it("retries all failed jobs or some, and ends although they fail again", () =>
  simulated(async (scene) => {
    expect(await scene.client.queue(charges).retryFailed()).toBe(0);
    const { add, doneWith, mend, queue } = working(scene);
    const ids = [await add(1), await add(2, { id: "own" }), await add(3, { delayMs: 1 })];
    expect([await queue.retryFailed(), await doneWith("jobId")]).toEqual([3, []]);
    mend();
    expect(await queue.retryFailed({ jobIds: [] })).toBe(0);
    expect(await queue.retryFailed({ jobIds: [ids[0], "unheard-of"] })).toBe(1);
    const callers = [queue, scene.connect().queue(charges)];
    const [one, other] = await Promise.all(callers.map((it) => it.retryFailed()));
    expect([one + other, await doneWith("jobId")]).toEqual([2, ids]);
    for (const id of ids) {
      expect((await queue.job(id)).state).toBe("done");
    }
    expect((await queue.counts()).failed).toBe(0);
  }));

it.each([10_000, 1])("sends the jobs of an id oldest first, with pages of %i", (letters) =>
  withBudgets(
    ({ defaultLimit, name }) => (name === "dead.page.letters" ? letters : defaultLimit),
    () =>
      simulated(async (scene) => {
        const queue = scene.client.queue(charges);
        const done = [];
        await queue.ready();
        await scene.client
          .admin()
          .alterConfig({ topic: "charges" }, { set: { "deduplication.window.ms": 1 } });
        // The oldest job fails last.
        const work = async ({ data, offset }) => {
          if (offset < 3) {
            await scene.sleep((4 - data) * 4_000);
            throw new Error("down");
          }
          done[offset - 3] = data;
        };
        void queue.work(work, { concurrency: 3 });
        for (const data of [1, 2, 3]) {
          await queue.add(data, { id: "page" });
          await scene.sleep(1_000);
        }
        await scene.sleep(20_000);
        expect(await queue.retryFailed()).toBe(3);
        await scene.sleep(5_000);
        expect([done, (await queue.job("page")).data]).toEqual([[1, 2, 3], 3]);
      }),
  ),
);

it.each(["today's", "an older"])(
  "leaves a letter open whose id has a newer job, with %s broker",
  (release) =>
    simulated(async (scene) => {
      const { doneWith, edit, mend, queue, state } = working(scene);
      state.fails = ({ data }) => data !== "b2";
      for (const data of ["a1", "b1", "b2", "b3", "c1", "d1", "e1"]) {
        await edit(data, data[0]);
      }
      await queue.pause();
      await queue.add("c2", { id: "c", delayMs: "1d", replace: true });
      await edit("d2", "d");
      await edit("e2", "e");
      await queue.remove("e");
      mend();
      const caller = scene.connect();
      const warnings = warningsOf(caller);
      if (release === "an older") {
        intercept(caller, (api, { names: _, ...body }) =>
          api === "searchRecords" ? body : undefined,
        );
      }
      expect(await caller.queue(charges).retryFailed()).toBe(3);
      await queue.resume();
      expect(await doneWith("data")).toEqual(["b2", "d2", "a1", "b3", "e1"]);
      const { open } = await caller.deadLetters(DEAD);
      expect(open.map(({ record }) => record.json())).toEqual(["b1", "c1", "d1"]);
      expect(String(warnings)).toContain('"b", "c", "d"');
    }),
);

it("runs each job once, although the first caller stops before its marks", () =>
  simulated(async (scene) => {
    const { add, doneWith, edit, mend, queue } = working(scene);
    await add(0);
    for (const data of [1, 2, 3]) {
      await edit(data, `page-${data}`);
    }
    mend();
    const caller = scene.connect();
    let hasSent = false;
    intercept(caller, (api) => {
      hasSent ||= api === "initProducerId" || api === "produce";
      if (hasSent && api === "offsetCommit") {
        throw new MillraceError("INVALID_REQUEST", "stopped");
      }
    });
    const first = withBudgets(
      ({ defaultLimit, name }) => (name === "dead.replay.letters" ? 2 : defaultLimit),
      () => caller.queue(charges).retryFailed(),
    );
    await expect(first).rejects.toMatchObject({ details: { changed: 2 } });
    expect([await queue.retryFailed(), await doneWith("data")]).toEqual([2, [0, 1, 2, 3]]);
    expect((await queue.counts()).failed).toBe(0);
  }));

it.each([{}, { group: "charges" }])("keeps a generated id in originalOf with %o", (options) =>
  simulated(async (scene) => {
    const { client } = scene;
    const { add, doneWith, mend, queue } = working(scene);
    const jobId = await add(1);
    void client
      .consumer({ group: "audit", topics: "charges", from: "earliest" })
      .run(() => Promise.reject(new Error("down")), { deadLetter: DEAD, retry: { attempts: 1 } });
    await scene.sleep(5_000);
    mend();
    const [job, plain] = (await client.deadLetters(DEAD)).open;
    expect(originalOf(plain, "charges", { allGroups: true }).headers).toMatchObject([
      { key: "__dlq.replay.first" },
    ]);
    expect(originalOf(job, "elsewhere").headers).toEqual([]);
    await client.producer().send({ ...originalOf(job, "charges", options), value: "2" });
    expect(await doneWith("jobId")).toEqual([jobId]);
    expect(await queue.job(jobId)).toMatchObject({ state: "done", data: 2 });
  }),
);

it("clears exactly the named states", () =>
  simulated(async (scene) => {
    const { add, queue } = working(scene);
    await add(1);
    await add(2);
    await queue.pause();
    await add(3);
    await add(4, { delayMs: "1h" });
    const left = async () => {
      const { delayed, failed, waiting } = await queue.counts();
      return [delayed, waiting, failed];
    };
    expect([await queue.clear({ states: [] }), await left()]).toEqual([0, [1, 1, 2]]);
    expect([await queue.clear({ states: ["waiting"] }), await left()]).toEqual([1, [1, 0, 2]]);
    expect([await queue.clear(), await left()]).toEqual([1, [0, 0, 2]]);
    await add(5);
    expect([await queue.clear({ states: ["failed"] }), await left()]).toEqual([2, [0, 1, 0]]);
    await expect(queue.clear({ states: ["running"] })).rejects.toThrow('"failed"');
  }));

it("loses no mark when programs finish letters at once", () =>
  simulated(async (scene) => {
    const { add } = working(scene);
    for (const data of [1, 2, 3, 4]) {
      await add(data);
    }
    const views = await Promise.all([0, 1, 2, 3].map(() => scene.connect().deadLetters(DEAD)));
    await Promise.all(views.map((letters, at) => letters.finish([letters.open[at]])));
    expect((await scene.client.deadLetters(DEAD)).open).toEqual([]);
  }));
