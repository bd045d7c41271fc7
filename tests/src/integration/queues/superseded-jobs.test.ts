// No retry runs the older data of an id after its newer data.

import { settleLetters } from "@millrace/client-consumer";
import { RecordBatchBuilder } from "@millrace/protocol";
import { withBudgets } from "@millrace/runtime";
import { defineQueue, json, Millrace, originalOf, partitionForKey } from "millrace";
import { Client } from "millrace/internal";
import { expect, it, vi } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const DEAD = "prices-dead";

function shop({ client, sleep }, more = {}) {
  const queue = client.queue(defineQueue("prices", { retry: { attempts: 1 }, ...more }));
  const state = { failing: ["old", "new"], slow: [], stored: [] };
  const work = async ({ data }) => {
    await sleep(state.slow.includes(data) ? 60_000 : 0);
    if (state.failing.includes(data)) {
      throw new Error("down");
    }
    return state.stored.push(data);
  };
  void queue.work(work, { concurrency: 5 });
  const settled = async (work) => (await Promise.all([work, sleep(3_000)]))[0];
  return {
    queue,
    state,
    add: (data, options = { unique: true }) => settled(queue.add(data, { id: "sku", ...options })),
    retry(failing, options?) {
      state.failing = failing;
      return settled(queue.retryFailed(options));
    },
    /** Sends a letter as `dead replay --superseded` does. */
    async force(data, change = (record) => record) {
      const letters = await client.deadLetters(DEAD);
      const letter = letters.open.find(({ record }) => record.json() === data);
      await client.producer().send(change(originalOf(letter, "prices", { group: "prices" })));
      await settled(letters.finish([letter]));
    },
    async trim() {
      const [{ offset }] = await client.admin().listOffsets("prices", "latest");
      await settled(
        client.admin().deleteRecords("prices", [{ partition: 0, beforeOffset: offset }]),
      );
    },
    open: async () => (await client.deadLetters(DEAD)).open.map(({ record }) => record.json()),
  };
}

/** Returns a client that may finish the letters, and has these rights besides. */
async function withRights({ world: { prod, simulation } }, more) {
  const login = { username: "app", password: "a-password-for-this-test" };
  await prod.admin.users.create(login.username, login.password);
  const runtime = simulation.node("operator").runtime();
  const connect = (auth) => new Millrace({ bootstrap: prod.host.urls, runtime, auth });
  await using owner = connect(login);
  const rights = [`read topic ${DEAD}`, `read group millrace-dead-letters-${DEAD}`, ...more].map(
    (right) => {
      const [operation, resourceType, name] = right.split(" ");
      return { operation, resourceType, name, patternType: "literal" };
    },
  );
  return Client.clusterOf(
    connect({ token: (await owner.admin().tokens.create({ rights })).token }),
  );
}

it.each([
  ["unique", { unique: true }],
  ["debounced", { delayMs: 1, replace: true }],
])("sends only the newest of an id's %s jobs, also after retention", (_, options) =>
  simulated(async (scene) => {
    const { add, open, retry, state, trim } = shop(scene);
    for (const data of ["old", "old", "new"]) {
      await add(data, options);
    }
    expect(await retry(["new"])).toBe(1);
    expect(await retry([], { jobIds: ["sku"] })).toBe(1);
    await trim();
    expect([await retry([]), state.stored, await open()]).toEqual([0, ["new"], ["old", "old"]]);
    expect(scene.warnings.at(-1)).toMatch(/2 letters.*dead drop prices-dead --only-superseded/);
  }),
);

it.each([
  ["today's client", (record) => record],
  [
    "a client of 0.9.0",
    (it) => ({ ...it, headers: it.headers.filter(({ key }) => !/first/.test(key)) }),
  ],
])("keeps a job's age through three retries by %s", (_, change) =>
  simulated(async (scene) => {
    const { add, force, queue, retry, state } = shop(scene);
    await add("old");
    await add("new");
    await force("old", change);
    await force("old", change);
    await force("old", change);
    expect([await retry([]), state.stored]).toEqual([1, ["new"]]);
    expect([await retry([]), await queue.retry("sku"), state.stored]).toEqual([0, false, ["new"]]);
  }),
);

it("refuses retry(id) for a job that has failed again after a newer one was done", () =>
  simulated(async (scene) => {
    const { add, force, queue, state } = shop(scene);
    state.failing = ["old"];
    await add("old");
    await add("new");
    await force("old");
    expect([(await queue.job("sku")).state, await queue.retry("sku")]).toEqual(["failed", false]);
    expect(scene.warnings.at(-1)).toContain("supersedes");
  }));

