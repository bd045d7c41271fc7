// All failed jobs run again under their ids, or are cleared.

import { settleLetters } from "@millrace/client-consumer";
import { GroupCoordinator } from "@millrace/groups";
import { firstRecordHeader, jobIdAt } from "@millrace/protocol";
import { withBudgets } from "@millrace/runtime";
import { defineQueue, MillraceError, originalOf } from "millrace";
import { Client } from "millrace/internal";
import { expect, it, vi } from "vitest";
import { unfiltered } from "../../support/unfiltered-headers.js";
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

const budget =
  (wanted, limit) =>
  ({ defaultLimit, name }) =>
    name === wanted ? limit : defaultLimit;

/** Refuses one commit of marks, after `skipped` others. */
function refuseMarks(skipped, code) {
  const { commit } = GroupCoordinator.prototype;
  const committing = vi.spyOn(GroupCoordinator.prototype, "commit");
  let left = skipped;
  committing.mockImplementation(function (request, ...rest) {
    if (request.groupId.startsWith("millrace-dead-letters-") && left-- === 0) {
      committing.mockRestore();
      throw new MillraceError(code, "stopped");
    }
    return commit.call(this, request, ...rest);
  });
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
  withBudgets(budget("dead.page.letters", letters), () =>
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

it.each([10_000, 1])("leaves a letter open whose id has a newer job, with pages of %i", (letters) =>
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
    const retrying = withBudgets(budget("dead.page.letters", letters), () =>
      caller.queue(charges).retryFailed(),
    );
    expect(await retrying).toBe(3);
    await queue.resume();
    expect(await doneWith("data")).toEqual(["b2", "d2", "a1", "b3", "e1"]);
    const { open } = await caller.deadLetters(DEAD);
    expect(open.map(({ record }) => record.json())).toEqual(["b1", "c1", "d1"]);
    expect(String(warnings)).toMatch(/3 letters.*"b", "c", "d"/);
  }),
);

it("runs each job once, although the first call fails before its marks", () =>
  simulated(async (scene) => {
    const { add, doneWith, edit, mend, queue } = working(scene);
    await add(0);
    for (const data of [1, 2, 3]) {
      await edit(data, `page-${data}`);
    }
    mend();
    refuseMarks(2, "INVALID_REQUEST");
    const first = withBudgets(budget("dead.replay.letters", 1), () => queue.retryFailed());
    await expect(first).rejects.toMatchObject({ details: { changed: 1 } });
    expect([await queue.retryFailed(), await doneWith("data")]).toEqual([2, [0, 1, 2, 3]]);
    expect((await queue.counts()).failed).toBe(0);
  }));

it("sends each record once, and counts it, when a request is repeated after its write", () =>
  simulated(async (scene) => {
    const { client } = scene;
    const { add, doneWith, mend, state } = working(scene);
    const audited = [];
    await add(1);
    const audit = (record) =>
      state.fails() ? Promise.reject(new Error("down")) : audited.push(record.json());
    void client
      .consumer({ group: "audit", topics: "charges", from: "earliest" })
      .run(audit, { deadLetter: DEAD, retry: { attempts: 1 } });
    await scene.sleep(5_000);
    mend();
    refuseMarks(1, "COORDINATOR_NOT_AVAILABLE");
    const { count } = await settleLetters(
      { client: Client.clusterOf(client), topic: DEAD },
      { action: "replay" },
    );
    expect([count, await doneWith("data"), audited]).toEqual([2, [1], [1]]);
    expect((await client.deadLetters(DEAD)).open).toEqual([]);
  }));

