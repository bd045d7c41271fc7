// The restore of one topic into its running cluster.

import { readFileSync } from "node:fs";
import { replaySealHeader, replayTargetHeader } from "@millrace/protocol";
import { defineQueue, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { unfiltered } from "../../support/unfiltered-headers.js";
import { INDEXED, texts } from "../keys/keyed-topics.js";
import {
  evicted,
  quick,
  readValues,
  shortLived,
  TOPIC,
  values,
  withHistory,
} from "../tiering/fixtures.js";
import { openTransaction } from "./open-transaction.js";
import { numbered, valuesOf, World } from "./world.js";

const smallChunks = { "remote.storage.chunk.bytes": "1024" };

const clientOf = ({ prod, simulation }: World): Millrace =>
  new Millrace({ runtime: simulation.node("app").runtime(), bootstrap: prod.host.urls });

async function backUpAndDelete({ prod }: World, topic = TOPIC): Promise<void> {
  await prod.admin.backups.create();
  await prod.admin.deleteTopic(topic);
}

/** Leaves a deleted topic of 40 chunks, whose download takes a while. */
async function withSlowBackup(world: World, replicationFactor = 1): Promise<string[]> {
  await world.prod.admin.createTopic(TOPIC, { partitions: 1, replicationFactor });
  await world.prod.write(TOPIC, values(80));
  const before = await world.prod.read(TOPIC);
  await backUpAndDelete(world);
  world.store.faults = { delayMaxMs: 1_000 };
  return before;
}

/** Starts a restore, and resolves when some of its records are loaded. */
async function begun({ prod }: World, options = {}) {
  let doneBytes = 0;
  const onProgress = (progress) => {
    doneBytes = progress.doneBytes;
  };
  const ended = prod.admin.restoreTopic(TOPIC, { ...options, onProgress }).catch((error) => error);
  await prod.until(() => doneBytes > 0);
  return { ended };
}

describe("a restored topic", () => {
  it("gets the delayed records of partitions that were added after its backup", () =>
    World.run(async (world) => {
      const { admin } = world.prod;
      await admin.createTopic(TOPIC, { partitions: 1 });
      await admin.backups.create();
      await admin.createPartitions(TOPIC, 4);
      const delayed = { topic: TOPIC, delayMs: 60_000 };
      await clientOf(world)
        .producer()
        .send([
          ...numbered(8).map((key) => ({ ...delayed, key, value: key })),
          { ...delayed, partition: 3, value: "v8" },
        ]);
      await admin.deleteTopic(TOPIC);
      await admin.restoreTopic(TOPIC);
      await world.simulation.sleep(65_000);
      expect(valuesOf(await world.prod.read(TOPIC)).sort()).toEqual(numbered(9));
    }));

  it("has a new id, and its records, offsets, settings and groups", () =>
    World.run(
      async (world) => {
        const { admin } = world.prod;
        const config = { "retention.ms": "-1" };
        const { topicId } = await admin.createTopic(TOPIC, { partitions: 3, config });
        await world.prod.write(TOPIC, numbered(20));
        await world.prod.write(TOPIC, numbered(5), 2);
        await admin.deleteRecords(TOPIC, [
          { partition: 0, beforeOffset: 4 },
          { partition: 2, beforeOffset: 5 },
        ]);
        await admin.alterGroupOffsets("billing", [{ topic: TOPIC, partition: 0, offset: 7 }]);
        const before = await world.prod.read(TOPIC);
        await backUpAndDelete(world);
        await admin.backups.create();

        const restored = await admin.restoreTopic(TOPIC);
        expect(restored).toMatchObject({ name: TOPIC, warnings: [] });
        expect(restored.topicId).not.toBe(topicId);
        expect(await world.prod.read(TOPIC)).toEqual(before);
        expect(await admin.listGroupOffsets("billing")).toMatchObject([{ offset: 7 }]);
        const described = await admin.describeTopic(TOPIC);
        expect(described.config).toContainEqual({
          key: "retention.ms",
          value: "-1",
          source: "topic",
        });
        expect(described.replicationFactor).toBe(3);
        expect(described.partitions.map((it) => it.logStartOffset)).toEqual([4, 0, 5]);
        await world.prod.write(TOPIC, ["new"]);
        expect(await world.prod.endOffsets(TOPIC)).toEqual([21, 0, 5]);
        await admin.backups.create();
        expect(await (await world.restore()).site.read(TOPIC)).toEqual(
          await world.prod.read(TOPIC),
        );
      },
      { nodes: 3 },
    ));

  it.each(["queue", "group"])("repeats no finished work of a %s that kept running", (kind) =>
    World.run(async (world) => {
      const { prod, simulation, store } = world;
      await using client = clientOf(world);
      await prod.admin.createTopic(TOPIC, { partitions: 1 });
      const handled = [];
      const mode = kind === "queue" ? { mode: "queue" } : {};
      const worker = client.consumer({
        group: "mailers",
        topics: TOPIC,
        from: "earliest",
        ...mode,
      });
      const running = worker.run((job) => void handled.push(job.text()));
      const producer = client.producer();
      await producer.send(["a", "b", "c"].map((value) => ({ topic: TOPIC, value })));
      await simulation.sleep(10_000);
      await backUpAndDelete(world);
      await simulation.sleep(10_000);
      store.faults = { delayMaxMs: 2_000 };

      await prod.admin.restoreTopic(TOPIC);
      // The producer begins with sequence 0 again, like its first batch in the backup.
      await producer.send(["d", "e", "f"].map((value) => ({ topic: TOPIC, value })));
      await simulation.sleep(20_000);
      expect(handled).toEqual(["a", "b", "c", "d", "e", "f"]);
      await worker.close();
      await running;
    }),
  );

  it("keeps a queue's progress beyond its oldest open job, and the marks of dead letters", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await using client = clientOf(world);
      await prod.admin.createTopic(TOPIC, { partitions: 1 });
      await prod.write(TOPIC, ["later", "a", "b"]);
      const marks = { topic: TOPIC, partition: 0, offset: 2 };
      await prod.admin.alterGroupOffsets(`millrace-dead-letters-${TOPIC}`, [marks]);
      const handled = [];
      const work = async (topics, ms) => {
        const worker = client.consumer({ group: "q", topics, from: "earliest", mode: "queue" });
        const running = worker.run((job) => {
          handled.push(job.text());
          return handled.length === 1 ? job.release({ delayMs: 100_000 }) : undefined;
        });
        await simulation.sleep(ms);
        await worker.close();
        await running;
      };
      await work(TOPIC, 10_000);
      await backUpAndDelete(world);
      await prod.admin.deleteGroup("q");

      await prod.admin.restoreTopic(TOPIC, { as: "old" });
      await work("old", 10_000);
      expect(handled).toEqual(["later", "a", "b"]);
      await work("old", 100_000);
      expect(handled).toEqual(["later", "a", "b", "later"]);
      expect(await prod.admin.listGroupOffsets("millrace-dead-letters-old")).toMatchObject([
        { ...marks, topic: "old" },
      ]);
    }));

  it.each(["group", "queue"])("changes no live %s with a copy, until a member reads that", (mode) =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      const { admin } = prod;
      await using client = clientOf(world);
      await admin.createTopic(TOPIC, { partitions: 1 });
      const handled = [];
      const read = (topics) => {
        const consumer = client.consumer({
          group: "billing",
          topics,
          ...(mode === "queue" && { mode }),
        });
        void consumer.run((record) => void handled.push(`${record.topic} ${record.text()}`));
        return consumer;
      };
      const work = async (topic, ...texts) => {
        await prod.write(topic, texts);
        const consumer = read(topic);
        await simulation.sleep(10_000);
        await consumer.close();
      };
      await work(TOPIC, "a");
      await prod.write(TOPIC, ["b"]);
      await admin.backups.create();
      await work(TOPIC, "c");
      const before = await admin.listGroupOffsets("billing");

      await admin.restoreTopic(TOPIC, { as: "copy" });
      prod.host.hosts[0].crash({ powerLoss: true }, 1_000);
      await simulation.sleep(10_000);
      expect(await admin.listGroupOffsets("billing")).toEqual(before);
      const request = { groupId: "billing" };
      const { body } = await prod.client.request("any", "describeWork", request);
      expect(body.groups).toMatchObject([{ topics: [TOPIC], lag: 0 }]);

      await work("copy", "d");
      expect(handled.slice(3)).toEqual(["copy b", "copy d"]);
      expect((await admin.listGroupOffsets("billing")).map(({ topic }) => topic).sort()).toEqual(
        ["copy", TOPIC].sort(),
      );
    }),
  );

  it.each(["none", "gzip"])(
    "keeps a replay with its group under another name (%s)",
    (compression) =>
      World.run(async (world) => {
        const { admin } = world.prod;
        await using client = clientOf(world);
        await admin.createTopic(TOPIC, { partitions: 1, config: INDEXED });
        const paid = "paid".repeat(100);
        const event = { topic: TOPIC, key: Buffer.from("a"), value: Buffer.from(paid) };
        const headers = [
          { key: "empty", value: null },
          replayTargetHeader(TOPIC, "billing"),
          replaySealHeader(event.key, event.value),
        ];
        await client
          .producer({ compression })
          .send([event, { ...event, headers: unfiltered(headers) }, { ...event, value: "closed" }]);
        const { version } = await client.key(TOPIC, "a").read();
        await admin.backups.create();

        const as = "copy".repeat(30);
        await admin.restoreTopic(TOPIC, { as });
        const readAs = async (group) => {
          await using consumer = client.consumer({ topics: as, from: "earliest", group });
          const seen = [];
          for await (const record of consumer.records({ until: "end" })) {
            seen.push(record.text());
          }
          return seen;
        };
        expect(texts((await client.key(as, "a").read()).records)).toEqual([paid, "closed"]);
        expect((await client.key(as, "a").read({ after: version })).records).toEqual([]);
        expect(await readAs("billing")).toEqual([paid, paid, "closed"]);
        expect(await readAs("mailing")).toEqual([paid, "closed"]);
      }),
  );

  it("names the topics and settings of a deleted queue that it leaves out", () =>
    World.run(async (world) => {
      const { admin } = world.prod;
      await using client = clientOf(world);
      await client.queue(defineQueue("mail")).add("hello");
      await admin.createTopic("mail-results");
      await admin.queues.pause("mail");
      await backUpAndDelete(world, "mail");
      await admin.deleteTopic("mail-results");
      await admin.queues.resume("mail");

      expect((await admin.restoreTopic("mail")).warnings).toEqual([
        expect.stringContaining("millrace topics restore mail-results"),
        expect.stringContaining("are not restored: share.paused."),
      ]);
    }));

  it("brings the topics of a deleted queue's steps along, with which no step runs again", () =>
    World.run(async (world) => {
      const { admin } = world.prod;
      const definition = defineQueue("agents", { steps: true });
      const sideTopics = ["agents-steps", "agents-wakes", "agents-dead"];
      const calls = [];
      const serve = async (call) => {
        await using client = clientOf(world);
        const queue = client.queue(definition);
        void queue.work(async (job) => {
          await job.step("plan", () => void calls.push("plan"));
          calls.push(await job.waitFor("approval"));
        });
        await call(queue);
        await world.simulation.sleep(10_000);
      };
      await serve((queue) => queue.add({}, { id: "one" }));
      await backUpAndDelete(world, "agents");
      for (const topic of sideTopics) {
        await admin.deleteTopic(topic);
      }

      expect(await admin.restoreTopic("agents")).toMatchObject({
        otherTopics: sideTopics,
        warnings: [],
      });
      await serve((queue) => queue.notify("one", "approval", "yes"));
      expect(calls).toEqual(["plan", "yes"]);
    }));

  it("has committed transactions, and neither aborted nor open ones", () =>
    World.run(async (world) => {
      const { prod } = world;
      await using client = clientOf(world);
      await prod.admin.createTopic(TOPIC, { partitions: 1 });
      await client.transaction((tx) => void tx.send({ topic: TOPIC, value: "committed" }));
      await (await openTransaction(prod, TOPIC, "aborted"))(false);
      const end = await openTransaction(prod, TOPIC, "open");
      await prod.admin.backups.create();
      await end(true);

      await prod.admin.restoreTopic(TOPIC, { as: "old" });
      await client.transaction((tx) => void tx.send({ topic: "old", value: "new" }));
      expect(valuesOf(await prod.read("old"))).toEqual(["committed", "new"]);
      expect(valuesOf(await prod.read(TOPIC))).toEqual(["committed", "open"]);
    }));

  it("gets each delayed record once, also one that was due while it was deleted", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await using client = clientOf(world);
      await prod.admin.createTopic(TOPIC, { partitions: 1 });
      const send = (value, delayMs) => client.producer().send({ topic: TOPIC, value, delayMs });
      await send("delivered", 100);
      await send("due meanwhile", 30_000);
      await send("tomorrow", 200_000);
      const { id } = await send("cancelled by its old id", 200_000);
      await prod.admin.scheduled.cancel((await send("cancelled", 30_000)).id);
      await simulation.sleep(2_000);
      await prod.admin.backups.create();
      await send("after the backup", 210_000);
      await prod.admin.deleteTopic(TOPIC);
      await simulation.sleep(40_000);

      await prod.admin.restoreTopic(TOPIC);
      expect(await prod.admin.scheduled.cancel(id)).toBe(true);
      await simulation.sleep(20_000);
      expect(await readValues(world)).toEqual(["delivered", "due meanwhile"]);
      await simulation.sleep(200_000);
      expect((await readValues(world)).slice(2)).toEqual(["tomorrow", "after the backup"]);
    }));

  it("is one moment of transactions and deliveries in steady traffic", () =>
    World.run(
      async (world) => {
        const { prod, simulation } = world;
        await using client = clientOf(world);
        await prod.admin.createTopic(TOPIC, { partitions: 3 });
        let isRunning = true;
        let committed = 0;
        const traffic = (async () => {
          for (let number = 0; isRunning; number++) {
            await client.transaction((tx) => {
              for (const partition of [0, 1, 2]) {
                const delay = partition === 2 ? { delayMs: 1 } : {};
                tx.send({ topic: TOPIC, partition, value: String(number), ...delay });
              }
            });
            committed++;
          }
        })();
        const times = [];
        await prod.until(() => committed > 5);
        while (times.length < 2) {
          times.push((await prod.admin.backups.create()).timeMs);
        }
        isRunning = false;
        await traffic;

        for (const atMs of times) {
          await prod.admin.restoreTopic(TOPIC, { as: `at-${atMs}`, atMs });
          await simulation.sleep(10_000);
          const lines = await prod.read(`at-${atMs}`);
          const [first, ...others] = ["0@", "1@", "2@"].map((partition) =>
            valuesOf(lines.filter((line) => line.startsWith(partition))).sort(),
          );
          expect(first.length).toBeGreaterThan(0);
          expect(others).toEqual([first, first]);
        }
      },
      { nodes: 3 },
    ));

  it("is tiered again, from a start inside its history", () =>
    World.run(async (world) => {
      await withHistory(world);
      await world.prod.admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 21 }]);
      await backUpAndDelete(world);
      await world.prod.admin.restoreTopic(TOPIC);
      await evicted(world);
      expect(await readValues(world)).toEqual(values(39, 21));
    }, quick()));

  it("keeps the gaps of a compacted log", () =>
    World.run(
      async (world) => {
        const { prod, simulation } = world;
        const config = {
          "cleanup.policy": "compact",
          "segment.ms": "100",
          "min.cleanable.dirty.ratio": "0",
        };
        await prod.admin.createTopic(TOPIC, { partitions: 1, config });
        for (const record of ["a=1", "b=1", "a=2", "b=2", "c=1", "d=1"]) {
          await prod.write(TOPIC, [record]);
          await simulation.sleep(1_000);
        }
        const before = await prod.read(TOPIC);
        expect(before).toHaveLength(4);
        await backUpAndDelete(world);
        await prod.admin.restoreTopic(TOPIC);
        expect(await prod.read(TOPIC)).toEqual(before);
      },
      { broker: { "log.cleaner.backoff.ms": "200" } },
    ));

  it("comes from a backup of an earlier release", () =>
    World.run(async (world) => {
      const { clusterId } = await world.prod.admin.describeCluster();
      await world.prod.admin.backups.create();
      const recorded = readFileSync(new URL("testdata/version-1.json", import.meta.url), "utf8");
      for (const [key, base64] of Object.entries<string>(JSON.parse(recorded))) {
        const own = key.replace(/^(logs|snapshots)\/[^/]+/, `$1/${clusterId}`);
        world.store.objects.set(own, new Uint8Array(Buffer.from(base64, "base64")));
      }
      const { warnings } = await world.prod.admin.restoreTopic("invoices");
      expect(warnings.join()).toContain("no single moment");
      expect(valuesOf(await world.prod.read("invoices"))).toEqual(["first", "second"]);
    }));
});

