// Warnings about stuck groups, and about settings and steps that would lose data. In virtual time.

import { recoverQuorum } from "@millrace/controller";
import { Simulation } from "@millrace/simulation";
import { Streams, tumbling } from "@millrace/streams";
import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { cluster } from "./operated-cluster.js";

const DAY_MS = 86_400_000;

function withCluster(count, play, flags = {}) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => play(await cluster(simulation, count, flags)));
}

const workOf = async ({ type }) => JSON.parse((await type("cluster health --json")).text).work;
const rowsOf = async ({ run }) => JSON.parse(await run("groups describe ledger --json")).partitions;

async function follow({ run }, message, more = "") {
  for (const [, command] of message.matchAll(/millrace ([^;]+)/g)) {
    await run(command + more);
  }
}

describe("a group", () => {
  const consume = ({ client }, handler) =>
    void client
      .consumer({ group: "ledger", topics: "payments", from: "earliest" })
      .run(handler, { retry: { attempts: 1_000, backoffMaxMs: 5_000 } });

  it("that keeps failing on a record is named at once, also by a new coordinator", () =>
    withCluster(3, async (scene) => {
      await scene.run("topics create payments --partitions 1");
      await scene.fill("payments");
      let isFrozen = true;
      consume(scene, ({ offset }) => {
        if (offset === 5 && isFrozen) {
          throw new Error("the account is frozen");
        }
      });
      await scene.simulation.sleep(30_000);
      expect(await workOf(scene)).toEqual([]);
      await scene.simulation.sleep(40_000);
      const message = expect.stringMatching(
        /offset 5 of payments-0 .* min old and has failed \d+ times/,
      );
      expect(await workOf(scene)).toEqual([{ kind: "stalled-group", name: "ledger", message }]);
      for (const at of [0, 1, 2]) {
        await scene.start(at);
        await scene.healthUntil((problems) => problems.length === 0);
      }
      const [row] = await rowsOf(scene);
      expect(row).toMatchObject({ committedOffset: 5, failedOffset: 5 });
      expect(row.waitedMs).toBeGreaterThan(60_000);
      isFrozen = false;
      await scene.simulation.sleep(20_000);
      expect(await workOf(scene)).toEqual([]);
    }));

  it("without members is named, and its waiting record is not blamed", () =>
    withCluster(1, async (scene) => {
      await scene.run("topics create payments --partitions 1");
      await scene.fill("payments");
      const position = { topic: "payments", partition: 0, offset: 5 };
      await scene.client.admin().alterGroupOffsets("ledger", [position]);
      await scene.simulation.sleep(70_000);
      const [{ message }] = await workOf(scene);
      expect(message).toContain("no members");
      expect(message).not.toContain("payments-0");
    }));

  it("that catches up with old records is not stuck", () =>
    withCluster(1, async (scene) => {
      await scene.run("topics create payments");
      await scene.fill("payments");
      consume(scene, () => scene.simulation.sleep(10_000));
      await scene.simulation.sleep(100_000);
      expect(await workOf(scene)).toEqual([]);
    }));

  it("gets the age of its own record without a download, whatever its batch or a marker says", () =>
    withCluster(1, async (scene) => {
      const { client, run, runtime } = scene;
      const topic = "payments";
      await run("topics create payments");
      await client.transaction((tx) => void tx.send({ topic, value: "first" }));
      await scene.simulation.sleep(1_000);
      const records = [3, 2].map((days) => ({
        topic,
        value: "x",
        timestamp: runtime.clock.nowMs() - days * DAY_MS,
      }));
      await client.producer().send(records);
      for (const [offset, days] of [
        [1, 3],
        [3, 2],
      ]) {
        await client.admin().alterGroupOffsets("ledger", [{ topic, partition: 0, offset }]);
        expect((await rowsOf(scene))[0].lagMs / DAY_MS).toBeCloseTo(days);
      }
      const { topics } = await client.admin().describeStats({ include: ["topics"] });
      expect(topics.find(({ name }) => name === topic).fetchedBytes).toBe(0);
    }));
});

describe("a stream application with late records", () => {
  it("is named by health and by its description", () =>
    withCluster(1, async (scene) => {
      const { client, run, simulation } = scene;
      await run("topics create clicks --partitions 1");
      const app = new Streams({ client, name: "counts" });
      app
        .stream("clicks")
        .window(tumbling({ sizeMs: 10, graceMs: 0 }))
        .count("n");
      const clicks = [50, 1].map((timestamp) => ({
        topic: "clicks",
        key: "a",
        value: "1",
        timestamp,
      }));
      await client.producer().send(clicks);
      void app.run();
      await simulation.sleep(10_000);
      await app.close();
      expect(await workOf(scene)).toMatchObject([{ kind: "late-records", name: "counts" }]);
      expect(await run("streams describe counts")).toContain("1 record of clicks came too late");
    }));
});

