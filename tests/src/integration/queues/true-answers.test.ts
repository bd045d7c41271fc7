// What a call says about a queue's jobs is what becomes of them.

import { createTestBroker } from "@millrace/testing";
import { defineQueue, json } from "millrace";
import { describe, expect, it, onTestFinished } from "vitest";
import { withSites } from "../mirrors/sites.js";
import { simulated } from "../sdk/sdk-world.js";
import {
  at,
  Crew,
  GROUP,
  killLeader,
  openQueue,
  sendKeys,
  TOPIC,
  times,
} from "./controlled-queue.js";

async function scene(options = {}, brokerOptions = {}) {
  const broker = await createTestBroker(brokerOptions);
  onTestFinished(() => broker.close());
  const client = broker.client();
  return { broker, client, queue: client.queue(defineQueue("reports", options)) };
}

describe("a delayed job whose id the topic has", () => {
  it.each([0, 20, "10m"])("is a duplicate for each sender, with a delay of %s", (delayMs) =>
    simulated(
      async ({ client, connect }) => {
        const queues = [client, connect(), connect()].map((it) => it.queue(defineQueue("reports")));
        const [queue] = queues;
        await queue.add("May", { id: "a" });
        await queue.remove("a");
        const added = await Promise.all(queues.map((it) => it.add("May", { id: "a", delayMs })));
        expect(added.map(({ differs, duplicate }) => [duplicate, differs])).toEqual(
          times(3, [true, undefined]),
        );
        expect(await queue.add("June", { id: "a", delayMs })).toMatchObject({
          duplicate: true,
          differs: true,
          jobId: "a",
        });
        expect(await queue.counts()).toMatchObject({ delayed: 0, waiting: 0 });
      },
      { nodes: 3 },
    ),
  );

  it("runs if it is due after the window, or replaces, whatever the first job's timestamp is", async () => {
    const { broker, client, queue } = await scene();
    await queue.ready();
    await client
      .producer()
      .send(
        ["a", "b"].map((recordId) => ({ topic: "reports", recordId, value: "1", timestamp: 5 })),
      );
    expect((await queue.add(2, { id: "a", delayMs: "50m" })).duplicate).toBe(true);
    await broker.restart();
    expect((await queue.add(3, { id: "a", delayMs: "70m" })).duplicate).toBe(false);
    await queue.add(4, { id: "b", delayMs: "1m", replace: true });
    await broker.advance("71m");
    expect((await broker.records("reports")).map((it) => it.json())).toEqual([1, 1, 4, 3]);
  });

  it.each([
    ["a look-up", (queue) => queue.job("a")],
    ["another sender", (queue) => queue.add("July", { id: "a", delayMs: "10m" })],
  ])("shows in health if %s drops it, because its own sender is not told", async (_, drop) => {
    const { client, queue } = await scene();
    const health = async () => JSON.stringify(await client.admin().describeCluster());
    await queue.add("May", { id: "b" });
    await queue.add("June", { id: "b", delayMs: "10m" });
    await queue.add("May", { id: "a", delayMs: "10m" });
    await queue.add("June", { id: "a" });
    expect(await health()).not.toContain("reuse an id");
    await drop(queue);
    expect(await queue.counts()).toMatchObject({ delayed: 0, waiting: 2 });
    expect(await health()).toContain("reuse an id");
  });

  it("is accepted with a warning while the topic has no leader", () =>
    simulated(
      async ({ client, sleep, warnings, world: { prod } }) => {
        await prod.admin.createTopic(TOPIC, { partitions: 1, replicationFactor: 1 });
        const producer = client.producer();
        const send = (recordId) =>
          producer.send({ topic: TOPIC, recordId, value: "x", delayMs: "10m" });
        expect(await send("a")).not.toHaveProperty("unchecked");
        await client.transaction((tx) => tx.send({ topic: TOPIC, value: "x" }));
        await killLeader(prod, 60_000);
        await sleep(10_000);
        expect(await send("b")).toMatchObject({ duplicate: false, unchecked: true });
        expect(warnings).toContainEqual(expect.stringContaining("could not check"));
        const { duplicates, unchecked } = await client.transaction((tx) => {
          tx.send({ topic: TOPIC, recordId: "c", value: "x", delayMs: "10m" });
          return tx;
        });
        expect([duplicates, unchecked]).toEqual([[], [{ topic: TOPIC, recordId: "c" }]]);
      },
      { nodes: 3 },
    ));
});

