// A history lacks records, although its topic is not compacted and its leader has removed none.

import { repairLog } from "@millrace/storage";
import { Millrace, MillraceError } from "millrace";
import { Client } from "millrace/internal";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { simulated } from "../sdk/sdk-world.js";
import { alter, evicted, quick, stateOf, TOPIC, tiered, values } from "../tiering/fixtures.js";
import { INDEXED, texts } from "./keyed-topics.js";

const cluster = quick({ nodes: 3, broker: { "log.cleaner.backoff.ms": "100" } });
const compacted = {
  "cleanup.policy": "compact",
  "segment.bytes": "2000",
  "min.cleanable.dirty.ratio": "0",
};

const create = ({ prod }, config) =>
  prod.admin.createTopic(TOPIC, {
    partitions: 1,
    replicationFactor: 1,
    config: { ...INDEXED, ...config },
  });

const write = ({ prod }, key, count) =>
  prod.write(
    TOPIC,
    values(count).map((value) => `${key}=${value}`),
  );

const connect = ({ simulation }, site) =>
  new Millrace({ runtime: simulation.node("reader").runtime(), bootstrap: site.host.urls });

async function compactOnce(world) {
  await write(world, "a", 20);
  await world.simulation.sleep(5_000);
  await alter(world, { "cleanup.policy": "delete" });
}

async function move(world) {
  const { brokers } = await world.prod.admin.describeCluster();
  const { leaderId } = await stateOf(world);
  const { nodeId } = brokers.find((broker) => broker.nodeId !== leaderId);
  await world.prod.admin.alterPartitionReassignments(TOPIC, [{ partition: 0, replicas: [nodeId] }]);
  await world.prod.until(async () => (await stateOf(world)).leaderId === nodeId);
  return world.prod;
}

async function repairWithout({ prod, simulation }, positions) {
  // The index catches up, so that the stop stores it.
  await simulation.sleep(2_000);
  prod.host.hosts[0].stop(20_000);
  await simulation.sleep(10_000);
  const [machine] = prod.machines;
  const segment = machine.disk.paths().find((path) => /orders-0\/\d+\.log$/.test(path));
  for (const position of positions) {
    machine.disk.flipBit(segment, position * 8);
  }
  const place = { path: "/data", topic: TOPIC, partition: 0 };
  await repairLog({ ...place, runtime: machine.runtime(), apply: true });
}

/** The key has lost some of its `count` records, but none behind its last one. */
async function expectIncomplete(client, count) {
  const log = client.key(TOPIC, "a");
  const { mayBeIncomplete, records, version } = await log.read();
  expect(records.length).toBeLessThan(count);
  expect(mayBeIncomplete).toBe(true);
  expect(await log.read({ after: version })).toMatchObject({ mayBeIncomplete: false });
  expect(await log.latest()).not.toHaveProperty("mayBeIncomplete");
}

const copies = {
  "the same replica": ({ prod }) => prod,
  "a new replica": move,
  "a new replica that has them in the object store": async (world) => {
    await alter(world, tiered);
    await write(world, "b", 30);
    await evicted(world);
    return await move(world);
  },
  "a restored cluster": async (world) => {
    await world.prod.admin.backups.create();
    return (await world.restore()).site;
  },
  "a mirror": async ({ prod, simulation }) => {
    const site = await Site.start(simulation, "us");
    await site.admin.mirrors.create("*", { from: prod.address });
    await site.caughtUp();
    return site;
  },
};

it.each(Object.keys(copies))("reports the gaps of an earlier compaction on %s", (name) =>
  simulated(async ({ world }) => {
    await create(world, compacted);
    await compactOnce(world);
    await using client = connect(world, await copies[name](world));
    await expectIncomplete(client, 20);
  }, cluster),
);

