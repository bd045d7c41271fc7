// Retention and what groups and dead letters still need. The jobs of queues are in keep-unfinished.test.ts.

import { planRemoval } from "@millrace/client-admin";
import { defineQueue, json, Millrace } from "millrace";
import { Streams } from "millrace/streams";
import { describe, expect, it } from "vitest";
import { DAY_MS, fillDisks, passDays } from "../../harnesses/sim/holds/calendar.js";
import { Site } from "../../harnesses/sim/site.js";
import { evicted, hostOf, tiered, values } from "../tiering/fixtures.js";
import { quick, scenario, shell } from "./scenario.js";

const LARGE = "x".repeat(100_000);

/** Runs a group to the end, and resolves to what it has read. */
async function exported(client, options = {}) {
  await using consumer = client.consumer({ group: "export", topics: "orders", ...options });
  const read = [];
  await consumer.runBatches((records) => void read.push(...records.map((it) => it.text())), {
    until: "end",
  });
  return read;
}

/** Leaves the group "export" at offset 0, in front of these records. */
async function withUnread({ admin, client, prod }, unread, config = {}) {
  await admin.createTopic("orders", { partitions: 1, config });
  await exported(client);
  await prod.write("orders", unread);
}

async function followRemedy({ cli }, error) {
  const [, remedy] = /millrace (groups reset-offsets .* earliest)/.exec(error.message);
  expect(await cli(`${remedy} --yes`)).toMatchObject({ isSuccess: true });
}