it.each([-1_800_000, 0, 1_800_000])(
  "orders a removal among jobs whose sender's clock is off by %i ms",
  async (skewMs) => {
    const { broker, client, queue } = await scene({ result: json() });
    await queue.ready();
    void queue.work(({ data }) => data);
    const addPlain = (recordId) =>
      client
        .producer()
        .send({ topic: "reports", recordId, value: "1", timestamp: Date.now() + skewMs });
    await addPlain("before");
    await queue.result("before");
    await expect.poll(async () => (await queue.job("before")).state).toBe("done");
    for (const id of ["before", "after"]) {
      await queue.add(2, { id, delayMs: "1h", replace: true });
      await queue.remove(id);
    }
    await addPlain("after");
    await expect.poll(async () => (await queue.job("after")).state).toBe("done");
    await broker.restart();
    await expect(queue.result("before")).rejects.toMatchObject({ code: "JOB_REMOVED" });
    expect(await queue.result("after")).toBe(1);
  },
);

it("gives a job its own id, although it has another job's headers", async () => {
  const { broker, queue } = await scene({ result: json() });
  void queue.work(({ jobId }) => jobId);
  await queue.add("charge", { id: "order-17" });
  const [{ headers }] = await broker.records("reports");
  for (const delay of [{}, { delayMs: 1 }]) {
    const { jobId } = await queue.add("mail", { headers, ...delay });
    expect(await queue.result(jobId)).toBe(jobId);
  }
  expect(await queue.job("order-17")).toMatchObject({ offset: 0 });
});

it("counts and clears the jobs of added partitions, and none of another topic", async () => {
  const { client, queue } = await scene({}, { topics: ["copy"] });
  await queue.ready();
  const member = client.consumer({ group: "reports", topics: "copy", mode: "queue" });
  await member.ready();
  await member.close();
  await client.admin().createPartitions("reports", 3);
  await client
    .producer()
    .send([0, 1, 2].map((partition) => ({ topic: "reports", partition, value: "1" })));
  await client.producer().send({ topic: "copy", value: "1" });
  expect((await queue.counts()).waiting).toBe(3);
  expect(await queue.clear()).toBe(3);
  const figures = await client.admin().describeQueue("reports");
  expect(figures.map(({ waiting }) => waiting)).toEqual([1, 0, 0, 0]);
});

it("does not count a job as delayed once it has started", () =>
  simulated(
    async ({ client, sleep }) => {
      const queue = client.queue(defineQueue("reports"));
      const delayed = [];
      void queue.work(async () => void delayed.push((await queue.counts()).delayed));
      for (let job = 0; job < 100; job++) {
        await queue.add(job, { id: `job-${job}`, delayMs: 50 });
        await sleep(300);
      }
      expect(delayed).toEqual(times(100, 0));
    },
    { nodes: 3 },
  ));

it("removes no job in a mirror's copy, nor in the old cluster after a switch-over", () =>
  withSites(async ({ eu, us }) => {
    await openQueue(eu);
    await sendKeys(eu, [null]);
    await us.admin.mirrors.create(TOPIC, { from: eu.address });
    await us.caughtUp();
    const refusal = { code: "POLICY_VIOLATION" };
    await expect(us.admin.queues.remove(GROUP, at(0))).rejects.toMatchObject(refusal);
    await us.admin.mirrors.promote(TOPIC);
    await expect(eu.admin.queues.remove(GROUP, at(0))).rejects.toMatchObject(refusal);
    await expect(eu.admin.queues.clear(GROUP)).rejects.toMatchObject(refusal);
    expect(await us.admin.queues.remove(GROUP, at(0))).toBe(true);
  }));

it("keeps a key's order when a new leader learns of a later job from its worker", () =>
  simulated(async ({ sleep, world: { prod } }) => {
    await prod.admin.createTopic(TOPIC, { partitions: 1 });
    await openQueue(prod);
    await prod.admin.queues.setLimits(GROUP, { maxRunningPerKey: 1 });
    const crew = new Crew(prod).hire();
    crew.onStart = (run) => [0, 7].includes(run.record.offset) || run.end();
    for (const _ of ["stored", "only in memory"]) {
      await sendKeys(prod, [...times(3, "north"), "south"]);
      await sleep(1_500);
    }
    await killLeader(prod, 500);
    crew.runs[0].end();
    await sleep(15_000);
    expect(crew.offsets).toEqual([0, 3, 7, 1, 2, 4, 5, 6]);
  }));

