// Health and the commands give a figure as it is, or say that it is unknown.

import { Simulation } from "@millrace/simulation";
import { Streams } from "@millrace/streams";
import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { cluster } from "./operated-cluster.js";

const fail = () => Promise.reject(new Error("503 Service Unavailable"));
const range = (length: number) => Array.from({ length }, (_, index) => index);

function withCluster(play) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const scene = await cluster(simulation, 1);
    const url = `${scene.machines[0].url.replace("ws", "http")}/metrics`;
    await play({
      ...scene,
      sleep: (ms: number) => simulation.sleep(ms),
      work: async () => JSON.parse(await scene.run("cluster health --json")).work,
      metrics: async () => String((await simulation.node("desk").request(url)).body),
    });
  });
}

async function startQueue({ client }, count: number, definition, handler) {
  const queue = client.queue(defineQueue("orders", definition));
  await Promise.all(range(count).map((at) => queue.add(at, { id: `job-${at}` })));
  const worker = queue.worker();
  void worker.run(handler);
  return { queue, worker };
}

const patient = { steps: true, retry: { attempts: 1_000, backoffMs: "5s", backoffMaxMs: "5s" } };

describe("a queue with steps", () => {
  it("is failing while a step of every job fails, and uses no attempt", () =>
    withCluster(async (scene) => {
      let isBroken = true;
      const { queue } = await startQueue(scene, 5, patient, async (job) => {
        await job.step("plan", () => 1);
        await job.step("charge", () => isBroken && fail());
        await job.waitFor("approval");
      });
      await scene.sleep(70_000);
      expect(await scene.work()).toMatchObject([{ kind: "failing-queue", name: "orders" }]);
      const [job] = JSON.parse(await scene.run("queues jobs orders --state retrying --json"));
      expect(job).toMatchObject({ attempts: 0, error: "Error: 503 Service Unavailable" });
      expect(job.failedTries).toBeGreaterThan(10);
      isBroken = false;
      await scene.sleep(70_000);
      expect(await scene.work()).toEqual([]);
      expect(await queue.job("job-0")).not.toHaveProperty("error");
    }));

  it("is failing while its handlers time out", () =>
    withCluster(async (scene) => {
      const queue = scene.client.queue(defineQueue("orders", patient));
      await Promise.all(range(5).map((at) => queue.add(at)));
      void queue.work(() => new Promise(() => {}), { timeoutMs: "21s", holdAfterTimeout: false });
      await scene.sleep(150_000);
      expect(await scene.work()).toMatchObject([{ kind: "failing-queue" }]);
    }));

  it("shows suspended jobs with their waits, also without a worker and after a restart", () =>
    withCluster(async (scene) => {
      const { worker } = await startQueue(scene, 4, patient, (job) =>
        job.data === 0
          ? job.step("charge", fail)
          : job.waitFor(job.data === 1 ? "payment" : "approval", { timeoutMs: "7d" }),
      );
      await scene.sleep(2_000);
      const counts = async () =>
        (await scene.run("queues list")).split("\n")[1].trim().split(/\s+/).slice(-5);
      expect(await counts()).toEqual(["1", "orders", "0", "0", "3"]);
      expect(await scene.metrics()).toMatch(/queue_suspended_jobs\{group="orders".* 3\n/);
      const idsOf = async (options: string) =>
        (await scene.run(`queues jobs orders ${options}`)).match(/job-\d/g);
      expect(await idsOf("--state retrying")).toEqual(["job-0"]);
      await scene.run("queues remove orders job-0");
      await scene.sleep(2_000);
      await worker.close();
      const deadline = new Date(scene.runtime.clock.nowMs() + 7 * 86_400_000).toISOString();
      const check = async (work: object[]) => {
        await scene.sleep(70_000);
        expect(await scene.work()).toMatchObject(work);
        expect(await idsOf("--waiting-for approval")).toEqual(["job-2", "job-3"]);
        const jobs = await scene.run("queues jobs orders --state suspended");
        expect(jobs).toMatch(new RegExp(`job-1 +suspended .*"payment" +${deadline.slice(0, 7)}`));
      };
      await check([]);
      await scene.start(0);
      await check([{ kind: "waiting-jobs", message: expect.stringContaining("cannot tell") }]);
      await scene.run("cluster health --strict");
      expect(await counts()).toEqual(["≤3", "orders", "0", "0", "unknown"]);
      expect(await scene.metrics()).not.toContain('queue_suspended_jobs{group="orders",');
    }));

  it("does not take a retry for a postponement after a restart", () =>
    withCluster(async (scene) => {
      const retry = { attempts: 5, backoffMs: "30min", backoffMaxMs: "30min" };
      const { worker } = await startQueue(scene, 1, { steps: true, retry }, (job) =>
        job.step("charge", fail),
      );
      await scene.sleep(2_000);
      await scene.start(0);
      await scene.sleep(70_000);
      expect(await scene.run("groups list")).toMatch(/orders .* unreported/);
      expect(await scene.work()).toEqual([]);
      await worker.close();
      await scene.sleep(2_000);
      expect(await scene.run("cluster health")).toMatch(/orders has no workers.*--state retrying/);
    }));

  it("says what a filter, a retry and a clearing mean for suspended jobs", () =>
    withCluster(async (scene) => {
      await startQueue(scene, 2, patient, (job) => job.waitFor("approval"));
      await scene.sleep(2_000);
      for (const [command, words] of Object.entries({
        "jobs orders --waiting-for aproval": "No suspended job matches.",
        "jobs orders --state suspended --key acme": "No suspended job matches.",
        "retry orders job-0": "job-0 is suspended, and a retry does not end its wait.",
        "clear orders --yes": "That includes 2 suspended jobs.",
      })) {
        expect.soft((await scene.run(`queues ${command}`)) + scene.shell.stderr).toContain(words);
        await scene.sleep(2_000);
      }
    }));

  it("lists a job's children, and shows no waiting step of a removed job", () =>
    withCluster(async (scene) => {
      const pages = scene.client.queue(defineQueue("pages", { result: json() }));
      await pages.add("of another job");
      await startQueue(scene, 1, patient, (job) => job.children("write", pages, [1, 2]));
      await scene.sleep(2_000);
      const { children } = JSON.parse(await scene.run("queues job orders job-0 --children --json"));
      expect(children).toMatchObject([1, 2].map((it) => ({ state: "waiting", value: `${it}` })));
      await scene.run("queues remove orders job-0");
      expect(await scene.run("queues job orders job-0")).toMatch(/write +children +abandoned/);
    }));
});

it("calls no queue failing for its only job's one retry, also after a restart", () =>
  withCluster(async (scene) => {
    const retry = { attempts: 5, backoffMs: "30min", backoffMaxMs: "30min" };
    await startQueue(scene, 1, { retry }, fail);
    await scene.sleep(120_000);
    expect(await scene.work()).toEqual([]);
    await scene.start(0);
    await scene.sleep(120_000);
    expect(await scene.work()).toEqual([]);
  }));

it("gives no count of a paused key's jobs before the leader has seen them", () =>
  withCluster(async (scene) => {
    const queue = scene.client.queue(defineQueue("hooks"));
    await Promise.all(range(3).map((at) => queue.add(at, { key: "acme" })));
    await queue.pause({ key: "acme" });
    expect(await scene.run("queues keys hooks")).toMatch(/acme +0 +unknown +paused/);
    void queue.work(() => undefined);
    await scene.sleep(2_000);
    expect(await scene.run("queues keys hooks")).toMatch(/acme +0 +3 +paused/);
  }));

it("says that a range of time ends before its start", () =>
  withCluster(async (scene) => {
    await scene.client.admin().createTopic("rows");
    const text = await scene.run("consume rows --from 2020-01-02 --until 2020-01-01");
    expect(text + scene.shell.stderr).toContain("The range is empty");
  }));

it("names the records that were deleted before a group had read them", () =>
  withCluster(async (scene) => {
    const admin = scene.client.admin();
    await admin.createTopic("rows", { partitions: 1 });
    await scene.fill("rows", 30);
    await admin.alterGroupOffsets("export", [{ topic: "rows", partition: 0, offset: 5 }]);
    await admin.deleteRecords("rows", [{ partition: 0, beforeOffset: 30 }]);
    expect(await admin.groupLag("export")).toMatchObject([{ lag: 0, deleted: 25 }]);
    for (const command of ["groups list", "groups describe export"]) {
      expect((await scene.run(command)) + scene.shell.stderr).toContain("up to 25 records");
    }
    expect(await scene.metrics()).toMatch(/group_deleted_records\{group="export".* 25\n/);
    expect(await scene.work()).toMatchObject([{ kind: "lost-records", name: "export" }]);
    expect(await scene.run("cluster health --strict")).toContain("up to 25 records");
    await scene.run("groups reset-offsets export --to earliest --yes");
    expect(await scene.work()).toEqual([]);
  }));

it("raises no problem for a deleted transaction marker, also after a restart", () =>
  withCluster(async (scene) => {
    const admin = scene.client.admin();
    await admin.createTopic("rows", { partitions: 1 });
    await scene.client.transaction((tx) => void tx.send({ topic: "rows", value: "1" }));
    await admin.alterGroupOffsets("export", [{ topic: "rows", partition: 0, offset: 1 }]);
    await scene.sleep(1_000);
    await admin.deleteRecords("rows", [{ partition: 0, beforeOffset: 2 }]);
    expect(await scene.work()).toEqual([]);
    await scene.sleep(600_000);
    await scene.start(0);
    await scene.sleep(10_000);
    expect(await scene.work()).toEqual([]);
  }));

describe("a user who may only describe a topic", () => {
  async function denyReads({ client }, name: string) {
    const { acls, users } = client.admin();
    await users.create("root", "correct horse battery");
    const rule = { principal: "ANONYMOUS", patternType: "literal" };
    const all = {
      ...rule,
      effect: "allow",
      operation: "all",
      resourceType: "everything",
      name: "",
    };
    await acls.add([all, { ...all, principal: "root" }]);
    await acls.enforce();
    await acls.add([
      { ...all, resourceType: "cluster" },
      ...["topic", "group"].map((resourceType) => ({ ...all, resourceType, name: "*" })),
      { ...rule, effect: "deny", operation: "read", resourceType: "topic", name },
    ]);
    await acls.remove([all]);
  }

  it.each([
    ["scans", null],
    ["scans-dead", 1],
  ])("gets no false count of delayed jobs without a right to %s", (topic, delayed) =>
    withCluster(async (scene) => {
      const queue = scene.client.queue(defineQueue("scans"));
      await queue.ready();
      await queue.add(1, { delayMs: "1h" });
      const consumer = scene.client.consumer({ mode: "queue", group: "ocr", topics: "scans" });
      void consumer.run(() => undefined);
      await scene.sleep(2_000);
      await consumer.close();
      await denyReads(scene, topic);
      const text = await scene.run("queues list --json");
      expect(JSON.parse(text)).toMatchObject([{ queue: "ocr", delayed }, { delayed }]);
    }),
  );

  it("learns that a deletion's plan could not count the delayed records", () =>
    withCluster(async (scene) => {
      await scene.client.admin().createTopics([{ name: "later" }, { name: "open" }]);
      await scene.client.producer().send({ topic: "later", value: "1", delayMs: "1h" });
      await denyReads(scene, "later");
      expect((await scene.run("topics delete later open --yes")) + scene.shell.stderr).toContain(
        "This deletes any delayed records and schedules for later, which could not be counted.",
      );
    }));

  it("lists retrying jobs without their steps, and learns that suspended ones may be missing", () =>
    withCluster(async (scene) => {
      const { worker } = await startQueue(scene, 1, patient, (job) => job.waitFor("approval"));
      await scene.sleep(2_000);
      await worker.close();
      await denyReads(scene, "orders-steps");
      await scene.start(0);
      await scene.sleep(70_000);
      expect(await scene.run("queues jobs orders --state retrying")).toContain("job-0");
      const text = await scene.run("queues jobs orders --state suspended");
      expect(text + scene.shell.stderr).toContain("Up to 1 further job may be suspended");
    }));
});

it("shows a stream's failing operator, and no lag for a deleted input", () =>
  withCluster(async (scene) => {
    const admin = scene.client.admin();
    await admin.createTopics(["rows", "out"].map((name) => ({ name, partitions: 1 })));
    await scene.client.producer().send(range(3).map(() => ({ topic: "rows", value: "1" })));
    const retry = { attempts: 1_000, backoffMs: 1_000, backoffMaxMs: 5_000 };
    const app = new Streams({ client: scene.client, name: "copy", retry });
    app
      .stream("rows")
      .filter(() => {
        throw new Error("no");
      })
      .to("out");
    const running = app.run().catch(() => undefined);
    await scene.sleep(90_000);
    const described = async () => JSON.parse(await scene.run("streams describe copy --json"));
    expect(await described()).toMatchObject({ state: "retrying", lag: 3 });
    const health = await scene.run("cluster health");
    expect(health).toMatch(/copy has been stuck at offset 0 of rows-0 .* has failed \d+ times/);
    expect(health).not.toContain("resume()");
    await admin.deleteTopic("rows");
    await running;
    expect(await described()).toMatchObject({ state: "stopped", lag: null });
    expect(await scene.run("streams list")).toMatch(/unknown +stopped/);
  }));

it("refuses a size limit that no record would pass", () =>
  withCluster(async ({ client }) => {
    const admin = client.admin();
    const config = { "max.message.bytes": 0 };
    await expect(admin.createTopic("rows", { config })).rejects.toThrow("refuse every record");
    await admin.createTopic("rows");
    for (const [resource, key] of [
      ["cluster", "message.max.bytes"],
      [{ topic: "rows" }, "max.message.bytes"],
    ]) {
      await expect(admin.alterConfig(resource, { set: { [key]: 0 } })).rejects.toMatchObject({
        code: "INVALID_CONFIG",
      });
      await admin.alterConfig(resource, { set: { [key]: 100 } });
    }
  }));

it("shows a space at the end of a name, and deletes a user's quota with the user", () =>
  withCluster(async ({ client, run }) => {
    const { acls, quotas, users } = client.admin();
    await users.create("ada", "correct horse battery");
    await quotas.alter({ clientId: "etl " }, { producer_byte_rate: 1_000 });
    await quotas.alter({ user: "ada" }, { max_connections: 5 });
    const right = {
      operation: "read",
      resourceType: "group",
      patternType: "literal",
      name: "billing ",
    };
    await acls.add([{ principal: "*", effect: "deny", ...right }]);
    expect(await run("acls list")).toContain('group:"billing "');
    expect(await run("quotas list")).toContain('"etl "');
    await users.delete("ada");
    expect(await quotas.list()).toMatchObject([{ clientId: "etl " }]);
  }));