it.each([
  ["runs", false],
  ["fails again", true],
])("counts a retry whose marks had to wait, and that %s meanwhile", (_, fails) =>
  simulated(async (scene) => {
    const { add, queue, state } = working(scene);
    const jobId = await add(1);
    let runs = 0;
    state.fails = () => ++runs > 0 && fails;
    const cluster = Client.clusterOf(scene.client);
    const request = cluster.request.bind(cluster);
    cluster.request = async (target, api, body, options) => {
      await scene.sleep(api === "settleLetters" && body.repeatAgeMs !== undefined ? 3_000 : 0);
      return await request(target, api, body, options);
    };
    refuseMarks(1, "COORDINATOR_NOT_AVAILABLE");
    expect(await queue.retry(jobId)).toBe(true);
    await scene.sleep(5_000);
    expect([runs, (await queue.counts()).failed]).toEqual([1, Number(fails)]);
  }),
);

it("counts a retry whose broker has died before its response", () =>
  simulated(async (scene) => {
    const { add, doneWith, mend, queue } = working(scene);
    const jobId = await add(1);
    mend();
    loseFirstResponse(scene);
    expect([await queue.retry(jobId), await queue.retry(jobId)]).toEqual([true, false]);
    await scene.sleep(60_000);
    expect(new Set(await doneWith("offset"))).toEqual(new Set([1]));
  }));

/** Lets the broker die after it has served the first attempt, and before the response. */
function loseFirstResponse({ client, world }) {
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  let isLost = false;
  cluster.request = async (target, api, body, options) => {
    const response = await request(target, api, body, options);
    if (api === "settleLetters" && !body.isDryRun && !isLost) {
      isLost = true;
      await world.simulation.sleep(3_000);
      world.prod.host.hosts[0].crash({}, 1_000);
      throw new MillraceError("NETWORK_EXCEPTION");
    }
    return response;
  };
}

it.each([
  ["succeed", false],
  ["fail again", true],
])("counts the retries of a broker that has died after its marks, and which %s", (_, fails) =>
  simulated(async (scene) => {
    const { add, queue, state } = working(scene);
    await add(1);
    await add(1, { id: "own" });
    await add(1);
    state.fails = () => fails;
    loseFirstResponse(scene);
    expect(await queue.retryFailed()).toBe(3);
    expect(await scene.world.prod.endOffsets("charges")).toEqual([6]);
  }),
);

it.each([
  ["retryFailed", undefined, 10],
  ["clear", { states: ["failed"] }, 5],
])("%s takes each job of several pages once, although the broker dies", (call, options, end) =>
  withBudgets(budget("dead.page.letters", 2), () =>
    simulated(async (scene) => {
      const { add, queue } = working(scene);
      for (let count = 0; count < 5; count++) {
        await add(count);
      }
      loseFirstResponse(scene);
      expect(await queue[call](options)).toBe(5);
      expect(await scene.world.prod.endOffsets("charges")).toEqual([end]);
    }),
  ),
);

it("counts the replays for a group, whose broker has died after its marks", () =>
  simulated(async (scene) => {
    const { client, sleep } = scene;
    await client.admin().createTopic("pages", { partitions: 2 });
    await client
      .producer()
      .send([0, 1].map((partition) => ({ topic: "pages", partition, value: "a" })));
    let runs = 0;
    void client
      .consumer({ group: "crawler", topics: "pages" })
      .run(() => ++runs > 2 || Promise.reject(new Error("down")), {
        deadLetter: "pages-dead",
        retry: { attempts: 1 },
      });
    await sleep(20_000);
    loseFirstResponse(scene);
    const source = { client: Client.clusterOf(client), topic: "pages-dead" };
    const { outcomes } = await settleLetters(source, { action: "replay" });
    expect(outcomes).toMatchObject([{ fate: "group", topic: "pages", group: "crawler", count: 2 }]);
  }));