it("counts no dropped duplicate when a new leader learns of a later job from its worker", () =>
  simulated(async ({ client, sleep, world: { prod } }) => {
    const queue = client.queue(defineQueue("reports"));
    const stop = new AbortController();
    const hang = () => new Promise((resolve) => stop.signal.addEventListener("abort", resolve));
    void queue.work(hang, { concurrency: 2 });
    await queue.add("May", { id: "a" });
    await sleep(1_500);
    for (const id of ["a", "a", "a", "b"]) {
      await queue.add("May", { id });
    }
    await sleep(20);
    prod.host.hosts[0].crash({}, 500);
    await sleep(5_000);
    expect(await queue.counts()).toMatchObject({ running: 2, waiting: 0 });
    expect(await queue.clear()).toBe(0);
    stop.abort();
  }));

it("deletes a schedule by the id that it has returned, and none of another queue", async () => {
  const { client, queue } = await scene();
  const { id } = await queue.schedule("weekly", { cron: "0 8 * * 1" }, {});
  expect(await client.queue(defineQueue("others")).unschedule(id)).toBe(false);
  expect([await queue.unschedule(id), await queue.unschedule("weekly")]).toEqual([true, false]);
});

it("says that a queue was deleted, and creates it at the next call", async () => {
  const { client, queue } = await scene();
  await queue.add("May", { id: "a" });
  await client.admin().deleteTopic("reports");
  await expect(queue.job("a")).rejects.toMatchObject({
    code: "UNKNOWN_TOPIC_OR_PARTITION",
    message: expect.stringContaining("the queue reports has been deleted"),
  });
  expect(await queue.job("a")).toMatchObject({ state: "unknown" });
});

it("gives a new queue one partition, whatever the broker's default is", () =>
  simulated(
    async ({ client }) => {
      await client.queue(defineQueue("reports")).ready();
      expect((await client.admin().describeTopic("reports")).partitions).toHaveLength(1);
    },
    { broker: { "num.partitions": "3" } },
  ));

const rule = (principal, operation, resourceType, name = "") => ({
  effect: "allow",
  patternType: name === "" ? "literal" : "prefixed",
  principal,
  operation,
  resourceType,
  name,
});
const reports = defineQueue("reports", { result: json() });

/** Lets the client use the topic, but not create its group. Resolves to a client that may do anything. */
async function restrictToTopic(broker, client) {
  const auth = { username: "root", password: "the superuser's password" };
  await client.admin().users.create(auth.username, auth.password);
  await client
    .admin()
    .acls.add([
      rule("root", "all", "everything"),
      rule("ANONYMOUS", "all", "topic", "reports"),
      rule("ANONYMOUS", "describe", "group", "reports"),
    ]);
  const root = broker.client({ auth });
  await root.admin().acls.enforce();
  return root;
}

describe("a caller that may not create the queue's group waits for a result", () => {
  async function resultsAfter(prepare) {
    const { broker, client } = await scene();
    await client.admin().createTopic("reports");
    await prepare(broker.client());
    const root = await restrictToTopic(broker, client);
    const queue = client.queue(reports);
    const added = [{}, { id: "own" }, { delayMs: 100 }].map((how, at) => queue.add(at + 1, how));
    const ids = (await Promise.all(added)).map(({ jobId }) => jobId);
    const codeOf = (id) => queue.result(id, { timeoutMs: 2_000 }).catch(({ code }) => code);
    expect(await Promise.all([...ids, "never-added"].map(codeOf))).toEqual([
      ...ids.map(() => "REQUEST_TIMED_OUT"),
      "UNKNOWN_JOB",
    ]);
    for (const id of ids) {
      await expect.poll(() => queue.job(id)).toMatchObject({ state: "waiting" });
    }
    const results = Promise.all(ids.map((id) => queue.result(id)));
    void root.queue(reports).work(({ data }) => data * 10);
    return await results;
  }

  it("before the first worker", async () => {
    expect(await resultsAfter(() => undefined)).toEqual([10, 20, 30]);
  });

  it("while the group exists, and does not know its topic yet", async () => {
    const joinElsewhere = async (client) => {
      await client.admin().createTopic("others");
      await using worker = client.consumer({ group: "reports", topics: "others", mode: "queue" });
      await worker.ready();
    };
    expect(await resultsAfter(joinElsewhere)).toEqual([10, 20, 30]);
  });

  it("after an earlier group was deleted without its topic", async () => {
    const deleteGroup = async (client) => {
      await client.queue(reports).ready();
      await client.admin().deleteGroup("reports", { keepTopic: true });
    };
    expect(await resultsAfter(deleteGroup)).toEqual([10, 20, 30]);
  });
});