describe("a group", () => {
  it("holds what it has not read, from its start in an empty partition", () =>
    scenario(async (scene) => {
      const { cli, client, days, startOf } = scene;
      await withUnread(scene, ["a", "b"]);
      await days(44);
      const until = new Date(scene.prod.client.runtime.clock.nowMs() + DAY_MS)
        .toISOString()
        .slice(0, 10);
      const held = new RegExp(`held from offset 0 by the group export: .* until ${until}`);
      expect((await cli("topics describe orders")).text).toMatch(held);
      expect((await cli("cluster health")).text).toMatch(held);
      expect(await exported(client)).toEqual(["a", "b"]);
      await scene.sleep(2_000);
      expect(await startOf()).toBe(2);
    }));

  it.each([
    ["the topic", { "retention.ms": "7d" }, {}],
    ["a flag", {}, { "log.retention.ms": String(7 * DAY_MS) }],
  ])("holds nothing against a retention that %s has chosen", (_, config, broker) =>
    scenario(
      async (scene) => {
        await withUnread(scene, ["a"], config);
        await scene.days(8);
        expect([await scene.startOf(), await exported(scene.client)]).toEqual([1, []]);
      },
      { broker },
    ),
  );

  it.each([{}, tiered])("fails once its hold has ended, and says how to go on (%j)", (config) =>
    scenario(async (scene) => {
      const { cli, client, days, prod, startOf } = scene;
      await withUnread(scene, values(12), config);
      await scene.sleep(30_000);
      await days(40);
      expect(await startOf()).toBe(0);
      await days(6);
      await prod.write("orders", ["new"]);
      expect(await startOf()).toBe(12);
      const error = await exported(client).catch((thrown) => thrown);
      expect(error).toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
      expect((await cli("cluster health --strict")).text).toContain("had waited for 45 days");
      await followRemedy(scene, error);
      expect(await exported(client)).toEqual(["new"]);
      expect(await cli("cluster health --strict")).toMatchObject({ isSuccess: true });
    }),
  );

  it("goes on after the end of its hold with onOutOfRange", () =>
    scenario(async (scene) => {
      await withUnread(scene, ["a"]);
      await scene.days(46);
      await scene.prod.write("orders", ["b"]);
      expect(await exported(scene.client, { onOutOfRange: "earliest" })).toEqual(["b"]);
    }));

  it("fails in `consume`, and in a stream application without a listener", () =>
    scenario(async (scene) => {
      const { cli, client, days, prod, sleep } = scene;
      const start = () => {
        const app = new Streams({ client, name: "copier" });
        app.stream("orders").to("copies");
        return app;
      };
      await withUnread(scene, []);
      await scene.admin.createTopic("copies");
      const first = start();
      void first.run();
      await sleep(10_000);
      await first.close();
      await prod.write("orders", ["1"]);
      await days(46);
      const { isSuccess, text } = await cli("consume orders --group export --until-end");
      expect([isSuccess, text]).toEqual([false, expect.stringContaining("had waited for 45 days")]);
      const error = await start()
        .run()
        .catch((thrown) => thrown);
      expect(error.message).toContain("had waited for 45 days");
      await prod.write("orders", ["2"]);
      await followRemedy(scene, error);
      await using second = start();
      await Promise.race([second.run(), sleep(10_000)]);
      expect((await prod.records("copies")).map(({ value }) => value)).toEqual(["2"]);
    }));

  it("lets a stream application compare a table that has missed tombstones", () =>
    scenario(async (scene) => {
      const { admin, client, days, prod, sleep } = scene;
      const run = async () => {
        await using app = new Streams({ client, name: "joiner" });
        app
          .stream("events")
          .join(app.table("orders"), (_, row) => row ?? "none")
          .to("joined");
        await Promise.race([app.run(), sleep(10_000)]);
      };
      const config = { "cleanup.policy": "compact", "max.compaction.lag.ms": "1000" };
      await withUnread(scene, ["gone=1"], { ...config, "segment.ms": "1000" });
      await Promise.all(["events", "joined"].map((it) => admin.createTopic(it, { partitions: 1 })));
      await run();
      await client.producer().send({ topic: "orders", key: "gone", value: null });
      for (const count of [1, 47, 2]) {
        await days(count);
        await prod.write("orders", ["other=1"]);
        await sleep(5_000);
      }
      await prod.write("events", ["gone=1"]);
      await run();
      expect((await prod.records("joined")).map(({ value }) => value)).toEqual(['"none"']);
    }));

  it("fails after its offsets have expired for lack of memory, also on a mirror, until it is deleted", () => {
    const changeBroker = ({ config, ...parts }) => ({
      ...parts,
      config: { ...config, groups: { ...config.groups, stateBytesMax: 60_000 } },
    });
    return scenario(
      async (scene) => {
        const { admin, client, days, sleep } = scene;
        await withUnread(scene, ["a"]);
        const offsets = [{ topic: "orders", partition: 0, offset: 0 }];
        for (let number = 0; number < 40; number++) {
          // The coordinator refuses the last ones.
          await admin.alterGroupOffsets(`once-${number}`, offsets).catch(() => undefined);
        }
        const groups = async () => (await admin.listGroups()).map(({ groupId }) => groupId);
        const before = await groups();
        const early = await Site.start(scene.world.simulation, "early");
        await early.admin.mirrors.create("orders", { from: scene.prod.address });
        await early.caughtUp();
        await sleep(30_000);
        expect(await early.admin.listGroupOffsets(before[0])).toHaveLength(1);
        await days(8);
        // Offsets expire only when the clock has been steady for an hour.
        await sleep(81 * 60_000);
        const left = await groups();
        const group = before.find((groupId) => !left.includes(groupId));
        await expect(exported(client, { group, from: "latest" })).rejects.toThrow("expired on");
        const mirror = await Site.start(scene.world.simulation, "dr");
        await mirror.admin.mirrors.create("orders", { from: scene.prod.address });
        await mirror.caughtUp();
        await sleep(30_000);
        await using copy = new Millrace({
          bootstrap: mirror.host.urls,
          runtime: mirror.client.runtime,
        });
        await expect(exported(copy, { group, from: "latest" })).rejects.toThrow("expired on");
        // This mirror has copied the offsets before they expired.
        await early.admin.mirrors.promote("orders");
        await using promoted = new Millrace({
          bootstrap: early.host.urls,
          runtime: early.client.runtime,
        });
        await expect(exported(promoted, { group })).rejects.toThrow("expired on");
        await expect(admin.deleteGroup(group)).rejects.toThrow("no group");
        expect(await exported(client, { group })).toEqual(["a"]);
      },
      { planted: { changeBroker } },
    );
  });

  it("does not fail for another group's loss, although a marker follows its last record", () =>
    scenario(async (scene) => {
      const { admin, client, days } = scene;
      await withUnread(scene, []);
      await client.transaction((transaction) => transaction.send({ topic: "orders", value: "a" }));
      await admin.alterGroupOffsets("kafka", [{ topic: "orders", partition: 0, offset: 1 }]);
      await days(46);
      expect([await scene.startOf(), await exported(client, { group: "kafka" })]).toEqual([2, []]);
    }));

  it("holds while its coordinator is away", () =>
    scenario(
      async (scene) => {
        const { admin, prod, sleep, world } = scene;
        await withUnread(scene, ["a"]);
        await scene.days(8);
        const request = { groupIds: ["export"] };
        const [{ nodeId }] = (await prod.client.request("any", "findCoordinator", request)).body
          .coordinators;
        const others = (await admin.describeCluster()).brokers
          .map((it) => it.nodeId)
          .filter((id) => id !== nodeId);
        await admin.alterPartitionReassignments("orders", [{ partition: 0, replicas: others }]);
        await sleep(20_000);
        prod.machines[prod.host.hosts.indexOf(hostOf(world, nodeId))].pause(8_000);
        await sleep(40_000);
        expect(await exported(scene.client)).toEqual(["a"]);
      },
      { nodes: 3 },
    ));

  it("still holds what a trim has left", () =>
    scenario(async (scene) => {
      await withUnread(scene, ["a", "b"]);
      await scene.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 1 }]);
      await scene.days(8);
      expect(await exported(scene.client)).toEqual(["b"]);
    }));

  it("holds a partition in which it has no offset", () =>
    scenario(async (scene) => {
      await withUnread(scene, []);
      await scene.admin.createPartitions("orders", 2);
      await scene.prod.write("orders", ["a"], 1);
      await scene.days(8);
      expect(await exported(scene.client)).toEqual(["a"]);
    }));

  it("lets go of a topic that no member reads, by the command that health prints", () =>
    scenario(async (scene) => {
      const { admin, cli, client, sleep, startOf } = scene;
      await withUnread(scene, ["a"]);
      await admin.createTopic("refunds");
      await scene.days(8);
      void client.consumer({ group: "export", topics: "refunds" }).run(() => undefined);
      await sleep(5_000);
      const { text } = await cli("cluster health");
      const [, remedy] = /No member reads that topic.*: millrace (.*)/.exec(text);
      expect(await cli("groups delete export --topic refunds --yes")).toMatchObject({
        text: expect.stringContaining("members of export read refunds"),
      });
      expect(await cli(`${remedy} --yes`)).toMatchObject({ isSuccess: true });
      await sleep(2_000);
      expect(await startOf()).toBe(1);
    }));

  it("leaves a topic after a plan, and hears if it had no offsets there", () =>
    scenario(async (scene) => {
      await withUnread(scene, ["a", "b"]);
      await scene.admin.createTopic("order");
      await scene.cli("groups delete export --topic orders");
      expect(shell.stderr).toContain("loses its place in orders, where it is 2 records behind");
      const { text } = await scene.cli("groups delete export --topic order --yes");
      expect(shell.stderr).not.toContain("loses its place");
      expect(text).toContain("The group export had no offsets in order.");
    }));

  it.each(["7d", "10d"])("loses no held record to log.retention.ms=%s without --yes", (value) =>
    scenario(async (scene) => {
      await withUnread(scene, ["a"]);
      await scene.days(11);
      const command = `config set log.retention.ms=${value}`;
      expect((await scene.cli(command)).text).toContain("This needs a confirmation");
      await scene.sleep(2_000);
      expect(await exported(scene.client)).toEqual(["a"]);
      await scene.sleep(2_000);
      expect(await scene.cli(command)).toMatchObject({ isSuccess: true });
    }),
  );

  it("is asked about before a longer retention ends its hold", () =>
    scenario(async (scene) => {
      await withUnread(scene, ["a"]);
      await scene.days(40);
      const [resource, change] = [{ topic: "orders" }, { set: { "retention.ms": "30d" } }];
      const plan = await planRemoval(scene.prod.client, { kind: "settings", resource, change });
      expect(plan.losesRecords).toBe(true);
    }));

  it.each([1, 3])("gets the tombstones that it has not read, from %i replicas", (nodes) =>
    scenario(
      async (scene) => {
        const { client, days, prod } = scene;
        const config = { "cleanup.policy": "compact", "max.compaction.lag.ms": "1000" };
        const keys = async () => (await prod.records("orders")).map(({ key }) => key);
        await withUnread(scene, ["gone=1"], { ...config, "segment.ms": "1000" });
        await exported(client);
        await client.producer().send({ topic: "orders", key: "gone", value: null });
        for (const count of [1, 2, 2, 2]) {
          await days(count);
          await prod.write("orders", ["other=1"]);
          await scene.sleep(5_000);
        }
        expect(await keys()).toContain("gone");
        expect((await scene.cli("topics describe orders")).text).toContain(
          "held from offset 1 by the group export: tombstones beyond delete.retention.ms",
        );
        await exported(client);
        await days(2);
        await days(2);
        expect(await keys()).not.toContain("gone");
      },
      { nodes },
    ),
  );

  it("keeps an unread tombstone for 45 days, and then fails", () =>
    scenario(async (scene) => {
      const { client, days, prod } = scene;
      const config = { "cleanup.policy": "compact", "max.compaction.lag.ms": "1000" };
      await withUnread(scene, ["gone=1"], { ...config, "segment.ms": "1000" });
      await exported(client);
      await client.producer().send({ topic: "orders", key: "gone", value: null });
      for (const count of [1, 47, 2]) {
        await days(count);
        await prod.write("orders", ["other=1"]);
        await scene.sleep(5_000);
      }
      expect((await prod.records("orders")).map(({ key }) => key)).not.toContain("gone");
      const error = await exported(client).catch((thrown) => thrown);
      expect(error).toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
      await scene.admin.alterGroupOffsets("later", [{ topic: "orders", partition: 0, offset: 0 }]);
      expect(await exported(client, { group: "later" })).toContain("1");
      await followRemedy(scene, error);
      expect(await exported(client)).toContain("1");
    }));

  it("repeats nothing of its other partitions when it goes on", () =>
    scenario(async (scene) => {
      const { admin, client, days, prod } = scene;
      await withUnread(scene, ["lost"]);
      await admin.createPartitions("orders", 3);
      await prod.write("orders", ["lost"], 2);
      await days(44);
      await prod.write("orders", ["done"], 1);
      await admin.alterGroupOffsets("export", [{ topic: "orders", partition: 1, offset: 1 }]);
      await days(2);
      await prod.write("orders", ["new"]);
      await followRemedy(scene, await exported(client).catch((thrown) => thrown));
      expect(await exported(client)).toEqual(["new"]);
    }));

  it("does not fail for records that a long retention has kept while a coordinator was silent", () =>
    scenario(
      async (scene) => {
        const { admin, client, days, prod, sleep } = scene;
        const topics = Array.from({ length: 12 }, (_, number) => `orders-${number}`);
        const writeAll = (value) => Promise.all(topics.map((it) => prod.write(it, [value])));
        const config = { "segment.ms": "1000" };
        await Promise.all(topics.map((it) => admin.createTopic(it, { partitions: 1, config })));
        await exported(client, { topics });
        for (const value of ["expired", "kept"]) {
          await writeAll(value);
          await days(50);
        }
        const { brokers, controllerId } = await admin.describeCluster();
        const { partitions: shards } = await admin.describeTopic("__consumer_offsets");
        const { leaderId } = shards.find((it) => it.leaderId !== controllerId);
        const { url } = brokers.find(({ nodeId }) => nodeId === leaderId);
        await admin.alterConfig("cluster", { set: { "log.retention.ms": "90d" } });
        prod.machines[prod.host.urls.indexOf(url)].pause(5_000);
        await sleep(15_000);
        expect(await exported(client, { topics })).toEqual(topics.map(() => "kept"));
      },
      { nodes: 3, broker: { "log.retention.ms": "-1" } },
    ));

  it("holds in a restored cluster, and in a promoted mirror", () =>
    scenario(async (scene) => {
      const { admin, prod, world } = scene;
      const { simulation } = world;
      await withUnread(scene, ["a"]);
      await admin.backups.create();
      const mirror = await Site.start(simulation, "dr", { broker: quick });
      await mirror.admin.mirrors.create("orders", { from: prod.address });
      await mirror.caughtUp();
      await mirror.admin.mirrors.promote("orders");
      await mirror.mirror(({ state }) => state === "promoted");
      for (const site of [mirror, (await world.restore({ broker: quick })).site]) {
        const runtime = simulation.node(`${site.name}-app`).runtime();
        await passDays(simulation, site, 8, [`${site.name}-app`]);
        await using client = new Millrace({ bootstrap: site.host.urls, runtime });
        expect(await exported(client)).toEqual(["a"]);
      }
    }));

  it("leaves the disk of a tiered topic as usual", () =>
    scenario(async (scene) => {
      await withUnread(scene, values(30), tiered);
      await scene.days(8);
      await evicted(scene.world);
      expect(await exported(scene.client)).toHaveLength(30);
    }));
});