it("takes a kept result as evidence, by the age of its job", () =>
  simulated(async (scene) => {
    const { add, force, open, retry, state, trim } = shop(scene, { result: json() });
    await add("old");
    await add("new");
    state.failing = ["new"];
    await force("old");
    await trim();
    expect([await retry([]), await open()]).toEqual([0, ["new"]]);
    expect(scene.warnings.at(-1)).not.toContain("supersedes");
    await force("new");
    state.failing = ["older"];
    await add("older");
    await add("newer");
    await trim();
    expect([await retry([]), await open()]).toEqual([0, ["older"]]);
    expect(scene.warnings.at(-1)).toContain("supersedes");
  }));

it("sends no unique job beside an older one that still runs", () =>
  simulated(async (scene) => {
    const { add, force, retry, state } = shop(scene);
    await add("old");
    await add("new", { delayMs: 1, replace: true });
    Object.assign(state, { failing: [], slow: ["old"] });
    await force("old");
    expect(await retry([])).toBe(0);
    expect(scene.warnings.at(-1)).toContain("Retry again when it has ended");
    await scene.sleep(60_000);
    expect([await retry([]), state.stored]).toEqual([1, ["old", "new"]]);
  }));

it("runs a job whose successor was removed after the verdict", () =>
  simulated(async (scene) => {
    const { add, queue, retry } = shop(scene);
    await add("old");
    await add("new", { unique: true, delayMs: "1h" });
    expect(await retry([])).toBe(0);
    await queue.cancel("sku");
    expect(await retry([])).toBe(1);
  }));

it("leaves a letter open that has outlived newer records, until its id is retried", () =>
  simulated(async (scene) => {
    const { add, open, queue, retry, state } = shop(scene);
    state.failing = ["old", "without an id"];
    await add("old");
    await queue.add("without an id");
    await add("new");
    const admin = scene.client.admin();
    await admin.alterConfig({ topic: "prices" }, { set: { "retention.ms": "1m" } });
    await scene.sleep(900_000);
    expect(await admin.listOffsets("prices", "earliest")).toMatchObject([{ offset: 3 }]);

    expect([await retry([]), await open()]).toEqual([1, ["old"]]);
    expect(scene.warnings.at(-1)).toMatch(/deleted.*"sku".*dead replay prices-dead --superseded/);
    expect(await retry([], { jobIds: ["sku"] })).toBe(0);
    expect(state.stored).toEqual(["new", "without an id"]);

    expect(await queue.retry("sku")).toBe(true);
    expect(scene.warnings.at(-1)).toMatch(/old data may replace new.*"sku"/);
  }));

it("sends a job whose own record is the last deleted one", () =>
  simulated(async (scene) => {
    const { add, retry, state, trim } = shop(scene);
    await add("old");
    await trim();
    expect([await retry([]), state.stored]).toEqual([1, ["old"]]);
  }));

it("holds a job back for a caller who may not read the queue", () =>
  simulated(async (scene) => {
    const { add, state } = shop(scene);
    state.failing = ["old"];
    await add("old");
    await add("new");
    await add("old", { id: "other" });
    state.failing = [];
    const client = await withRights(scene, ["write topic prices"]);
    const { outcomes } = await settleLetters({ client, topic: DEAD }, { action: "replay" });
    await scene.sleep(3_000);
    expect([outcomes.map(({ fate, hold }) => hold ?? fate), state.stored]).toEqual([
      ["superseded", "group"],
      ["new", "old"],
    ]);
  }));

it("tells nothing about a queue that the caller may not write", () =>
  simulated(async (scene) => {
    const { add, open, state } = shop(scene);
    state.failing = ["old"];
    await add("old");
    await add("new");
    const source = { client: await withRights(scene, []), topic: DEAD };
    for (const options of [{}, { isDryRun: true }, { withHeld: true }, { to: "prices" }]) {
      const { outcomes } = await settleLetters(source, { action: "replay", ...options });
      expect(outcomes).toMatchObject([{ fate: "open", hold: undefined, error: { errorCode: 29 } }]);
    }
    expect((await settleLetters(source, { action: "dropSuperseded" })).count).toBe(0);
    expect([await open(), state.stored]).toEqual([["old"], ["new"]]);
  }));

it.each([
  ["a newer job", true, 0],
  ["only older jobs", false, 1],
])("knows whether retention may have deleted %s in another partition", (_, isNewer, count) =>
  simulated(async (scene) => {
    const { add, queue, retry, state } = shop(scene);
    const admin = scene.client.admin();
    await queue.ready();
    await admin.createPartitions("prices", 2, { allowReordering: true });
    await admin.alterConfig({ topic: "prices" }, { set: { "deduplication.window.ms": 1 } });
    await scene.sleep(400_000);
    const keyIn = (partition) =>
      [..."abcdef"].find((it) => partitionForKey(Buffer.from(it), 2) === partition);
    state.failing = ["old"];
    const jobs = [
      ["old", 0],
      ["new", 1],
      ["later", 1],
    ];
    for (const [data, partition] of isNewer ? jobs : [...jobs.slice(1), jobs[0]]) {
      await add(data, { key: keyIn(partition), id: data === "later" ? data : "sku" });
    }
    await admin.deleteRecords("prices", [{ partition: 1, beforeOffset: 1 }]);
    expect(await retry([])).toBe(count);
  }),
);

