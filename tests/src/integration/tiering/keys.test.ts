// Reads and appends by key, whose records are only in the object store.

import { batchHeaders } from "@millrace/protocol";
import { withBudgets } from "@millrace/runtime";
import { Millrace } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { numbered, World } from "../backups/world.js";
import { INDEXED, texts } from "../keys/keyed-topics.js";
import { evicted, hostOf, quick, stateOf, TOPIC, tiered, values } from "./fixtures.js";

const EVENTS = numbered(30);
const any = { expect: "any" } as const;
const outages = [{ outage: "UNAVAILABLE" }, { delayMaxMs: 100_000 }] as const;

const clientOf = ({ prod, simulation }: World) =>
  new Millrace({ runtime: simulation.node("app").runtime(), bootstrap: prod.host.urls });

/** Pushes all earlier records off the disk. */
async function evict(world: World) {
  await world.prod.write(TOPIC, values(10));
  await evicted(world);
}

/** Gives the key `a` its events between other records, and then records the downloads. */
async function history(world: World, replicationFactor = 1) {
  const { prod, store } = world;
  const config = { ...tiered, ...INDEXED };
  await prod.admin.createTopic(TOPIC, { partitions: 1, replicationFactor, config });
  // The replicas open their indexes within a second.
  await world.simulation.sleep(2_000);
  await prod.write(
    TOPIC,
    EVENTS.flatMap((event) => [`a=${event}`, ...values(1)]),
  );
  await evict(world);
  const downloads: Uint8Array[] = [];
  const get = store.get.bind(store);
  store.get = async (key, range) => {
    const bytes = await get(key, range);
    if (key.endsWith(".log")) {
      downloads.push(bytes.slice());
    }
    return bytes;
  };
  const client = clientOf(world);
  const takeBatchCount = () => downloads.splice(0).flatMap((it) => [...batchHeaders(it)]).length;
  return { client, key: client.key(TOPIC, "a"), takeBatchCount };
}

/** Starts to replace the leader by a broker without a replica. */
async function move(world: World) {
  const { admin } = world.prod;
  const { leaderId, replicas } = await stateOf(world);
  const { brokers } = await admin.describeCluster();
  const next = brokers.find(({ nodeId }) => !replicas.includes(nodeId)).nodeId;
  const goal = [next, ...replicas.filter((id) => id !== leaderId)];
  await admin.alterPartitionReassignments(TOPIC, [{ partition: 0, replicas: goal }]);
  const isOver = async () => !(await stateOf(world)).replicas.includes(leaderId);
  return { isOver, leaderId, next };
}

it.each([
  [{}, EVENTS, 30],
  [{ limit: 1 }, EVENTS.slice(0, 1), 2],
  [{ limit: 11 }, EVENTS.slice(0, 11), 12],
  [{ last: 1 }, EVENTS.slice(-1), 2],
  [{ last: 11 }, EVENTS.slice(-11), 12],
])("read(%o) downloads only its batches, and the next one", (options, events, batchCount) =>
  World.run(async (world) => {
    const { key, takeBatchCount } = await history(world);
    expect(texts((await key.read(options)).records)).toEqual(events);
    expect(takeBatchCount()).toBe(batchCount);
  }, quick()),
);

/** Gives the key `a` 400 events in about 13 blocks. Each download takes `delayMs`. */
function withDenseKey(delayMs: number, test: (scene) => Promise<void>): Promise<void> {
  return World.run(async (world) => {
    const { prod, simulation, store } = world;
    await prod.admin.createTopic(TOPIC, { partitions: 1, config: { ...tiered, ...INDEXED } });
    const events = numbered(400);
    await prod.write(
      TOPIC,
      events.map((event) => `a=${event}`),
    );
    await evict(world);
    const get = store.get.bind(store);
    let getCount = 0;
    store.get = async (key, range) => {
      getCount++;
      await simulation.sleep(delayMs);
      return await get(key, range);
    };
    const startMs = simulation.nowMs;
    const { records } = await clientOf(world).key(TOPIC, "a").read();
    expect(texts(records)).toEqual(events);
    const blockCount = (await world.keysOf(TOPIC, "log")).length;
    await test({ blockCount, getCount, tookMs: simulation.nowMs - startMs });
  }, quick());
}

