// What a group's members read and what they make of it, in one transaction.

import { RecordBatchBuilder, type RequestOf } from "@millrace/protocol";
import { expect, it } from "vitest";
import { createTopic, fetchRequest, produce, World, wanted } from "../testing/simulated-broker.js";
import type { WireClient } from "../testing/wire-client.js";

const groupId = "billing";
type Offsets = NonNullable<RequestOf<"endTxn">["offsets"]>;

const offsetsOf = (topicId: string, epoch: number, offset: number, memberId = "one"): Offsets => ({
  groupId,
  memberId,
  partitions: [
    { topicId, partition: 0, epoch, offset, leaderEpoch: -1, metadata: null, progress: null },
  ],
});

/** A group with one member that reads `orders` and writes to `invoices`. */
function inGroup(
  use: (all: {
    readonly client: WireClient;
    readonly orders: string;
    /** Since when the member has its partition. */
    readonly epoch: number;
    begin(producer: { producerId: number; producerEpoch: number }): Promise<void>;
    open(groupId: string | null): Promise<{ producerId: number; producerEpoch: number }>;
    committed(): Promise<number | undefined>;
    /** Invoices that readers see, once nothing is open any more. */
    invoices(): Promise<number>;
  }) => Promise<void>,
): Promise<void> {
  return World.run(async ({ client, world }) => {
    const orders = await createTopic(client, "orders");
    const invoices = await createTopic(client, "invoices");
    await client.request("findCoordinator", { groupIds: [groupId] });
    const settings = { topics: ["orders"], pattern: null, instanceId: null, assignor: null };
    let epoch = 0;
    for (let memberEpoch = 0; epoch === 0;) {
      const { body } = await client.request("consumerGroupHeartbeat", {
        groupId,
        memberId: "one",
        memberEpoch,
        partitions: [],
        maxWaitMs: 100,
        settings: { ...settings, sessionTimeoutMs: 0, rebalanceTimeoutMs: 0 },
      });
      memberEpoch = body.memberEpoch;
      epoch = body.partitions[0]?.epoch ?? 0;
    }
    const { clock, compute } = world.clientRuntime;
    await use({
      client,
      orders,
      epoch,
      async begin(producer) {
        const builder = new RecordBatchBuilder();
        builder.append({ key: null, value: "an invoice", timestamp: clock.nowMs() });
        const batch = builder.build({
          ...producer,
          baseSequence: 0,
          isTransactional: true,
          compute,
        });
        expect(await produce(client, invoices, batch)).toMatchObject({ errorCode: 0 });
      },
      async open(forGroup) {
        const request = { transactionalId: null, producerId: -1, producerEpoch: -1 };
        const more = { transactionTimeoutMs: 10_000, groupId: forGroup };
        return (await client.request("initProducerId", { ...request, ...more })).body;
      },
      async committed() {
        const partitions = [{ topicId: orders, partition: 0 }];
        const request = { groupId, partitions, withProgress: false };
        return (await client.request("offsetFetch", request)).body.partitions[0]?.offset;
      },
      async invoices() {
        await clock.sleep(100);
        const request = fetchRequest([wanted(invoices)], { isolationLevel: 1 });
        const { records } = await client.request("fetch", request);
        return String.fromCharCode(...(records ?? [])).split("an invoice").length - 1;
      },
    });
  });
}

it("stores results and positions together, and what comes again late changes neither", () =>
  inGroup(async ({ begin, client, committed, epoch, invoices, open, orders }) => {
    const producer = await open(groupId);
    await begin(producer);
    expect([await committed(), await invoices()]).toEqual([-1, 0]);
    const first = { ...producer, committed: true, offsets: offsetsOf(orders, epoch, 1) };
    const { body } = await client.request("endTxn", first);
    expect([await committed(), await invoices()]).toEqual([1, 1]);
    const next = { ...producer, producerEpoch: body.producerEpoch };
    // A record of which nothing came.
    const second = { ...next, committed: true, offsets: offsetsOf(orders, epoch, 2) };
    expect((await client.request("endTxn", second)).error).toBe("NONE");
    expect((await client.request("endTxn", first)).error).toBe("INVALID_PRODUCER_EPOCH");
    expect((await client.request("endTxn", second)).error).toBe("NONE");
    expect([await committed(), await invoices()]).toEqual([2, 1]);
  }));

it("rolls back what a member makes of a partition that it no longer has", () =>
  inGroup(async ({ begin, client, committed, epoch, invoices, open, orders }) => {
    const stale = [
      ["FENCED_MEMBER_EPOCH", offsetsOf(orders, epoch - 1, 1)],
      ["UNKNOWN_MEMBER_ID", offsetsOf(orders, epoch, 1, "a zombie")],
      ["NON_EMPTY_GROUP", { ...offsetsOf(orders, epoch, 1), memberId: null }],
      ["UNKNOWN_TOPIC_ID", offsetsOf("11111111-2222-4333-8444-555555555555", epoch, 1)],
    ] as const;
    for (const [code, offsets] of stale) {
      const producer = await open(groupId);
      await begin(producer);
      const end = { ...producer, committed: true };
      expect((await client.request("endTxn", { ...end, offsets })).error).toBe(code);
      const right = { ...end, offsets: offsetsOf(orders, epoch, 1) };
      expect((await client.request("endTxn", right)).error).toBe("TRANSACTION_ABORTABLE");
    }
    expect([await committed(), await invoices()]).toEqual([-1, 0]);
  }));

it("refuses a producer whose transactions another node may decide", () =>
  inGroup(async ({ client, epoch, open, orders }) => {
    const fitting = await open(groupId);
    const producer = await open(null);
    const offsets = offsetsOf(orders, epoch, 1);
    expect(producer.producerId % 16).not.toBe(fitting.producerId % 16);
    const end = { ...producer, committed: true, offsets };
    expect((await client.request("endTxn", end)).error).toBe("INVALID_REQUEST");
  }));
