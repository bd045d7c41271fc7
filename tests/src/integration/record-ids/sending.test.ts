// Record ids through the SDK, against simulated brokers.

import { Producer } from "@millrace/client-producer";
import { expect, it } from "vitest";
import { numbered, withSites } from "../mirrors/sites.js";
import { type Scene, simulated } from "../sdk/sdk-world.js";
import { evicted, quick, tiered, values } from "../tiering/fixtures.js";

const topic = "orders";
const WINDOW = "deduplication.window.ms";
const record = (recordId: string, rest = {}) => ({ topic, value: recordId, recordId, ...rest });
const records = (ids: string[]) => ids.map((id) => record(id));
const stored = async ({ world }: Scene) =>
  (await world.prod.records(topic)).map(({ value }) => value).sort();
const create = ({ world }: Scene, partitions = 1, config = {}) =>
  world.prod.admin.createTopic(topic, { partitions, config });
const restart = ({ world }: Scene) => world.prod.host.hosts[0]?.crash({}, 10);

async function metric({ world }: Scene, name: string): Promise<number> {
  const { body } = await world.simulation.node("probe").request("http://prod-1:9092/metrics");
  return Number(new RegExp(`^millrace_${name} (.*)`, "m").exec(String(body))?.[1]);
}

it("counts the window from the append, whatever the timestamp is, also after a restart", () =>
  simulated(async (scene) => {
    const { client, sleep } = scene;
    await create(scene, 3, { [WINDOW]: "20000" });
    const producer = client.producer();
    const find = () => client.admin().findRecord({ topic, recordId: "a" });
    const first = await producer.send(record("a", { timestamp: 5 }));
    expect(first).toMatchObject({ duplicate: false, offset: 0, timestamp: 5 });
    await sleep(15_000);
    restart(scene);
    expect(await producer.send(record("a"))).toEqual({ ...first, duplicate: true });
    expect(await find()).toEqual({ partition: first.partition, offset: 0, timestamp: 5 });
    const newest = await client.admin().listOffsets(topic, "maxTimestamp");
    expect(newest[first.partition]).toMatchObject({ offset: 0, timestamp: 5 });
    await sleep(7_000);
    expect(await find()).toBeUndefined();
    expect(await metric(scene, "record_id_index_bytes")).toBe(0);
    await client.admin().alterConfig({ topic }, { set: { [WINDOW]: "60000" } });
    expect((await producer.send(record("a"))).duplicate).toBe(true);
    await client.admin().alterConfig({ topic }, { set: { [WINDOW]: "0" } });
    expect((await producer.send(record("a"))).duplicate).toBe(false);
  }));

it("refuses new ids beyond the budget, and forgets none", () =>
  simulated(
    async (scene) => {
      await create(scene, 1, { [WINDOW]: "5000" });
      const producer = scene.client.producer();
      await producer.send(records(["a", "b"]));
      await expect(producer.send(record("c"))).rejects.toMatchObject({
        code: "TOO_MANY_RECORD_IDS",
        details: { definite: true },
      });
      expect((await producer.send(record("a"))).duplicate).toBe(true);
      await producer.send({ topic, value: "plain" });
      expect(await metric(scene, "record_ids")).toBe(2);
      expect(await metric(scene, "duplicate_records_total")).toBe(1);
      await scene.sleep(7_000);
      await producer.send(records(["a", "c"]));
      expect(await stored(scene)).toEqual(["a", "a", "b", "c", "plain"]);
    },
    { broker: { "deduplication.ids.max": "2" } },
  ));

it("commits concurrent transactions that share ids, and stores each id once", () =>
  simulated(
    async (scene) => {
      await create(scene, 6);
      const ids = numbered(20);
      const commit = (list: string[]) =>
        scene.connect().transaction(({ send }) => records(list).forEach(send));
      await Promise.all([ids, ids.toReversed(), ids, ids.slice(10)].map(commit));
      expect(await stored(scene)).toEqual(ids.toSorted());
    },
    { nodes: 3 },
  ));