it("reads a dense key in whole blocks, and fetches them ahead", () =>
  withDenseKey(100, async ({ blockCount, getCount, tookMs }) => {
    expect(getCount).toBeLessThan(blockCount + 30);
    expect(tookMs).toBeLessThan(blockCount * 100 + 500);
  }));

it("ends a page by time, and continues behind it", () =>
  withDenseKey(4_000, async ({ tookMs }) => expect(tookMs).toBeGreaterThan(10_000)));

/** Sends one batch for each text, whose letters are its records' keys. Resolves to the costs of the history of `a`. */
async function costsOfHistory(world: World, batches: string[]) {
  const { prod, simulation, store } = world;
  await prod.admin.createTopic(TOPIC, { partitions: 1, config: { ...tiered, ...INDEXED } });
  await simulation.sleep(2_000);
  const client = clientOf(world);
  const producer = client.producer();
  let count = 0;
  for (const keys of batches) {
    await producer.send(
      [...keys].map((key) => ({
        topic: TOPIC,
        key,
        value: key === "a" ? `v${count++}` : values(1)[0],
      })),
    );
  }
  await evict(world);
  const get = store.get.bind(store);
  let getCount = 0;
  store.get = async (key, range) => {
    if (key.endsWith(".log")) {
      getCount++;
      await simulation.sleep(400);
    }
    return await get(key, range);
  };
  const startMs = simulation.nowMs;
  expect(texts((await client.key(TOPIC, "a").read()).records)).toEqual(numbered(count));
  return { getCount, roundTrips: Math.floor((simulation.nowMs - startMs) / 400) };
}

it.each([
  ["neighbouring batches with one GET", [..."aaaaaaa"], { getCount: 2, roundTrips: 2 }],
  [
    "batches with several of a key's records together",
    "aaa b ".repeat(17).trim().split(" "),
    { getCount: 17, roundTrips: 3 },
  ],
  [
    "a short batch behind a long one",
    ["aaaaa", "b", "a", "b", "a", "bbb", "aa", "b", "a"],
    { getCount: 5 },
  ],
])("downloads %s", (_, batches, costs) =>
  World.run(
    async (world) => expect(await costsOfHistory(world, batches)).toMatchObject(costs),
    quick(),
  ),
);

it("downloads whole blocks only once after a restart", () =>
  World.run(async (world) => {
    const { key, takeBatchCount } = await history(world);
    world.prod.host.hosts[0].crash({}, 10);
    await key.read();
    await world.simulation.sleep(70_000);
    takeBatchCount();
    expect(texts((await key.read()).records)).toEqual(EVENTS);
    expect(takeBatchCount()).toBe(30);
  }, quick()));

it.each(["none", "tier.layouts.exact", "tier.layouts", "tier.ranges", "tier."])(
  "hides an aborted transaction, and reads a record above a block's size (full budgets: %s)",
  (prefix) =>
    withBudgets(
      ({ defaultLimit, name }) => {
        const usual = name === "backup.block.bytes" ? 1_000 : defaultLimit;
        return name.startsWith(prefix) ? 1 : usual;
      },
      () =>
        World.run(async (world) => {
          const { client, key } = await history(world);
          const large = "x".repeat(1_500);
          await client.transaction((tx) => tx.append(key, { value: large }, any));
          const cluster = Client.clusterOf(client);
          const request = cluster.request.bind(cluster);
          cluster.request = (target, api, body, options) =>
            request(target, api, api === "endTxn" ? { ...body, committed: false } : body, options);
          await client.transaction((tx) => tx.append(key, { value: "aborted" }, any));
          await evict(world);
          expect(texts((await key.read({ last: 2 })).records)).toEqual(["v29", large]);
          const { hasMore, records, version } = await key.read({ limit: 31 });
          expect([texts(records), hasMore]).toEqual([[...EVENTS, large], false]);
          await key.append({ value: "next" }, { expect: version });
        }, quick()),
    ),
);