const charges = defineQueue("charges");

async function withFailed({ client, sleep }, count, data = LARGE) {
  const queue = client.queue(charges);
  await Promise.all(Array.from({ length: count }, () => queue.add(data)));
  const worker = queue.worker();
  void worker.run((job) => job.reject(new Error("the provider is down")));
  await sleep(10_000);
  await worker.close();
  return queue;
}

async function finishJobs(queue, sleep) {
  const stopping = new AbortController();
  const working = queue.work(() => undefined, { signal: stopping.signal });
  await sleep(5_000);
  stopping.abort();
  await working;
}

/** Leaves the group "export" in front of two finished jobs, in a topic whose retention a definition has set. */
async function withDefined({ client, sleep }, retentionMs) {
  const queue = client.queue(defineQueue("orders", { retentionMs }));
  await queue.ready();
  await exported(client);
  await queue.add("a");
  await queue.add("b");
  await finishJobs(queue, sleep);
}
const JOBS = ['"a"', '"b"'];

describe("a definition's retention", () => {
  it.each([undefined, "1d"])("keeps a group's hold when it is raised from %s", (before) =>
    scenario(
      async (scene) => {
        await withDefined(scene, before);
        await scene.days(20);
        await scene.client.queue(defineQueue("orders", { retentionMs: "14d" })).ready();
        await scene.sleep(3_000);
        expect(await exported(scene.client)).toEqual(JOBS);
        await scene.sleep(3_000);
        expect(await scene.startOf()).toBe(2);
      },
      { nodes: 3 },
    ),
  );

  it("keeps records beyond a hold's 45 days, and then fails the group", () =>
    scenario(async (scene) => {
      await withDefined(scene, "60d");
      await scene.days(59);
      expect(await scene.startOf()).toBe(0);
      expect((await scene.cli("cluster health")).text).toMatch(/^healthy/);
      await scene.days(2);
      await expect(exported(scene.client)).rejects.toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
    }));

  it("keeps the hold in a promoted mirror, and in a restored cluster", () =>
    scenario(async (scene) => {
      const { admin, prod, world } = scene;
      const { simulation } = world;
      await withDefined(scene, "1d");
      await admin.backups.create();
      const mirror = await Site.start(simulation, "dr", { broker: quick });
      await mirror.admin.mirrors.create("orders", { from: prod.address });
      await mirror.caughtUp();
      await scene.sleep(30_000);
      await mirror.admin.mirrors.promote("orders");
      await mirror.mirror(({ state }) => state === "promoted");
      const restored = (await world.restore({ broker: quick })).site;
      for (const site of [mirror, restored]) {
        const runtime = simulation.node(`${site.name}-app`).runtime();
        await passDays(simulation, site, 3, [`${site.name}-app`]);
        await using client = new Millrace({ bootstrap: site.host.urls, runtime });
        expect(await exported(client)).toEqual(JOBS);
        await scene.sleep(3_000);
        expect((await site.admin.describeTopic("orders")).partitions[0].logStartOffset).toBe(2);
      }
    }));

  it("keeps the hold in a restored topic", () =>
    scenario(async (scene) => {
      await withDefined(scene, "1d");
      await scene.admin.backups.create();
      await scene.admin.deleteTopic("orders");
      expect(await scene.cli("topics restore orders")).toMatchObject({ isSuccess: true });
      await scene.cli("groups reset-offsets export --topic orders --to earliest --yes");
      await finishJobs(scene.client.queue(defineQueue("orders")), scene.sleep);
      await scene.days(3);
      expect(await exported(scene.client)).toEqual(JOBS);
    }));

  it.each(["topics alter orders --set retention.ms=1d", "config set log.retention.ms=30d"])(
    "loses no held record to `%s` without --yes",
    (command) =>
      scenario(async (scene) => {
        await withDefined(scene, "1d");
        await scene.days(3);
        await expectAsked(scene, command, "2 records of orders");
      }),
  );
});