describe("a topic's restore", () => {
  it("never touches an existing topic, and points to the deleted one of that name", () =>
    World.run(async (world) => {
      const { admin } = world.prod;
      await admin.createTopic(TOPIC, { partitions: 1 });
      await world.prod.write(TOPIC, ["first"]);
      await backUpAndDelete(world);
      const { timeMs } = await admin.backups.status();
      await admin.createTopic(TOPIC, { partitions: 1 });
      await world.prod.write(TOPIC, ["second"]);
      await admin.backups.create();

      await expect(admin.restoreTopic(TOPIC)).rejects.toMatchObject({
        code: "TOPIC_ALREADY_EXISTS",
        message: expect.stringMatching(/--as.*--at/),
      });
      const { warnings } = await admin.restoreTopic(TOPIC, { as: "copy" });
      expect(warnings.join()).toContain(new Date(timeMs).toISOString());
      await admin.restoreTopic(TOPIC, { as: "old", atMs: timeMs });
      const read = async (topic) => valuesOf(await world.prod.read(topic));
      expect(await Promise.all([TOPIC, "copy", "old"].map(read))).toEqual([
        ["second"],
        ["second"],
        ["first"],
      ]);
      for (const [topic, options, code] of [
        ["never", {}, "RESOURCE_NOT_FOUND"],
        [TOPIC, { as: "x", atMs: 0 }, "RESOURCE_NOT_FOUND"],
        [TOPIC, { as: "no name" }, "INVALID_TOPIC_EXCEPTION"],
      ]) {
        await expect(admin.restoreTopic(topic, options)).rejects.toMatchObject({ code });
      }
    }));

  it("refuses a time that no date can hold", () =>
    World.run(async ({ prod }) => {
      const requestId = "0b1f2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d";
      const request = { requestId, topic: TOPIC, name: TOPIC, atMs: Number.MAX_SAFE_INTEGER };
      await expect(prod.client.request("any", "restoreTopic", request)).rejects.toMatchObject({
        code: "INVALID_REQUEST",
        message: expect.stringContaining("atMs must be a time"),
      });
    }));

  it("points to the first topic of a name after the second was deleted too", () =>
    World.run(async (world) => {
      const { admin } = world.prod;
      await admin.createTopic(TOPIC, { partitions: 1 });
      await backUpAndDelete(world);
      await admin.restoreTopic(TOPIC);
      await backUpAndDelete(world);
      const { timeMs, warnings } = await admin.restoreTopic(TOPIC, { as: "again" });
      expect(warnings).toEqual([]);
      await admin.createTopic(TOPIC, { partitions: 1 });
      await backUpAndDelete(world);
      expect((await admin.restoreTopic(TOPIC)).warnings).toEqual([
        expect.stringContaining(`--at ${new Date(timeMs).toISOString()}`),
      ]);
    }));

  it("hides the topic from clients and backups, and goes on without its caller", () =>
    World.run(
      async (world) => {
        const { prod, simulation, store } = world;
        const before = await withSlowBackup(world);
        const stop = new AbortController();
        const { ended } = await begun(world, { signal: stop.signal });
        stop.abort();
        await ended;
        store.faults = { outage: "UNAVAILABLE" };
        expect((await prod.admin.listTopics()).map(({ name }) => name)).not.toContain(TOPIC);
        await expect(prod.admin.describeTopic(TOPIC)).rejects.toMatchObject({
          code: "UNKNOWN_TOPIC_OR_PARTITION",
        });
        await expect(prod.admin.createTopic(TOPIC)).rejects.toMatchObject({
          code: "TOPIC_ALREADY_EXISTS",
        });
        const problems = new Set();
        const again = prod.admin.restoreTopic(TOPIC, {
          onProgress: ({ problem }) => problems.add(problem),
        });
        await simulation.sleep(60_000);
        expect([...problems].join()).toContain("UNAVAILABLE");
        expect(world.stalls).toContain("restoring a topic");

        // The backup that it reads expires meanwhile.
        const get = store.get.bind(store);
        let isHeld = true;
        store.get = async (key, range) => {
          await prod.until(() => !(isHeld && key.endsWith(".log")));
          return await get(key, range);
        };
        store.faults = {};
        for (let round = 0; round < 4; round++) {
          await simulation.sleep(1_500);
          await prod.admin.backups.create();
        }
        expect((await world.restore()).report.topics).toEqual([]);
        isHeld = false;
        await again;
        expect(await prod.read(TOPIC)).toEqual(before);
      },
      { broker: { ...smallChunks, ...shortLived } },
    ));

  it.each([1, 3])("survives the crash of each of %i brokers", (nodes) =>
    World.run(
      async (world) => {
        const before = await withSlowBackup(world, nodes);
        const { ended } = await begun(world);
        for (const host of world.prod.host.hosts) {
          host.crash({}, 3_000);
          await world.simulation.sleep(6_000);
        }
        expect(await ended).toMatchObject({ name: TOPIC });
        expect(await world.prod.read(TOPIC)).toEqual(before);
      },
      { nodes, broker: smallChunks },
    ),
  );

  it("names a leader without the store's URL, and continues when it has one", () =>
    World.run(async ({ simulation, store }) => {
      const broker = { "remote.storage.url": "s3://bucket/prod" };
      const site = await Site.start(simulation, "eu", { nodes: 3, broker, objectStore: store });
      const { admin, host } = site;
      await admin.createTopic(TOPIC, { partitions: 3, replicationFactor: 1 });
      await admin.backups.create();
      store.faults = { delayMaxMs: 5_000 };
      let problem: string | null | undefined;
      const onProgress = (progress) => {
        ({ problem } = progress);
      };
      const restoring = admin.restoreTopic(TOPIC, { as: "old", onProgress });
      await site.until(() => problem !== undefined);
      Reflect.deleteProperty(broker, "remote.storage.url");
      host.hosts[2].crash({}, 1_000);
      await site.until(() => /broker \d+ .* remote\.storage\.url/.test(problem ?? ""));
      broker["remote.storage.url"] = "s3://bucket/prod";
      host.hosts[2].crash({}, 1_000);
      expect(await restoring).toMatchObject({ name: "old" });
    }));

  it("is cancelled by the topic's deletion", () =>
    World.run(
      async (world) => {
        const before = await withSlowBackup(world);
        const { ended } = await begun(world);
        await world.prod.admin.deleteTopic(TOPIC);
        expect(await ended).toMatchObject({ code: "RESOURCE_NOT_FOUND" });
        await world.prod.admin.restoreTopic(TOPIC);
        expect(await world.prod.read(TOPIC)).toEqual(before);
      },
      { broker: smallChunks },
    ));

  it("names a damaged chunk, and leaves no topic", () =>
    World.run(
      async (world) => {
        await withSlowBackup(world);
        const key = world.keys(/\.log$/).at(-1);
        world.store.objects.get(key).fill(0);
        await expect(world.prod.admin.restoreTopic(TOPIC)).rejects.toMatchObject({
          code: "CORRUPT_MESSAGE",
          message: expect.stringMatching(
            `${key}.*--allow-damage.*mirrors create ${TOPIC} .*--once`,
          ),
        });
        await world.prod.admin.createTopic(TOPIC);
      },
      { broker: smallChunks },
    ));
});

it("gets a retriable error from a broker that has missed the topic's deletion", () =>
  World.run(
    async ({ prod, simulation }) => {
      await prod.admin.createTopic(TOPIC, { partitions: 1 });
      await prod.admin.backups.create();
      const { controllerId } = await prod.admin.describeCluster();
      const index = prod.host.hosts.findIndex(({ node }) => node.nodeId !== controllerId);
      for (const other of prod.machines.toSpliced(index, 1)) {
        simulation.network.partition(prod.machines[index], other);
      }
      const { nodeId } = prod.host.hosts[index].node;
      const requestId = "00000000-0000-4000-8000-000000000001";
      const request = { requestId, topic: TOPIC, name: TOPIC, atMs: null };
      const asked = prod.client
        .request({ nodeId }, "restoreTopic", request)
        .catch((error) => error);
      await prod.admin.deleteTopic(TOPIC);
      expect(await asked).toMatchObject({ code: "LEADER_NOT_AVAILABLE", retriable: true });
    },
    { nodes: 3 },
  ));