it.each(Object.keys(copies))("takes transactions and duplicates for no gaps on %s", (name) =>
  simulated(async ({ client, world }) => {
    await create(world, { "segment.bytes": "2000" });
    const record = (value) => ({ topic: TOPIC, key: "a", value, recordId: value });
    await client.transaction((tx) => tx.send(record("1")));
    await client.producer().send(["2", "1", "3"].map(record));
    await client.transaction((tx) => tx.send(record("3")));
    await client.producer().send(record("2"));
    await client.producer().send(record("4"));
    await using reader = connect(world, await copies[name](world));
    const { mayBeIncomplete, records } = await reader.key(TOPIC, "a").read();
    expect([texts(records), mayBeIncomplete]).toEqual([["1", "2", "3", "4"], false]);
  }, cluster),
);

it.each([
  ["one record", ["a", "a", "c"]],
  ["all records", ["a", "a"]],
])("reports that compaction has removed %s of a batch with a duplicate", (_, keys) =>
  simulated(async ({ client, sleep, world }) => {
    await create(world, { "segment.bytes": "2000", "deduplication.window.ms": "1000" });
    await client
      .producer()
      .send(keys.map((key) => ({ topic: TOPIC, key, value: "", recordId: key })));
    for (const key of "aefghijklm") {
      await write(world, key, 1);
    }
    await alter(world, compacted);
    await sleep(10_000);
    await alter(world, { "cleanup.policy": "delete" });
    await move(world);
    await expectIncomplete(client, 2);
  }, cluster),
);

it("reports the records that a restore could not read", () =>
  simulated(async ({ world }) => {
    await create(world, tiered);
    await write(world, "a", 60);
    await evicted(world);
    await world.prod.admin.backups.create();
    for (const key of await world.keysOf(TOPIC, "log")) {
      if (Buffer.from(world.store.objects.get(key)).includes("v30.")) {
        world.store.objects.delete(key);
      }
    }
    await using client = connect(world, (await world.restore({ allowsDamage: true })).site);
    await expectIncomplete(client, 60);
  }, quick()));

it.each([
  ["is built afterwards", 20],
  ["was stored before", 600],
])("reports the records that a repair has given up, if the index %s", (_, count) =>
  simulated(async ({ client, world }) => {
    await create(world, {});
    await write(world, "b", 3);
    await write(world, "a", count);
    await client.key(TOPIC, "a").read();
    // These bytes are in the last record of b, and in the first one of a.
    await repairWithout(world, [1_500, 2_000]);
    await expectIncomplete(client, count);
    const outdated = { record: { offset: 1 }, mayBeIncomplete: true };
    expect(await client.key(TOPIC, "b").latest()).toMatchObject(outdated);
    const url = `http://prod-1:9092/v1/topics/${TOPIC}/keys/b?latest=true`;
    const { body } = await world.simulation.node("curl").request(url);
    expect(JSON.parse(Buffer.from(body).toString()).mayBeIncomplete).toBe(true);
  }),
);

it("reports a repair's loss to latest after compaction has come and gone", () =>
  simulated(
    async ({ client, world }) => {
      await create(world, { "segment.bytes": "4000" });
      await write(world, "b", 3);
      await write(world, "a", 2);
      await repairWithout(world, [1_500]);
      await alter(world, compacted);
      await compactOnce(world);
      const outdated = { record: { offset: 1 }, mayBeIncomplete: true };
      expect(await client.key(TOPIC, "b").latest()).toMatchObject(outdated);
    },
    { ...cluster, nodes: 1 },
  ));

it("takes a history for whole if compaction has ended without removing a record", () =>
  simulated(async ({ client, sleep, world }) => {
    await create(world, compacted);
    for (const key of "abcdefghijklm") {
      await write(world, key, 1);
    }
    await sleep(5_000);
    const url = `http://prod-1:9092/v1/topics/${TOPIC}/keys/z?latest=true`;
    const { body } = await world.simulation.node("curl").request(url);
    expect(JSON.parse(Buffer.from(body).toString()).mayBeIncomplete).toBe(false);
    await alter(world, { "cleanup.policy": "delete" });
    await sleep(1_000);
    expect(await client.key(TOPIC, "a").read()).toMatchObject({ mayBeIncomplete: false });
  }, cluster));