/** The command counts the held records, and deletes them only with `--yes`. */
async function expectAsked({ cli, sleep, startOf }, command, count, start = 2) {
  expect((await cli(command)).text).toContain("This needs a confirmation");
  expect(shell.stderr).toContain(`This deletes up to ${count}`);
  await sleep(3_000);
  expect(await startOf()).toBe(0);
  expect(await cli(`${command} --yes`)).toMatchObject({ isSuccess: true });
  await sleep(3_000);
  expect(await startOf()).toBe(start);
}

describe("a command that releases held records", () => {
  it.each([
    ["groups delete export", 2],
    ["groups delete export --topic orders", 2],
    ["groups reset-offsets export --to latest", 2],
    ["topics alter orders --set retention.ms=14d", 2],
    ["topics alter orders --set retention.bytes=0", 3],
    ["config set offsets.retention.minutes=60", 0],
    ["config set balancer.disk.max.percent=50", 0],
  ])("counts them, and asks: %s", (command, start) =>
    scenario(async (scene) => {
      await withUnread(scene, ["a", "b"]);
      await scene.days(20);
      await scene.prod.write("orders", ["young"]);
      await expectAsked(scene, command, `${start || 2} records of orders`, start);
    }),
  );

  it("counts before the first pass of retention, and only what no other group holds", () =>
    scenario(
      async (scene) => {
        const { admin, client, prod } = scene;
        await withUnread(scene, ["a", "b", "c"]);
        await admin.alterGroupOffsets("audit", [{ topic: "orders", partition: 0, offset: 2 }]);
        await scene.days(20);
        const planOf = (removal) => planRemoval(prod.client, removal);
        const [first, second] = [
          await planOf({ kind: "deleteGroup", group: "export" }),
          await planOf({ kind: "deleteGroup", group: "audit" }),
        ];
        expect([first.releasesHeld, second.releasesHeld]).toEqual([true, undefined]);
        expect(first.lines.at(-1)).toContain("up to 2 records of orders");
        const offsets = [{ topic: "orders", partition: 0, offset: 1 }];
        const moved = await planOf({ kind: "releaseHolds", group: "export", offsets });
        expect(moved.lines).toEqual([expect.stringContaining("up to 1 record of orders")]);
        expect(await exported(client)).toEqual(["a", "b", "c"]);
      },
      { nodes: 3, broker: { "log.retention.check.interval.ms": String(24 * DAY_MS) } },
    ));

  it("counts the records in a tier", () =>
    scenario(async (scene) => {
      await withUnread(scene, ["a", "b"], tiered);
      await scene.days(20);
      await scene.prod.write("orders", ["young"]);
      await scene.sleep(60_000);
      const { lines } = await planRemoval(scene.prod.client, {
        kind: "deleteGroup",
        group: "export",
      });
      expect(lines.at(-1)).toContain("up to 2 records of orders");
    }));

  it("counts the input that a stream application holds", () =>
    scenario(async (scene) => {
      await scene.admin.createTopic("orders", { partitions: 1 });
      await scene.prod.write("orders", ["a=1"]);
      const app = new Streams({ client: scene.client, name: "totals" });
      app.stream("orders").count("n");
      const stopping = new AbortController();
      const running = app.run({ signal: stopping.signal });
      await scene.sleep(10_000);
      stopping.abort();
      await running;
      await scene.prod.write("orders", ["a=2", "a=3"]);
      await scene.days(20);
      await scene.cli("streams reset totals --yes");
      expect(shell.stderr).toContain("up to 2 records of orders");
    }));

  it("counts a queue's unfinished jobs", () =>
    scenario(async (scene) => {
      const queue = scene.client.queue(defineQueue("orders"));
      await queue.add("a");
      await queue.add("b");
      await scene.days(20);
      await expectAsked(scene, "queues keep-unfinished orders --off", "2 records of orders");
    }));

  it("needs no --yes in a script if nothing is held, or the hold stays", () =>
    scenario(async (scene) => {
      await withDefined(scene, "10d");
      await scene.days(20);
      for (const command of [
        "topics alter orders --delete retention.ms",
        "queues keep-unfinished orders --off",
      ]) {
        expect(await scene.cli(command)).toMatchObject({ isSuccess: true });
        expect(shell.stderr).not.toContain("This deletes");
      }
      expect(await exported(scene.client)).toEqual(JOBS);
      await scene.prod.write("orders", ["young"]);
      await scene.sleep(3_000);
      expect(await scene.cli("topics alter orders --set retention.ms=1")).toMatchObject({
        isSuccess: true,
      });
    }));
});

