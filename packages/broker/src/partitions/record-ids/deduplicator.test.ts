// Record ids on the wire, where a test controls batches, sequence numbers and transactions.

import {
  decodeDuplicates,
  errorName,
  formatIdMark,
  RECORD_ID_HEADER,
  RECORD_MARK_HEADER,
  RecordBatchBuilder,
} from "@millrace/protocol";
import type { Simulation } from "@millrace/simulation";
import { NameHash } from "@millrace/storage";
import { afterEach, expect, it, vi } from "vitest";
import { createTopic, World } from "../../testing/simulated-broker.js";
import { SimulatedCluster } from "../../testing/simulated-cluster.js";
import type { WireClient } from "../../testing/wire-client.js";

afterEach(() => void vi.restoreAllMocks());

/** Returns a function that sends one batch. Its result has the first offset of each duplicate. */
function senderTo(simulation: Simulation, client: WireClient, topicId: string) {
  const { clock, compute } = simulation.node("client").runtime();
  return async (
    ids: (string | null)[],
    { acks = -1, deduplicate = true, more = [], ...producer } = {},
  ) => {
    const builder = new RecordBatchBuilder();
    for (const value of ids) {
      const headers = [{ key: RECORD_ID_HEADER, value }, ...more];
      builder.append({ key: null, value, headers, timestamp: clock.nowMs() });
    }
    const batch = builder.build({ ...producer, compute });
    const partitions = [{ topicId, partition: 0, recordsLength: batch.length }];
    const request = { acks, timeoutMs: 1_000, partitions, deduplicate };
    const [entry] = (await client.request("produce", request, batch)).body.partitions;
    const firsts = [...decodeDuplicates(entry.duplicates ?? new Uint8Array())];
    const duplicates = Object.fromEntries(firsts.map(([index, { offset }]) => [index, offset]));
    return entry.errorCode === 0 ? [entry.baseOffset, duplicates] : errorName(entry.errorCode);
  };
}

const newProducer = async (client: WireClient, transactionTimeoutMs = 0) =>
  (await client.request("initProducerId", { transactionTimeoutMs })).body;

/** Creates a topic whose leader does not run the controller. */
async function replicatedTopic(cluster: SimulatedCluster) {
  const admin = await cluster.client(0);
  for (let number = 0; ; number++) {
    const topicId = await createTopic(admin, `t${number}`, { replicationFactor: 3 });
    const leader = () => cluster.controller.image.topicsById.get(topicId).partitions[0].leader;
    if (leader() !== 0) {
      const connect = async () => {
        await cluster.simulation.sleep(1_000);
        return senderTo(cluster.simulation, await cluster.client(leader()), topicId);
      };
      return { admin, connect, leader };
    }
  }
}

it("gives retried batches the same answers, also on the next leader", () =>
  SimulatedCluster.run(async (cluster) => {
    const { admin, connect, leader } = await replicatedTopic(cluster);
    const producer = await newProducer(admin);
    const sendAll = async () => {
      const send = await connect();
      return await Promise.all([
        send(["a", "b"], { ...producer, baseSequence: 0 }),
        send(["b", "c", "c"], { ...producer, baseSequence: 2 }),
        send(["c", "a"], { ...producer, baseSequence: 5 }),
        send(["d"], { ...producer, baseSequence: 7 }),
      ]);
    };
    const answers = [
      [0, {}],
      [2, { 0: 1, 2: 3 }],
      [5, { 0: 3, 1: 0 }],
      [7, {}],
    ];
    expect(await sendAll()).toEqual(answers);
    expect(await sendAll()).toEqual(answers);
    await cluster.kill(leader());
    expect(await sendAll()).toEqual(answers);
  }));

it("reports no duplicate of an uncommitted record, whose id a failover frees", () =>
  SimulatedCluster.run(async (cluster) => {
    const { simulation } = cluster;
    const { connect, leader } = await replicatedTopic(cluster);
    const send = await connect();
    await send(["a"]);
    const [first, ...others] = [leader(), 0, 3 - leader()].map((id) =>
      simulation.node(`node-${id}`),
    );
    for (const other of others) {
      simulation.network.partition(first, other);
    }
    expect(await send(["b"], { acks: 1 })).toEqual([1, {}]);
    expect(await send(["b"], { acks: 1 })).toBe("REQUEST_TIMED_OUT");
    await cluster.kill(leader());
    expect(await (await connect())(["b", "a"])).toEqual([1, { 1: 0 }]);
  }));

it("drops no record for an equal hash, and appends nothing for a batch of duplicates", () =>
  World.run(async ({ client, world }) => {
    vi.spyOn(NameHash.prototype, "of").mockImplementation((_, kind) => kind);
    const send = senderTo(world.simulation, client, await createTopic(client, "t"));
    expect(await send(["a", "b"])).toEqual([0, {}]);
    expect(await send(["b"])).toEqual([1, { 0: 1 }]);
    expect(await send(["c", "a", "ab"])).toEqual([2, { 1: 0 }]);
  }));

it("always stores a replacement that the SDK sends again", () =>
  World.run(async ({ client, world }) => {
    const send = senderTo(world.simulation, client, await createTopic(client, "t"));
    const more = [{ key: RECORD_MARK_HEADER, value: formatIdMark("a", { rule: "replace" }) }];
    expect(await send(["a", "a"], { more })).toEqual([0, {}]);
    expect(await send(["a"], { more })).toEqual([2, {}]);
  }));

it.each([true, false])("waits for an open transaction (committed: %s)", (committed) =>
  World.run(async ({ client, world }) => {
    const topicId = await createTopic(client, "t");
    const send = senderTo(world.simulation, client, topicId);
    const find = () => client.request("findRecord", { topicId, partition: 0, recordId: "a" });
    const producer = await newProducer(client, 60_000);
    const own = { ...producer, isTransactional: true };
    expect(await send(["a"], { ...own, baseSequence: 0 })).toEqual([0, {}]);
    expect(await send(["a"], { ...own, baseSequence: 1 })).toEqual([1, { 0: 0 }]);
    expect(await send(["a"])).toBe("RECORD_ID_PENDING");
    expect((await find()).error).toBe("RECORD_ID_PENDING");
    await client.request("endTxn", { ...producer, committed, offsets: null });
    await world.simulation.sleep(1_000);
    expect((await find()).body.offset).toBe(committed ? 0 : -1);
    expect(await send(["a"])).toEqual(committed ? [0, { 0: 0 }] : [3, {}]);
  }),
);

it("refuses invalid ids, and stores every record of a client that knows no ids", () =>
  World.run(async ({ client, world }) => {
    const send = senderTo(world.simulation, client, await createTopic(client, "t"));
    for (const id of [null, "", "x".repeat(257)]) {
      expect(await send([id])).toBe("INVALID_RECORD");
    }
    expect(await send(["a", "x".repeat(256)])).toEqual([0, {}]);
    expect(await send(["a", "a"], { deduplicate: false })).toEqual([2, {}]);
  }));