it.each([
  ["producer_byte_rate", (client) => client.queue(charges).retryFailed()],
  [
    "consumer_byte_rate",
    async (client) => {
      let count = 0;
      for (let turn = 0; turn < 2; turn++) {
        count = (await client.deadLetters(DEAD)).open.length;
      }
      return count;
    },
  ],
])("counts the letters' bytes against the caller's %s", (rate, call) =>
  simulated(async (scene) => {
    const { client } = scene;
    const { add, queue } = working(scene);
    for (let count = 0; count < 20; count++) {
      await add("x".repeat(10_000));
    }
    await queue.pause();
    await client.admin().quotas.alter({ user: "ANONYMOUS" }, { [rate]: 2_000 });
    const startMs = scene.world.simulation.nowMs;
    expect(await call(client)).toBe(20);
    expect(scene.world.simulation.nowMs - startMs).toBeGreaterThan(
      rate.startsWith("producer") ? 90_000 : 9_000,
    );
  }),
);

it("repeats a request without losing a record that has forwarded a replay's headers", () =>
  simulated(async ({ client, sleep }) => {
    await client.admin().createTopic("pages", { partitions: 1 });
    const first = firstRecordHeader({ topic: "pages", partition: 0, offset: 0, timestamp: 1 });
    await client
      .producer()
      .send(["a", "b"].map((value) => ({ topic: "pages", value, headers: unfiltered([first]) })));
    const seen = [];
    const crawl = (record) => seen.push(record.text()) > 2 || Promise.reject(new Error("down"));
    void client
      .consumer({ group: "crawler", topics: "pages", from: "earliest" })
      .run(crawl, { deadLetter: "pages-dead", retry: { attempts: 1 } });
    await sleep(20_000);
    refuseMarks(1, "COORDINATOR_NOT_AVAILABLE");
    const source = { client: Client.clusterOf(client), topic: "pages-dead" };
    await withBudgets(budget("dead.replay.letters", 1), () =>
      settleLetters(source, { action: "replay" }),
    );
    await sleep(5_000);
    expect(seen).toEqual(["a", "b", "a", "b"]);
  }));

it("retries a job under its own id, although it has the headers of a delayed job", () =>
  simulated(async (scene) => {
    const { add, doneWith, mend, queue, state } = working(scene);
    mend();
    await add(1, { delayMs: 1 });
    const [headers] = await doneWith("headers");
    state.fails = () => true;
    const record = { topic: "charges", value: "2", headers: unfiltered(headers) };
    const id = jobIdAt(await scene.client.producer().send(record));
    await scene.sleep(5_000);
    mend();
    expect(await queue.retry(id)).toBe(true);
    expect([(await doneWith("jobId")).at(-1), (await queue.job(id)).state]).toEqual([id, "done"]);
  }));

it("retries one job with one request", () =>
  simulated(async (scene) => {
    const { add, queue } = working(scene);
    const ids = [await add(1), await add(2)];
    const caller = scene.connect();
    await caller.queue(charges).retry(ids[0]);
    const requests = vi.spyOn(Client.clusterOf(caller), "request").mock.calls;
    expect(await caller.queue(charges).retry(ids[1])).toBe(true);
    expect(requests.map(([, api]) => api)).toEqual(["settleLetters"]);
    await scene.sleep(2_000);
    expect((await queue.counts()).failed).toBe(2);
  }));

it("retries the failed jobs of one key", () =>
  simulated(async (scene) => {
    const { add, doneWith, mend, queue } = working(scene);
    for (const [data, key] of [
      "a",
      "ab",
      null,
      "",
      Uint8Array.of(255),
      Uint8Array.of(254),
      "a",
    ].entries()) {
      await add(data, { key });
    }
    mend();
    for (const key of [undefined, null, 7, ""]) {
      await expect(queue.retryFailed({ key })).rejects.toMatchObject({
        code: "INVALID_CONFIG_VALUE",
      });
    }
    for (const key of ["a", Uint8Array.of(254), "none"]) {
      await queue.retryFailed({ key });
    }
    expect(await doneWith("data")).toEqual([0, 6, 5]);
    expect(await queue.clear({ states: ["failed"], key: "ab" })).toBe(1);
    expect((await queue.counts()).failed).toBe(3);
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