describe("open dead letters", () => {
  it("stay against the cluster's retention, and go once they are finished", () =>
    scenario(
      async (scene) => {
        const queue = await withFailed(scene, 3, 1);
        await scene.days(100);
        expect(await queue.retryFailed()).toBe(3);
        await scene.sleep(2_000);
        expect(await scene.startOf("charges-dead")).toBe(3);
      },
      { broker: { "log.retention.ms": String(DAY_MS) } },
    ));

  it("are a loss in the plan of their topic's retention, but not in that of the cluster's", () =>
    scenario(async (scene) => {
      await withFailed(scene, 3, 1);
      await scene.days(8);
      const planOf = async (resource, set) => {
        const removal = { kind: "settings", resource, change: { set } };
        return (await planRemoval(scene.prod.client, removal)).lines.join(" ");
      };
      const loss = "3 records of charges-dead";
      expect(await planOf({ topic: "charges-dead" }, { "retention.ms": "7d" })).toContain(loss);
      expect(await planOf("cluster", { "log.retention.ms": "7d" })).not.toContain(loss);
      expect(await planOf("cluster", { "log.retention.ms": "1d" })).not.toContain(loss);
    }));

  it.each([
    [0, 0],
    [30_000, 1],
  ])("stay behind a first record that is no letter, and %i ms older", (ageMs, start) =>
    scenario(
      async (scene) => {
        await scene.admin.createTopic("charges-dead", { partitions: 1 });
        await scene.prod.write("charges-dead", ["a trial"]);
        await scene.sleep(ageMs);
        const queue = await withFailed(scene, 3, 1);
        await scene.sleep(30_000);
        expect([await scene.startOf("charges-dead"), await queue.retryFailed()]).toEqual([
          start,
          3,
        ]);
      },
      { broker: { "log.retention.ms": "20000" } },
    ),
  );

  it("expire by their topic's own retention", () =>
    scenario(async (scene) => {
      await withFailed(scene, 1, 1);
      await scene.admin.alterConfig({ topic: "charges-dead" }, { set: { "retention.ms": "1d" } });
      await scene.days(2);
      expect(await scene.startOf("charges-dead")).toBe(1);
    }));
});