it("waits for results until the queue's topic is deleted, also without its group", async () => {
  const { client, queue } = await scene({ result: json() });
  const ids = [(await queue.add(1)).jobId, (await queue.add(2, { delayMs: "1h" })).jobId];
  const codesWith = (options) =>
    Promise.all(ids.map((id) => queue.result(id, options).catch(({ code }) => code)));
  const ends = codesWith({});
  await queue.counts();
  await client.admin().deleteGroup("reports", { keepTopic: true });
  expect(await codesWith({ timeoutMs: 1_000 })).toEqual(ids.map(() => "REQUEST_TIMED_OUT"));
  await client.admin().deleteTopic("reports");
  expect(await ends).toEqual(["UNKNOWN_JOB", "UNKNOWN_JOB"]);
});

it("calls no record a waiting job if an ordinary group has the topic's name", async () => {
  const { client } = await scene();
  const place = { topic: "orders", partition: 0, offset: 0 };
  await client.admin().createTopic("orders", { partitions: 1 });
  await client.producer().send({ topic: "orders", value: "x" });
  const { queues } = client.admin();
  expect(await queues.job("orders", place)).toMatchObject({ state: "waiting" });
  await using consumer = client.consumer({ group: "orders", topics: "orders" });
  await consumer.ready();
  await expect(queues.job("orders", place)).rejects.toMatchObject({
    code: "GROUP_ID_NOT_FOUND",
    message: expect.stringContaining("ordinary group"),
  });
});

it("gives a stored result after the queue's group was deleted, and ends no other wait", async () => {
  const { broker, client, queue } = await scene({ result: json() });
  const other = broker.client();
  void other.queue(defineQueue("reports", { result: json() })).work(({ data }) => data * 10);
  const done = await queue.add(1);
  expect(await queue.result(done.jobId)).toBe(10);
  await other.close();
  const waiting = await queue.add(2);
  await queue.counts();
  await client.admin().deleteGroup("reports", { keepTopic: true });
  const outcomeOf = ({ jobId }) =>
    queue.result(jobId, { timeoutMs: 1_000 }).catch(({ code }) => code);
  expect(await Promise.all([done, waiting].map(outcomeOf))).toEqual([10, "REQUEST_TIMED_OUT"]);
  expect(await queue.job(done.jobId)).toMatchObject({ state: "waiting" });
});

describe("while an ordinary group has a queue's name, a sender that may not create groups", () => {
  async function occupiedQueue() {
    const { broker, client } = await scene();
    await client.admin().createTopic("reports", { partitions: 1 });
    const root = await restrictToTopic(broker, client);
    await root.consumer({ group: "reports", topics: "reports" }).ready();
    return client.queue(reports);
  }

  it("adds unique jobs, and learns of duplicates", async () => {
    const queue = await occupiedQueue();
    await queue.add(1, { id: "taken", unique: true });
    const added = await Promise.all(
      ["a", "taken", "b"].map((id) => queue.add(1, { id, unique: true })),
    );
    expect(added.map(({ duplicate }) => duplicate)).toEqual([false, true, false]);
  });

  it("finds and removes its delayed jobs", async () => {
    const queue = await occupiedQueue();
    await queue.add(1, { id: "later", delayMs: "1h" });
    expect(await queue.job("never-added")).toMatchObject({ state: "unknown" });
    expect(await queue.job("later")).toMatchObject({ state: "delayed" });
    expect(await queue.remove("later")).toBe(true);
  });

  it("gets its delayed jobs delivered beside a unique schedule", async () => {
    const queue = await occupiedQueue();
    const waitingIds = async () =>
      (await queue.jobs({ state: "waiting" })).jobs.map(({ jobId }) => jobId);
    await queue.schedule("tick", { everyMs: 1_000, unique: true }, 0);
    await expect.poll(waitingIds, { timeout: 10_000 }).toHaveLength(1);
    await queue.add(1, { id: "later", delayMs: 1_500 });
    await expect.poll(waitingIds, { timeout: 10_000 }).toContain("later");
  });

  it("is told why a result cannot come", async () => {
    const queue = await occupiedQueue();
    await expect(queue.result((await queue.add(1)).jobId)).rejects.toMatchObject({
      code: "UNKNOWN_JOB",
      message: expect.stringContaining("ordinary group"),
    });
  });
});