describe("a topic with key.index", () => {
  it("is named near an inherited limit of size", () =>
    withCluster(
      1,
      async (scene) => {
        await scene.run("topics create accounts --set key.index=true");
        expect(scene.warnings).toEqual([expect.stringContaining("--set retention.bytes=-1")]);
        await scene.fill("accounts");
        expect(await workOf(scene)).toMatchObject([{ kind: "expiring-history" }]);
      },
      { "log.retention.bytes": "110000" },
    ));

  it.each([
    ["is missing", async () => {}],
    ["lacks the setting", ({ run }) => run("topics create accounts")],
  ])("that %s needs one command", (_, prepare) =>
    withCluster(1, async (scene) => {
      await prepare(scene);
      await expect(scene.client.key("accounts", "a").read()).rejects.toThrow("key.index=true");
      const append = (tx) =>
        void tx.append(scene.client.key("accounts", "a"), { value: "1" }, { expect: "none" });
      await expect(scene.client.transaction(append)).rejects.toThrow("key.index=true");
      const { text } = await scene.type("keys read accounts a");
      await scene.run(/millrace (topics .*?=true)/.exec(text)[1]);
      await scene.client.key("accounts", "a").append({ value: "1" }, { expect: "none" });
      expect(scene.warnings).toEqual([]);
    }),
  );
});

it.each([
  ["a consumer", (client, options) => client.consumer({ topics: "inbox", ...options })],
  [
    "a typed consumer",
    (client, options) => client.topic("inbox", { value: json() }).consumer(options),
  ],
  ["a table", (client, options) => client.table("inbox", options)],
  [
    "a typed table",
    (client, options) => client.table(client.topic("inbox", { value: json() }), options),
  ],
])("%s refuses keys: undefined, and closes with null", (_, open) =>
  withCluster(1, async ({ client, run, warnings }) => {
    await run("topics create inbox --set cleanup.policy=compact");
    await open(client, {}).close(null);
    await open(client, { keys: "a" }).close();
    expect(warnings).toEqual([]);
    expect(() => open(client, { keys: undefined })).toThrow(/keys: the option is undefined/);
  }),
);

it("leads from a recovered quorum to writes, by the first line of health", () =>
  withCluster(3, async (scene) => {
    const { client, fill, healthUntil, machines, run, simulation, start } = scene;
    await run("topics create orders --partitions 3");
    await fill("orders");
    await simulation.sleep(20_000);
    for (const machine of machines) {
      machine.kill();
    }
    await recoverQuorum({ runtime: simulation.node("b0").runtime(), path: "/data", apply: true });
    for (const at of [0, 3, 4]) {
      await start(at);
    }
    await simulation.sleep(10_000);
    for (let step = 0; step < 2; step++) {
      const [{ message = "", severity } = {}] = await healthUntil(() => true);
      await follow(
        scene,
        severity === "error" ? message : "",
        message.includes("--unclean") ? " --yes" : "",
      );
      await simulation.sleep(10_000);
    }
    await fill("orders");
    await run("brokers remove 1");
    await run("brokers remove 2");
    await healthUntil((problems) => problems.every(({ severity }) => severity === "notice"));
    const ends = await client.admin().listOffsets("orders", "latest");
    expect(ends.reduce((sum, { offset }) => sum + offset, 0)).toBe(40);
  }));

it("brings a deleted queue back by the commands that its restore prints", () =>
  withCluster(
    1,
    async (scene) => {
      const { client, run, runtime } = scene;
      const admin = client.admin();
      await client.queue(defineQueue("mail", { partitions: 1 })).add("hello");
      await admin.createTopic("mail-dead", { ifNotExists: true });
      await run("queues pause mail");
      await run("queues limit mail 100/m --max-running 5 --max-running-per-key 2");
      const settings = await admin.queues.settings("mail");
      await admin.backups.create();
      const atMs = runtime.clock.nowMs();
      await run("queues delete mail --yes");
      for (const warning of (await admin.restoreTopic("mail", { atMs })).warnings) {
        await follow(scene, warning);
      }
      expect(await admin.queues.settings("mail")).toEqual(settings);
      expect(await admin.describeTopic("mail-dead")).toMatchObject({ name: "mail-dead" });
    },
    { "remote.storage.url": "s3://bucket/shop" },
  ));