describe("on three tight disks", () => {
  const three = { nodes: 3 };
  const many = Array.from({ length: 30 }, () => LARGE);

  /** Other topics take writes, and health fails with a remedy that ends the refusal. */
  async function expectRemedy({ admin, cli, prod, sleep }, pattern) {
    await admin.createTopic("other");
    await prod.write("other", ["a"]);
    const { isSuccess, text } = await cli("cluster health");
    expect(isSuccess).toBe(false);
    expect(await cli(`${pattern.exec(text)[1]} --yes`)).toMatchObject({ isSuccess: true });
    await sleep(10_000);
    expect((await cli("cluster health")).text).not.toContain("takes no new records");
  }

  it("a group without members gives way at 70 %, and one with members at 80 %", () =>
    scenario(async (scene) => {
      const { admin, client, prod, sleep, startOf } = scene;
      await withUnread(scene, many);
      await admin.createTopic("slow", { partitions: 1 });
      await exported(client, { group: "slow", topics: "slow" });
      await prod.write("slow", many);
      await scene.days(8);
      void client.consumer({ group: "slow", topics: "slow" }).poll();
      await sleep(5_000);
      const startsAt = async (percent) => {
        await fillDisks(prod, percent);
        await sleep(100_000);
        return [await startOf(), await startOf("slow")];
      };
      expect(await startsAt(65)).toEqual([0, 0]);
      expect(await startsAt(75)).toEqual([30, 0]);
      expect(await startsAt(75)).toEqual([30, 0]);
      expect(await startsAt(82)).toEqual([30, 30]);
      await expect(exported(client)).rejects.toThrow("a disk was filling up");
    }, three));

  it("a stuck job refuses adds of every kind, but no retry", () =>
    scenario(async (scene) => {
      const { prod, sleep } = scene;
      const queue = await withFailed(scene, 1, 1);
      await Promise.all(many.map((data) => queue.add(data)));
      await scene.days(8);
      await fillDisks(prod, 87);
      await sleep(10_000);
      for (const options of [{}, { delayMs: 1_000 }, { id: "one", unique: true }]) {
        await expect(queue.add(1, options)).rejects.toMatchObject({
          code: "POLICY_VIOLATION",
          message: expect.stringContaining("the unfinished job at offset 1 of charges-0"),
        });
      }
      expect(await queue.retryFailed()).toBe(1);
      const { isSuccess, text } = await scene.cli("cluster health");
      expect([isSuccess, text]).toEqual([false, expect.stringContaining("takes no new records")]);
      void queue.work(() => undefined);
      await sleep(20_000);
      await queue.add(1);
    }, three));

  it("a queue's open letters refuse its adds", () =>
    scenario(async (scene) => {
      const queue = await withFailed(scene, 30);
      await scene.days(8);
      await fillDisks(scene.prod, 87);
      await scene.sleep(10_000);
      await expect(queue.add(1)).rejects.toThrow(
        "the open dead letter at offset 0 of charges-dead",
      );
      await expectRemedy(scene, /millrace (dead drop \S+)/);
      await queue.add(1);
    }, three));

  it("a waiting job's hold of old steps refuses adds, and its run can still end", () =>
    scenario(async (scene) => {
      const { client, sleep } = scene;
      const options = { steps: true, result: json(), retentionMs: "1000d" };
      const queue = client.queue(defineQueue("agents", options));
      const worker = queue.worker();
      const handler = async (job) => {
        await job.step("load", () => LARGE);
        return job.data === "waits"
          ? await job.waitFor("go").then(() => job.children("parts", queue, ["child"]))
          : job.data;
      };
      void worker.run(handler);
      await queue.add("waits", { id: "stuck" });
      await Promise.all(many.map(() => queue.add("other")));
      await sleep(10_000);
      await worker.close();
      await scene.days(2);
      await fillDisks(scene.prod, 87);
      await sleep(30_000);
      await expect(queue.add("late")).rejects.toThrow(
        "with the step at offset 0 of agents-steps-0",
      );
      expect((await scene.cli("topics describe agents-steps")).text).toContain('job "stuck"');
      expect(await queue.notify("stuck", "go")).toBe(true);
      void queue.work(handler);
      expect(await queue.result("stuck")).toEqual(["child"]);
      await sleep(30_000);
      await queue.add("late");
    }, three));

  it("held wake jobs refuse their queue's adds, and no notification", () =>
    scenario(async (scene) => {
      const queue = scene.client.queue(defineQueue("agents", { steps: true }));
      await queue.ready();
      const { jobId } = await queue.add(1);
      await scene.prod.write("agents-wakes", many);
      await scene.days(8);
      await fillDisks(scene.prod, 87);
      await scene.sleep(10_000);
      await expect(queue.add(1)).rejects.toThrow("offset 0 of agents-wakes-0");
      expect(await queue.notify(jobId, "go")).toBe(true);
    }, three));

  it("a queue with a stuck job refuses the letters of another topic", () =>
    scenario(async (scene) => {
      const { client, prod, sleep } = scene;
      const queue = await withFailed(scene, 1, 1);
      await Promise.all(many.map((data) => queue.add(data)));
      await scene.days(8);
      const mails = client.queue(defineQueue("mails", { retry: { attempts: 1 } }));
      void mails.work(() => Promise.reject(new Error("down")));
      await mails.add(1);
      await fillDisks(prod, 87);
      await sleep(10_000);
      const { isSuccess, text } = await scene.cli("dead replay mails-dead --to charges --yes");
      expect([isSuccess, text]).toEqual([false, expect.stringContaining("takes no new records")]);
      expect((await mails.counts()).failed).toBe(1);
    }, three));

  it("a group waits while its open letters are at their bound", () =>
    scenario(async (scene) => {
      const { admin, client, prod, sleep } = scene;
      const run = () => {
        const consumer = client.consumer({ group: "billing", topics: "orders" });
        const fail = () => Promise.reject(new Error("the provider is down"));
        void consumer.run(fail, { retry: { attempts: 1 }, deadLetter: "unbilled" });
        return consumer;
      };
      const lag = async () => (await admin.groupLag("billing"))[0].lag;
      await admin.createTopic("orders", { partitions: 1 });
      await prod.write("orders", many);
      const first = run();
      await sleep(20_000);
      await first.close();
      await scene.days(8);
      // The files of the deleted orders leave the disks.
      await sleep(70_000);
      await fillDisks(prod, 87);
      await sleep(10_000);
      await prod.write("orders", ["a"]);
      run();
      await sleep(30_000);
      expect(await lag()).toBe(1);
      await expectRemedy(scene, /millrace (dead drop \S+)/);
      await sleep(40_000);
      expect(await lag()).toBe(0);
    }, three));

  it("a group gives way when the disks are full already", () =>
    scenario(async (scene) => {
      const { prod, sleep } = scene;
      await withUnread(scene, many);
      await scene.days(8);
      await fillDisks(prod, 100);
      await sleep(30_000);
      expect(await scene.startOf()).toBe(30);
    }, three));
});