it("leaves a letter open whose id gets a job between the verdict and the write", () =>
  simulated(async (scene) => {
    const { add, open, retry, state } = shop(scene);
    state.failing = ["old"];
    await add("old");
    await add("old", { id: "other" });
    const { buildCompressed } = RecordBatchBuilder.prototype;
    const building = vi.spyOn(RecordBatchBuilder.prototype, "buildCompressed");
    building.mockImplementation(async function (options) {
      building.mockRestore();
      await add("new");
      return await buildCompressed.call(this, options);
    });
    expect(await retry([])).toBe(1);
    await scene.sleep(3_000);
    expect([state.stored, await open()]).toEqual([["new", "old"], ["old"]]);
    expect(scene.warnings.at(-1)).toMatch(/supersedes.*"sku"/);
  }));

it("leaves a letter open whose id gets a job in another partition during the retry", () =>
  simulated(async (scene) => {
    const { add, open, queue, retry, state } = shop(scene);
    const admin = scene.client.admin();
    await queue.ready();
    await admin.createPartitions("prices", 2, { allowReordering: true });
    await admin.alterConfig({ topic: "prices" }, { set: { "deduplication.window.ms": 1 } });
    await scene.sleep(400_000);
    const [here, there] = [0, 1].map((partition) =>
      [..."abcdef"].find((it) => partitionForKey(Buffer.from(it), 2) === partition),
    );
    state.failing = ["other", "old"];
    await add("other", { key: here, id: "other" });
    await add("old", { key: here, id: "sku" });
    const { buildCompressed } = RecordBatchBuilder.prototype;
    const building = vi.spyOn(RecordBatchBuilder.prototype, "buildCompressed");
    building.mockImplementation(async function (options) {
      building.mockRestore();
      await add("new", { key: there, id: "sku" });
      return await buildCompressed.call(this, options);
    });
    const limitOf = ({ defaultLimit, name }) => (name === "dead.replay.letters" ? 1 : defaultLimit);
    expect(await withBudgets(limitOf, () => retry([]))).toBe(1);
    await scene.sleep(3_000);
    expect([state.stored, await open()]).toEqual([["new", "other"], ["old"]]);
  }));

it("holds a superseded job back after its group was deleted", () =>
  simulated(async (scene) => {
    const stop = new AbortController();
    const queue = scene.client.queue(defineQueue("prices", { retry: { attempts: 1 } }));
    const working = queue.work(
      ({ data }) => (data === "old" ? Promise.reject(new Error("down")) : 1),
      { signal: stop.signal },
    );
    for (const data of ["old", "new"]) {
      await queue.add(data, { id: "sku", unique: true });
      await scene.sleep(3_000);
    }
    stop.abort();
    await working;
    await scene.client.admin().deleteGroup("prices", { keepTopic: true });
    const source = { client: Client.clusterOf(scene.client), topic: DEAD };
    const { outcomes } = await settleLetters(source, { action: "replay", isForAll: true });
    expect(outcomes).toMatchObject([{ fate: "open", hold: "superseded", count: 1 }]);
  }));

it("carries the verdicts to a dead-letter topic that is restored under another name", () =>
  simulated(async (scene) => {
    const { add, retry } = shop(scene);
    await add("old");
    await add("new");
    await retry([]);
    const { admin } = scene.world.prod;
    await admin.backups.create();
    await admin.restoreTopic(DEAD, { as: "copy" });
    const groupIds = (await admin.listGroups()).map(({ groupId }) => groupId);
    expect(groupIds).toContain("millrace-dead-letters-copy~superseded");
  }));

it("does not take a job with forwarded headers for a job of their id", () =>
  simulated(async (scene) => {
    const { add, open, retry, state } = shop(scene);
    const forward = async (value) => {
      const [{ record }] = (await scene.client.deadLetters(DEAD)).open;
      const headers = record.headers.filter(({ key }) => !key.startsWith("__dlq"));
      await scene.client
        .producer()
        .send({ topic: "prices", value: JSON.stringify(value), headers });
      await scene.sleep(3_000);
    };
    state.failing = ["old", "before", "new", "after"];
    await add("old");
    await forward("before");
    await add("new");
    await forward("after");
    expect([await retry([]), await open()]).toEqual([3, ["old"]]);
  }));