// A batch's own CRC covers neither its offset nor its leader epoch.
it.each([7, 15, 68])("finds damage in byte %i of a batch, until the object is back", (position) =>
  World.run(async (world) => {
    const { key } = await history(world);
    const chunk = world.store.objects.get((await world.keysOf(TOPIC, "log"))[0]);
    chunk[position] ^= 1;
    await expect(key.read()).rejects.toMatchObject({ code: "PARTITION_QUARANTINED" });
    expect(world.stalls).toContain("damaged");
    chunk[position] ^= 1;
    await world.prod.until(() => key.read().catch(() => false));
    expect([texts((await key.read()).records), world.stalls]).toEqual([EVENTS, ""]);
  }, quick()),
);

it.each(outages)("serves local keys beside a crowd that waits for the store (%o)", (faults) =>
  World.run(
    async (world) => {
      const { simulation, store } = world;
      const { client, key } = await history(world);
      const local = client.key(TOPIC, "local");
      store.faults = faults;
      const crowd = Promise.all(
        Array.from({ length: 40 }, () => key.read({ limit: 1, timeoutMs: 200_000 })),
      );
      await simulation.sleep(6_000);
      const startMs = simulation.nowMs;
      await local.append({ value: "new" }, { expect: "none" });
      expect(texts((await local.read()).records)).toEqual(["new"]);
      expect(simulation.nowMs - startMs).toBeLessThan(500);
      expect(world.stalls).toContain("reading tiered records");
      store.faults = {};
      expect(new Set((await crowd).flatMap(({ records }) => texts(records)))).toEqual(
        new Set(["v0"]),
      );
    },
    quick({ broker: { "connection.max.in.flight.requests": "32" } }),
  ),
);

it("reads from a slow store, also more than its cache holds", () =>
  withBudgets(
    ({ defaultLimit, name }) => (name === "tier.ranges.bytes" ? 1 : defaultLimit),
    () =>
      World.run(async (world) => {
        const { key } = await history(world);
        world.store.faults = { delayMaxMs: 3_000 };
        expect(texts((await key.read()).records)).toEqual(EVENTS);
      }, quick()),
  ));

it.each(outages)("a move waits for the new replica's index, and writes go on (%o)", (faults) =>
  World.run(
    async (world) => {
      const { prod, simulation, store } = world;
      const { client, key } = await history(world);
      store.faults = faults;
      const { isOver, next } = await move(world);
      await simulation.sleep(5_000);
      hostOf(world, next).crash({}, 10);
      await simulation.sleep(20_000);
      await client.key(TOPIC, "during").append({ value: "1" }, { expect: "none" });
      expect(await isOver()).toBe(false);
      expect(world.stalls).toContain("indexing the keys of tiered records");
      store.faults = {};
      await prod.until(isOver);
      store.faults = { outage: "UNAVAILABLE" };
      await client.key(TOPIC, "after").append({ value: "1" }, { expect: "none" });
      store.faults = {};
      expect(texts((await key.read()).records)).toEqual(EVENTS);
    },
    quick({ nodes: 3 }),
  ),
);

it.each(["replica", "object"])("a move does not wait for its index after a lost %s", (lost) =>
  World.run(
    async (world) => {
      await history(world, 2);
      if (lost === "object") {
        world.store.objects.delete((await world.keysOf(TOPIC, "log"))[0]);
      } else {
        world.store.faults = { outage: "UNAVAILABLE" };
      }
      const { isOver, leaderId } = await move(world);
      if (lost === "replica") {
        await world.simulation.sleep(5_000);
        hostOf(world, leaderId).crash({}, 1_000_000);
      }
      await world.simulation.sleep(30_000);
      expect(await isOver()).toBe(true);
    },
    quick({ nodes: 3 }),
  ),
);