it("goes on in other topics while its own coordinator cannot commit", () =>
  scenario(
    async ({ admin, client, prod, sleep, world }) => {
      const { nodeId } = (await prod.client.request("any", "findCoordinator", { groupIds: ["g"] }))
        .body.coordinators[0];
      const options = { partitions: 3, replicationFactor: 1, config: { "retention.ms": "20s" } };
      const leds = [];
      for (const topic of ["clicks", "charges"]) {
        await admin.createTopic(topic, options);
        const { partitions } = await admin.describeTopic(topic);
        leds.push(partitions.findIndex(({ leaderId }) => leaderId === nodeId));
        await prod.write(topic, ["1"], leds.at(-1));
      }
      await client.queue(charges).ready();
      const { topicId } = await admin.describeTopic("clicks");
      const own = hostOf(world, nodeId);
      for (const host of prod.host.hosts.filter((it) => it !== own)) {
        host.crash({ powerLoss: true }, 120_000);
      }
      const place = { topicId, partition: leds[0], offset: 0, leaderEpoch: -1, metadata: null };
      const commit = {
        groupId: "g",
        memberId: null,
        partitions: [{ ...place, epoch: -1, progress: null }],
      };
      void prod.client.request({ nodeId }, "offsetCommit", commit).catch(() => undefined);
      await sleep(40_000);
      expect(prod.host.logs("clicks", leds[0], () => true)).toEqual([new Uint8Array()]);
    },
    { nodes: 3 },
  ));
