// Transactions as a client of its own sees them on the wire, and what becomes of those that nobody ends.

import { MillraceError, RecordBatchBuilder } from "@millrace/protocol";
import { expect, it } from "vitest";
import { createTopic, fetchRequest, produce, World, wanted } from "../testing/simulated-broker.js";
import type { WireClient } from "../testing/wire-client.js";
import { GroupCoordinators, type GroupCoordinatorsOptions } from "./group-coordinators.js";
import { ShardHosts } from "./shard-hosts.js";

const errors = {
  INVALID_REQUIRED_ACKS: 21,
  INVALID_PRODUCER_EPOCH: 47,
  INVALID_PRODUCER_ID_MAPPING: 49,
};

const open = async (client: WireClient, transactionTimeoutMs: number) => {
  const request = { transactionalId: null, producerId: -1, producerEpoch: -1 };
  const { body } = await client.request("initProducerId", {
    ...request,
    transactionTimeoutMs,
    groupId: null,
  });
  return body;
};

function inWorld(
  use: (all: {
    readonly world: World;
    readonly client: WireClient;
    readonly topicId: string;
    /** A transactional batch of one record. */
    batch(
      producer: { producerId: number; producerEpoch: number },
      baseSequence?: number,
    ): Uint8Array;
    /** Where readers of committed records stop. */
    stableOffset(): Promise<number | undefined>;
  }) => Promise<void>,
): Promise<void> {
  return World.run(async ({ client, world }) => {
    const topicId = await createTopic(client, "t");
    const { clock, compute } = world.clientRuntime;
    await use({
      world,
      client,
      topicId,
      batch(producer, baseSequence = 0) {
        const builder = new RecordBatchBuilder();
        builder.append({ key: null, value: "v", timestamp: clock.nowMs() });
        return builder.build({ ...producer, baseSequence, isTransactional: true, compute });
      },
      async stableOffset() {
        const request = fetchRequest([wanted(topicId)], { isolationLevel: 1 });
        return (await client.request("fetch", request)).body?.partitions[0]?.lastStableOffset;
      },
    });
  });
}

it("rolls back what is open for too long, and lets nothing of it in afterwards", () =>
  inWorld(async ({ batch, client, stableOffset, topicId, world }) => {
    const producer = await open(client, 1_000);
    expect(await produce(client, topicId, batch(producer))).toMatchObject({ errorCode: 0 });
    expect(await stableOffset()).toBe(0);
    await world.clientRuntime.clock.sleep(1_100);
    expect(await stableOffset()).toBe(2);
    const late = await produce(client, topicId, batch(producer, 1));
    expect(late.errorCode).toBe(errors.INVALID_PRODUCER_EPOCH);
    const commit = await client.request("endTxn", { ...producer, committed: true, offsets: null });
    expect(commit.error).toBe("TRANSACTION_ABORTABLE");
    const { body } = await client.request("endTxn", {
      ...producer,
      committed: false,
      offsets: null,
    });
    const next = { ...producer, producerEpoch: body.producerEpoch };
    expect(await produce(client, topicId, batch(next))).toMatchObject({ errorCode: 0 });
    for (let attempt = 0; attempt < 2; attempt++) {
      const { error } = await client.request("endTxn", { ...next, committed: true, offsets: null });
      expect(error).toBe("NONE");
    }
    await world.clientRuntime.clock.sleep(100);
    expect(await stableOffset()).toBe(4);
  }));

it("rolls back soon after the client is gone", () =>
  inWorld(async ({ batch, stableOffset, topicId, world }) => {
    const other = await world.client();
    const producer = await open(other, 900_000);
    await produce(other, topicId, batch(producer));
    other.connection.close();
    await world.clientRuntime.clock.sleep(1_000);
    expect(await stableOffset()).toBe(0);
    await world.clientRuntime.clock.sleep(1_500);
    expect(await stableOffset()).toBe(2);
  }));

it("takes records of known producers only, and only with all acks", () =>
  inWorld(async ({ batch, client, topicId }) => {
    const request = { transactionalId: null, producerId: -1, producerEpoch: -1 };
    const idempotent = await client.request("initProducerId", {
      ...request,
      transactionTimeoutMs: 0,
      groupId: null,
    });
    const unknown = await produce(client, topicId, batch(idempotent.body));
    expect(unknown.errorCode).toBe(errors.INVALID_PRODUCER_ID_MAPPING);
    const producer = await open(client, 1_000);
    const weak = await produce(client, topicId, batch(producer), { acks: 1 });
    expect(weak.errorCode).toBe(errors.INVALID_REQUIRED_ACKS);
    expect(
      (
        await client.request("initProducerId", {
          ...request,
          transactionTimeoutMs: 900_001,
          groupId: null,
        })
      ).error,
    ).toBe("INVALID_TRANSACTION_TIMEOUT");
  }));

it("lists the oldest first, says whose readers wait for, and ends it for an operator", () =>
  inWorld(async ({ batch, client, stableOffset, topicId, world }) => {
    const named = await world.client();
    await named.hello({ clientId: "invoices" });
    const first = await open(named, 60_000);
    await produce(client, topicId, batch(first));
    await world.clientRuntime.clock.sleep(10);
    const second = await open(client, 60_000);
    await produce(client, topicId, batch(second));
    const { body } = await client.request("listTransactions", { producers: [] });
    expect(body.transactions).toMatchObject([
      { ...first, state: "open", clientId: "invoices", partitions: [{ topicId, partitions: [0] }] },
      { ...second, state: "open", clientId: null },
    ]);
    const openTransaction = async () => {
      const described = await client.request("describeTopics", { topics: ["t"] });
      return described.body.topics[0]?.partitions[0]?.openTransaction;
    };
    expect(await openTransaction()).toMatchObject({ ...first, firstOffset: 0 });
    for (let attempt = 0; attempt < 2; attempt++) {
      expect((await client.request("abortTransaction", first)).error).toBe("NONE");
    }
    await world.clientRuntime.clock.sleep(100);
    expect(await stableOffset()).toBe(1);
    expect(await openTransaction()).toMatchObject({ ...second, firstOffset: 1 });
    await client.request("endTxn", { ...second, committed: true, offsets: null });
    expect((await client.request("abortTransaction", second)).error).toBe("INVALID_TXN_STATE");
    await world.clientRuntime.clock.sleep(100);
    expect(await openTransaction()).toBeNull();
    expect((await client.request("listTransactions", { producers: [] })).body.transactions).toEqual(
      [],
    );
  }));

it("has its client try again when the coordinator's node cannot be reached", async () => {
  const unreachable = new MillraceError("CONNECTION_FAILED", "node 2: nothing listens there");
  const topic = { partitions: [{ partition: 0, leader: 2 }] };
  const services = {
    controller: { nodeId: 1, image: { topicsByName: { get: () => topic } }, subscribe: () => {} },
    partitions: { whileLeading: () => {} },
    nodes: { request: () => Promise.reject(unreachable) },
  } as unknown as GroupCoordinatorsOptions;
  const { transactions } = new GroupCoordinators({ ...services, shards: new ShardHosts(services) });
  const end = { kind: "end", producerId: 7, epoch: 0, isCommit: true, owner: "alice" } as const;
  await expect(transactions.submit<"end">(7, end)).rejects.toMatchObject({
    code: "COORDINATOR_NOT_AVAILABLE",
    retriable: true,
  });
});
