// Health's lines beside 1,000 old groups, and the reasons that the commands show. The simulation's
// suite `services` draws the kinds of services and their troubles.

import { Simulation } from "@millrace/simulation";
import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { cluster } from "./operated-cluster.js";

const never = () => new Promise(() => {});
const fail = () => Promise.reject(new Error("503 Service Unavailable"));
const patient = { attempts: 100, backoffMs: 10_000, backoffMaxMs: 1_800_000 };
const range = (length: number) => Array.from({ length }, (_, index) => index);

function withCluster(count, play) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => play(await cluster(simulation, count, {})));
}

async function queueOf({ client }, name: string, count: number, definition = {}) {
  const queue = client.queue(defineQueue(name, definition));
  await Promise.all(range(count).map((at) => queue.add(at, { id: `job-${at}` })));
  return queue;
}

it("puts the worst line first, and gives 1,000 old groups one line", () =>
  withCluster(1, async (scene) => {
    const admin = scene.client.admin();
    await admin.createTopic("old");
    await scene.client.producer().send(range(10).map(() => ({ topic: "old", value: "x" })));
    const start = [{ topic: "old", partition: 0, offset: 0 }];
    await Promise.all(range(1_000).map((at) => admin.alterGroupOffsets(`pod-${at}`, start)));
    await scene.simulation.sleep(5_000);
    void (await queueOf(scene, "long", 1)).work(never);
    void (await queueOf(scene, "dead", 3, { retry: { attempts: 1 } })).work(fail);
    void (await queueOf(scene, "failing", 20, { retry: patient })).work(fail);
    await queueOf(scene, "unserved", 3);
    await scene.simulation.sleep(70_000);

    const { work } = JSON.parse((await scene.type("cluster health --json")).text);
    expect(work.filter(({ name }) => name?.startsWith("pod-"))).toHaveLength(1_000);
    expect((await scene.run("cluster health")).trim().split("\n").slice(1)).toEqual([
      expect.stringMatching(/no successful job for 1 min.* 20 jobs are unfinished/),
      expect.stringContaining("Queue unserved has no workers"),
      expect.stringContaining("3 open dead letters"),
      expect.stringMatching(/1,?000 groups have no members/),
      expect.stringContaining("Queue long has a job that has been running for 1 min"),
    ]);
  }));

it("names no record of a failed list, also after its consumer has ended", () =>
  withCluster(1, async (scene) => {
    await scene.run("topics create rows --partitions 1");
    await scene.fill("rows");
    const consumer = scene.client.consumer({ group: "store", topics: "rows", from: "earliest" });
    void consumer.runBatches(fail, { retry: patient });
    for (const step of [() => scene.simulation.sleep(80_000), () => consumer.close()]) {
      await step();
      const line = await scene.run("cluster health");
      expect(line).toMatch(/A list of records of rows-0 has failed \d+ times/);
      expect(line).not.toMatch(/offset/i);
      const { partitions } = JSON.parse(await scene.run("groups describe store --json"));
      expect(partitions).toMatchObject([{ failedOffset: null, attempts: 3 }]);
    }
  }));

it("names a loop that keeps crashing in one partition, while it catches up in another", () =>
  withCluster(1, async ({ client, run, simulation }) => {
    await run("topics create rows --partitions 2");
    const rows = [...range(100).map(() => 0), 1].map((partition) => ({ partition, value: "x" }));
    await client.producer().send(rows.map((row) => ({ topic: "rows", ...row })));
    const starts = [0, 1].map((partition) => ({ topic: "rows", partition, offset: 0 }));
    await client.admin().alterGroupOffsets("store", starts);
    const live = async (offset: number) => {
      const consumer = client.consumer({ group: "store", topics: "rows", autoCommit: false });
      await consumer.poll({ maxRecords: 1, timeoutMs: 10_000 });
      await consumer.commit([{ topic: "rows", partition: 0, offset }]);
      await simulation.sleep(12_000);
      return consumer;
    };
    for (const life of range(7)) {
      await (await live(life)).close();
    }
    await live(7);
    expect(await run("cluster health")).toMatch(/stuck in rows-1 .* consumers keep ending/);
  }));