it("reports a repair that has given up a transaction's marker", () =>
  simulated(async ({ client, sleep, world }) => {
    await create(world, {});
    const commit = (value) =>
      client.transaction((tx) => tx.send({ topic: TOPIC, key: "a", value }));
    await commit("1");
    await sleep(1_000);
    const { sizeBytes } = await stateOf(world);
    await commit("2");
    await write(world, "b", 600);
    await repairWithout(world, [sizeBytes - 2]);
    expect(await client.key(TOPIC, "a").read()).toMatchObject({ mayBeIncomplete: true });
  }));

/** Appends to the key a, and loses the first attempt's response, or its request. */
function appendTwice(client, version, meanwhile, { isStored = true } = {}) {
  const connection = Client.clusterOf(client);
  const request = connection.request.bind(connection);
  connection.request = async (...parts) => {
    if (parts[1] !== "appendKeys") {
      return await request(...parts);
    }
    connection.request = request;
    if (isStored) {
      await request(...parts);
    }
    await meanwhile();
    throw new MillraceError("NETWORK_EXCEPTION");
  };
  return client.key(TOPIC, "a").append({ value: "mine" }, { expect: version });
}

const trim = ({ prod }) => prod.admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 1 }]);
const restart = ({ prod }) => prod.host.hosts[0].crash({}, 500);

const removals = {
  "compaction that has ended": ({ world }) => compactOnce(world),
  "compaction among backdated records": async ({ client, sleep }) => {
    const producer = client.producer();
    for (const [index, value] of values(40).entries()) {
      const key = index < 5 ? "a" : `other-${index}`;
      await producer.send({ topic: TOPIC, key, value, timestamp: 1_000 });
    }
    await sleep(5_000);
  },
  "a tombstone that has expired": async ({ client, sleep, world }) => {
    await alter(world, { "delete.retention.ms": "1000" });
    await client.producer().send({ topic: TOPIC, key: "a", value: null });
    await write(world, "b", 20);
    await sleep(10_000);
  },
  "a trim": async ({ world }) => {
    await alter(world, { "cleanup.policy": "delete" });
    await trim(world);
  },
};

describe.each(["none", "any"])("a repeated append that expects %s", (version) => {
  it.each(Object.keys(removals))("has an unknown outcome on a new replica after %s", (name) =>
    simulated(async (scene) => {
      await create(scene.world, compacted);
      const meanwhile = () => removals[name](scene).then(() => move(scene.world));
      await expect(appendTwice(scene.client, version, meanwhile)).rejects.toMatchObject({
        code: "APPEND_OUTCOME_UNKNOWN",
      });
    }, cluster),
  );

  it.each([
    ["a busy partition", (world) => write(world, "b", 1)],
    ["a restarted broker", restart],
  ])("is stored long after a trim, on %s", (_, meanwhile) =>
    simulated(async ({ client, sleep, world }) => {
      await create(world, { "segment.bytes": "2000" });
      await write(world, "b", 10);
      await trim(world);
      await sleep(400_000);
      await appendTwice(client, version, () => meanwhile(world), { isStored: false });
      expect(texts((await client.key(TOPIC, "a").read()).records)).toEqual(["mine"]);
    }),
  );

  it("is stored on a new replica if the compaction lags", () =>
    simulated(async ({ client, sleep, world }) => {
      await create(world, compacted);
      await write(world, "b", 20);
      await sleep(5_000);
      await alter(world, { "min.compaction.lag.ms": "600000" });
      await appendTwice(client, version, () => move(world), { isStored: false });
      expect(texts((await client.key(TOPIC, "a").read()).records)).toEqual(["mine"]);
    }, cluster));
});