it("finds ids in their former partitions, while producers disagree about the count", () =>
  simulated(
    async (scene) => {
      await create(scene, 2);
      const stale = scene.client.producer();
      const first = await stale.send(records(numbered(20)));
      await scene.world.prod.admin.createPartitions(topic, 5);
      await scene.sleep(500);
      const fresh = scene.connect().producer();
      const again = await fresh.send(records(numbered(20)));
      expect([...again]).toEqual([...first].map((sent) => ({ ...sent, duplicate: true })));
      for (const id of numbered(20, 20)) {
        const both = await Promise.all([stale.send(record(id)), fresh.send(record(id))]);
        expect(both.filter(({ duplicate }) => duplicate)).toHaveLength(1);
      }
      expect(await stored(scene)).toEqual(numbered(40).sort());
    },
    { nodes: 3 },
  ));

it("keeps compaction out of the window, so that a repeat cannot replace a newer value", () =>
  simulated(
    async (scene) => {
      const config = { "cleanup.policy": "compact", "segment.bytes": "100", [WINDOW]: "20000" };
      await create(scene, 1, config);
      const producer = scene.client.producer();
      for (const id of ["a", "b", "c"]) {
        await producer.send(record(id, { key: "k", timestamp: 5 }));
      }
      await scene.sleep(10_000);
      expect((await producer.send(record("a", { key: "k" }))).duplicate).toBe(true);
      await scene.sleep(15_000);
      expect(await stored(scene)).toEqual(["c"]);
    },
    { broker: { "log.cleaner.backoff.ms": "1000" } },
  ));

it("finds the newest record of a debounced id that added partitions have moved", () =>
  simulated(async (scene) => {
    await create(scene);
    const [admin, producer, ids] = [scene.client.admin(), scene.client.producer(), numbered(8)];
    const debounce = async () => {
      await producer.send(ids.map((id) => record(id, { delayMs: 100, replace: true })));
      await scene.sleep(5_000);
    };
    await debounce();
    const between = scene.world.simulation.node("probe").runtime().clock.nowMs();
    await admin.createPartitions(topic, 4);
    await debounce();
    for (const recordId of ids) {
      expect((await admin.findRecord({ topic, recordId })).timestamp).toBeGreaterThan(between);
    }
  }));

it("frees the ids of deleted records and of a deleted topic", () =>
  simulated(async (scene) => {
    await create(scene);
    const [admin, producer] = [scene.client.admin(), scene.client.producer()];
    const send = async () =>
      [...(await producer.send(records(["a", "b"])))].map((it) => it.duplicate);
    await send();
    await admin.deleteRecords(topic, [{ partition: 0, beforeOffset: 1 }]);
    expect(await send()).toEqual([false, true]);
    await admin.deleteTopic(topic);
    await admin.createTopic(topic, { partitions: 1 });
    expect(await send()).toEqual([false, false]);
    expect(await metric(scene, "record_ids")).toBe(2);
  }));

it("warns when retention ends before the window", () =>
  simulated(async (scene) => {
    await create(scene, 1, { "retention.ms": "60000" });
    await scene.client.producer().send(record("a"));
    expect(scene.warnings).toEqual([expect.stringContaining(WINDOW)]);
  }));

it("knows the ids of tiered records, and of a restored topic", () =>
  simulated(async (scene) => {
    await create(scene, 1, tiered);
    const [admin, producer] = [scene.client.admin(), scene.client.producer()];
    for (const [index, value] of values(30).entries()) {
      await producer.send(record(`id-${index}`, { value, timestamp: 100 - index }));
    }
    await evicted(scene.world);
    restart(scene);
    expect(await producer.send(record("id-1"))).toMatchObject({ duplicate: true, offset: 1 });
    expect(await admin.listOffsets(topic, "maxTimestamp")).toMatchObject([{ timestamp: 100 }]);
    await admin.backups.create();
    await admin.deleteTopic(topic);
    await admin.restoreTopic(topic);
    const again = await scene.connect().producer().send(record("id-2"));
    expect(again).toMatchObject({ duplicate: true, offset: 2 });
  }, quick()));