it("shows in the list of groups, and for one job, why jobs wait", () =>
  withCluster(3, async (scene) => {
    const queue = await queueOf(scene, "exports", 2, { maxRunning: 1 });
    void queue.work(never, { concurrency: 2 });
    const reasons = async () => {
      await scene.simulation.sleep(5_000);
      const { waitReason } = JSON.parse(await scene.run("queues job exports job-1 --json"));
      return [waitReason, (await scene.run("groups list")).trim().split(/\s+/).at(-1)];
    };
    expect(await reasons()).toEqual(["limited", "limited"]);
    await scene.run("queues pause exports");
    expect(await reasons()).toEqual(["paused", "paused"]);
  }));

it("reports a failing queue without changing the exit code of --strict, until a job succeeds", () => {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const scene = await cluster(simulation, 3, {});
    const queue = await queueOf(scene, "webhooks", 5, { retry: patient });
    void queue.work(({ data }) => data !== "mended" && fail());
    await simulation.sleep(30_000);
    expect(await scene.run("cluster health --strict")).not.toContain("webhooks");
    await simulation.sleep(40_000);
    expect(await scene.run("cluster health --strict")).toContain("Queue webhooks has had no");
    await queue.add("mended");
    await simulation.sleep(1_000);
    expect(await scene.run("cluster health --strict")).not.toContain("webhooks");
  });
});

async function metricsOf({ machines, simulation }, pattern: RegExp) {
  const url = `${machines[0].url.replace("ws", "http")}/metrics`;
  const { body } = await simulation.node("desk").request(url);
  return String(body)
    .split("\n")
    .filter((line) => pattern.test(line));
}

it("names an empty queue whose jobs keep failing, and forgets failures that have ended", () =>
  withCluster(1, async (scene) => {
    const definition = { keepFailed: false, retry: { attempts: 1 } };
    const queue = await queueOf(scene, "mails", 0, definition);
    void queue.work(fail);
    const failAndWait = async (ms: number) => {
      await queue.add(1);
      await scene.simulation.sleep(ms);
      return await scene.run("cluster health --strict");
    };
    await failAndWait(40_000);
    expect(await failAndWait(40_000)).not.toContain("mails");
    expect(await failAndWait(5_000)).toContain(
      "Queue mails has had no successful job for 1 min, and its attempts fail. Its workers have logged the errors.",
    );
    expect(await failAndWait(185_000)).not.toContain("mails");
    expect(await failAndWait(5_000)).not.toContain("mails");
  }));

it("never blames the workers of a queue that waits for its rate limit", () =>
  withCluster(1, async (scene) => {
    const { simulation } = scene;
    void (await queueOf(scene, "quick", 20, { limit: "1/5m" })).work(() => {});
    void (await queueOf(scene, "slow", 20, { limit: "1/m" })).work(() => simulation.sleep(30_000));
    void (await queueOf(scene, "busy", 99, { limit: "10/s" })).work(() => simulation.sleep(5_000));
    await simulation.sleep(130_000);
    for (let look = 0; look < 40; look++) {
      await simulation.sleep(1_510);
      expect(await metricsOf(scene, /^millrace_group_stuck_seconds/)).toEqual([
        expect.stringMatching(/"busy".*"awaiting-worker"/),
      ]);
    }
  }));

it("says that a queue without workers is paused too", () =>
  withCluster(1, async (scene) => {
    await (await queueOf(scene, "exports", 2)).pause();
    for (const command of ["cluster health", "queues job exports job-0"]) {
      const output = (await scene.run(command)) + scene.shell.stderr;
      expect(output).toMatch(/no workers.*millrace queues resume exports/);
    }
  }));

it("counts no marks of dead letters as a group that is behind", () =>
  withCluster(1, async (scene) => {
    const queue = await queueOf(scene, "prices", 0, { retry: { attempts: 1 } });
    void queue.work(({ data }) => data === "old" && fail());
    for (const [id, data] of [
      ["a", "old"],
      ["b", "old"],
      ["b", "new"],
    ]) {
      await queue.add(data, { id, unique: true });
      await scene.simulation.sleep(2_000);
    }
    expect(await queue.retryFailed()).toBe(1);
    await scene.simulation.sleep(2_000);
    expect(await metricsOf(scene, /^millrace_group_waiting_seconds/)).toEqual([]);
    await scene.run("dead drop prices-dead --yes");
    expect(await metricsOf(scene, /^millrace_group_lag_records.* [1-9]\d*$/)).toEqual([]);
  }));

it("does not call a working queue failing for one job that waits for its retry", () =>
  withCluster(1, async (scene) => {
    const retry = { attempts: 2, backoffMs: 1_800_000, backoffMaxMs: 1_800_000 };
    for (const [name, bad] of [
      ["first", 0],
      ["last", 50],
    ]) {
      const queue = await queueOf(scene, name, 51, { retry });
      void queue.work(({ data }) => (data === bad ? fail() : undefined));
    }
    await scene.simulation.sleep(300_000);
    expect(JSON.parse(await scene.run("cluster health --json")).work).toEqual([]);
  }));

it("names a burst of failures that has left no dead letter", () =>
  withCluster(1, async (scene) => {
    const queue = await queueOf(scene, "mails", 20, { retry: { attempts: 1 }, keepFailed: false });
    void queue.work(fail);
    await scene.simulation.sleep(70_000);
    const { work } = JSON.parse(await scene.run("cluster health --json"));
    expect(work).toMatchObject([{ kind: "failing-queue", name: "mails" }]);
  }));

it("measures every group with the same few requests, also on brokers without the partition", () =>
  withCluster(3, async (scene) => {
    const admin = scene.client.admin();
    await admin.createTopic("old", { partitions: 1, replicationFactor: 1 });
    await scene.client.producer().send(range(10).map(() => ({ topic: "old", value: "x" })));
    const requestsWith = async (count: number) => {
      const start = (at: number) => [{ topic: "old", partition: 0, offset: at % 10 }];
      await Promise.all(range(count).map((at) => admin.alterGroupOffsets(`pod-${at}`, start(at))));
      const apis: string[] = [];
      const note = ({ api }) => void (api && apis.push(api));
      scene.runtime.diagnostics = { channel: () => ({ hasSubscribers: true, publish: note }) };
      const { work } = JSON.parse(await scene.run("cluster health --json"));
      const lines = work.filter(({ kind }) => kind === "stalled-group");
      expect(lines).toHaveLength(count);
      expect(lines.filter(({ message }) => message.includes(" 7 records "))).toHaveLength(
        count / 10,
      );
      expect(apis.length).toBeLessThanOrEqual(30);
      // The command repeats this one at the controller, unless it has reached that by chance.
      return apis.filter((api) => api !== "describeCluster").sort();
    };
    const few = await requestsWith(100);
    expect(few).toContain("describeWork");
    expect(await requestsWith(1_000)).toEqual(few);
  }));

it("checks all groups although one has committed an impossible count of late records", () =>
  withCluster(1, async (scene) => {
    const admin = scene.client.admin();
    await admin.createTopic("old", { partitions: 1 });
    const metadata = `streams:a:1.${"0".repeat(20)}${"1".repeat(13)}${"9".repeat(30)}`;
    await admin.alterGroupOffsets("odd", [{ topic: "old", partition: 0, offset: 0, metadata }]);
    const { work } = JSON.parse(await scene.run("cluster health --json"));
    expect(work.filter(({ kind }) => kind === "unchecked")).toEqual([]);
  }));