it("finds a delayed record after its delivery, which drops a duplicate and goes on", () =>
  simulated(async (scene) => {
    await create(scene);
    const producer = scene.client.producer();
    await producer.send([record("a", { delayMs: 2_000 }), record("b", { delayMs: 4_000 })]);
    await producer.send(record("a"));
    await scene.sleep(6_000);
    expect(await stored(scene)).toEqual(["a", "b"]);
    const found = await scene.client.admin().findRecord({ topic, recordId: "b" });
    expect(await producer.send(record("b"))).toMatchObject({ ...found, duplicate: true });
    expect(found?.offset).toBe(2);
  }));

it("lets groups and queues finish a log that ends in gaps", () =>
  simulated(async (scene) => {
    const { client, sleep } = scene;
    await create(scene);
    const producer = client.producer();
    const seen: string[] = [];
    const stop = new AbortController();
    const common = { topics: topic, from: "earliest" } as const;
    const running = [
      client.consumer({ ...common, group: "group" }),
      client.consumer({ ...common, group: "queue", mode: "queue" }),
    ].map((it) => it.run((job) => void seen.push(job.text()), { signal: stop.signal }));
    for (const ids of [["a", "a"], ["a"], ["a", "b", "a"], ["b", "a"]]) {
      await producer.send(records(ids));
      await sleep(7_000);
      expect(await client.admin().groupLag("group")).toMatchObject([{ lag: 0 }]);
      expect(await client.admin().groupLag("queue")).toMatchObject([{ lag: 0 }]);
    }
    expect(seen).toEqual(["a", "a", "b", "b"]);
    stop.abort();
    await Promise.all(running);
  }));

it("follows a mirror and its promotion", () =>
  withSites(async ({ eu, us }) => {
    const producer = new Producer({ client: eu.client });
    await us.admin.mirrors.create(topic, { from: eu.address });
    for (const recordId of ["a", "a", "b"]) {
      const { offset } = await producer.send(record(recordId));
      await us.caughtUp();
      await us.until(() => us.admin.findRecord({ topic, recordId }));
      expect(await us.admin.findRecord({ topic, recordId })).toMatchObject({ offset });
    }
    await producer.send(record("c"));
    await us.admin.mirrors.promote(topic);
    const again = await new Producer({ client: us.client }).send(record("c"));
    expect(again).toMatchObject({ duplicate: true, offset: 3 });
  }));

it("finds a topic's first ids that a producer placed by the former partition count", () =>
  simulated(async (scene) => {
    await create(scene);
    const [stale, all] = [scene.client.producer(), records(numbered(12))];
    await stale.send({ topic, value: "plain" });
    await scene.world.prod.admin.createPartitions(topic, 3);
    expect([...(await stale.send(all))].every(({ partition }) => partition === 0)).toBe(true);
    await scene.connect().producer().send(all);
    expect(await stored(scene)).toHaveLength(13);
  }));

it("finds the ids from before added partitions in a mirror that began later", () =>
  withSites(async ({ eu, us }) => {
    const all = records(numbered(12));
    await new Producer({ client: eu.client }).send(all);
    await eu.admin.createPartitions(topic, 3);
    await us.admin.mirrors.create(topic, { from: eu.address });
    await us.caughtUp();
    await us.admin.mirrors.promote(topic);
    await new Producer({ client: us.client }).send(all);
    expect(await us.records(topic)).toHaveLength(12);
  }));

it("finds the ids from before added partitions in a restored topic", () =>
  simulated(async (scene) => {
    const [admin, all] = [scene.client.admin(), records(numbered(12))];
    await create(scene);
    await scene.client.producer().send(all);
    await admin.createPartitions(topic, 3);
    await admin.backups.create();
    await admin.deleteTopic(topic);
    await admin.restoreTopic(topic);
    await scene.connect().producer().send(all);
    expect(await stored(scene)).toHaveLength(12);
  }, quick()));
