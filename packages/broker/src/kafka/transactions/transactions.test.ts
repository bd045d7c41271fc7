// Transactions as Kafka's clients write them: the newer ones, which get an epoch for each, and the older ones.

import {
  batchHeaders,
  errorCode,
  RecordBatchBuilder,
  type WireErrorName,
} from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../../testing/kafka-client.js";
import { createTopic, World } from "../../testing/simulated-broker.js";

const GROUP = "billing";
const transactionalId = "invoices";
const code = (name: WireErrorName): number => errorCode(name);

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

function withClient(
  use: (all: {
    readonly world: World;
    readonly client: KafkaClient;
    init(version?: number): Promise<Producer>;
    /** The error of a record's batch. */
    send(producer: Producer, baseSequence: number): Promise<number | undefined>;
    end(producer: Producer, committed: boolean, version?: number): Promise<Producer & Failed>;
    /** Offsets of the batches with records, and where readers stop. */
    read(isolationLevel: number): Promise<readonly [number, number]>;
  }) => Promise<void>,
): Promise<void> {
  const world = new World();
  return world.simulation.run(async () => {
    await world.start();
    await createTopic(await world.client(), "orders");
    const { clock, compute, network } = world.clientRuntime;
    const client = await KafkaClient.open(network);
    await use({
      world,
      client,
      async init(version) {
        const request = { transactionalId, transactionTimeoutMs: 10_000 };
        const answer = await client.request("initProducerId", request, version);
        expect(answer.errorCode).toBe(0);
        return answer;
      },
      async send({ producerEpoch, producerId }, baseSequence) {
        const builder = new RecordBatchBuilder();
        builder.append({ key: null, value: "paid", timestamp: clock.nowMs() });
        const name = { producerId, producerEpoch, baseSequence, isTransactional: true };
        const partitionData = [{ index: 0, records: [builder.build({ ...name, compute })] }];
        const topicData = [{ name: "orders", partitionData }];
        const sent = { transactionalId, acks: -1, timeoutMs: 1_000, topicData };
        const { responses } = await client.request("produce", sent, 12);
        return responses[0]?.partitionResponses[0]?.errorCode;
      },
      async end({ producerEpoch, producerId }, committed, version) {
        const request = { transactionalId, producerId, producerEpoch, committed };
        const answer = await client.request("endTxn", request, version);
        await clock.sleep(100);
        return answer;
      },
      async read(isolationLevel) {
        const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }];
        const request = { maxWaitMs: 0, minBytes: 0, isolationLevel };
        const topics = [{ topic: "orders", partitions }];
        const { responses } = await client.request("fetch", { ...request, topics }, 11);
        const { lastStableOffset = -1, records } = responses[0]?.partitions[0] ?? {};
        const bytes = (records ?? []).reduce((sum, { length }) => sum + length, 0);
        return [bytes, lastStableOffset];
      },
    });
  });
}

interface Failed {
  readonly errorCode: number;
}

const addPartitions = async (client: KafkaClient, producer: Producer, topic = "orders") => {
  const answer = await client.request(
    "addPartitionsToTxn",
    {
      transactions: [],
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: [
        { name: "orders", partitions: [0] },
        { name: topic, partitions: [0] },
      ],
    },
    1,
  );
  return answer.resultsByTopicV3AndBelow.flatMap(({ resultsByPartition }) =>
    resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode),
  );
};

describe("a client that knows transaction.version 2", () => {
  it("writes to partitions without announcing it, and gets an epoch for each transaction", () =>
    withClient(async ({ client, end, init, read, send }) => {
      const { finalizedFeatures } = await client.request("apiVersions", {
        clientSoftwareName: "test",
        clientSoftwareVersion: "1",
      });
      expect(finalizedFeatures).toMatchObject([
        { name: "group.version", maxVersionLevel: 1 },
        { name: "share.version", maxVersionLevel: 1 },
        { name: "transaction.version", maxVersionLevel: 2 },
      ]);
      const first = await init();
      expect(await send(first, 0)).toBe(0);
      expect(await read(1)).toEqual([0, 0]);
      const second = await end(first, true);
      expect(second).toMatchObject({ errorCode: 0, producerEpoch: first.producerEpoch + 1 });
      const [bytes, stableOffset] = await read(1);
      expect([bytes > 0, stableOffset]).toEqual([true, 2]);
      expect(await send(second, 0)).toBe(0);
      expect(await end(second, false)).toMatchObject({ errorCode: 0 });
      expect(await read(1)).toEqual([2 * bytes, 4]);
      expect(await send(first, 1)).toBe(code("INVALID_PRODUCER_EPOCH"));
    }));
});

describe("readers", () => {
  const fetchFrom = async (client: KafkaClient, fetchOffset: number, isolationLevel: number) => {
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000_000 }];
    const request = { maxWaitMs: 0, minBytes: 0, isolationLevel };
    const topics = [{ topic: "orders", partitions }];
    const { responses } = await client.request("fetch", { ...request, topics }, 10);
    const { abortedTransactions, records } = responses[0]?.partitions[0] ?? {};
    const batches = [...batchHeaders(records?.[0] ?? new Uint8Array())].map(
      ({ header }) => `${header.baseOffset}:${header.isControl ? "marker" : header.recordCount}`,
    );
    return { batches, aborted: abortedTransactions?.map(({ firstOffset }) => firstOffset) };
  };

  it("get markers, the aborted transactions and the last stable offset, also after a crash", () =>
    withClient(async ({ end, init, send, world }) => {
      let producer = await init();
      for (const committed of [true, false, false]) {
        await send(producer, 0);
        producer = await end(producer, committed);
      }
      world.simulation.node("broker").crash({ powerLoss: true });
      await world.start();
      const client = await KafkaClient.open(world.clientRuntime.network);
      const batches = ["0:1", "1:marker", "2:1", "3:marker", "4:1", "5:marker"];
      expect(await fetchFrom(client, 0, 1)).toEqual({ batches, aborted: [2, 4] });
      expect(await fetchFrom(client, 0, 0)).toEqual({ batches, aborted: undefined });
      expect((await fetchFrom(client, 5, 1)).batches).toEqual(["5:marker"]);
      const offsetAt = async (timestamp: number) => {
        const topics = [{ name: "orders", partitions: [{ partitionIndex: 0, timestamp }] }];
        const request = { replicaId: -1, isolationLevel: 1, topics };
        return (await client.request("listOffsets", request)).topics[0]?.partitions[0];
      };
      expect(await offsetAt(-1)).toMatchObject({ offset: 6, leaderEpoch: 1 });
      expect(await offsetAt(-2)).toMatchObject({ offset: 0, leaderEpoch: 0 });
      expect(await offsetAt(0)).toMatchObject({ offset: 0, leaderEpoch: 0 });
    }));
});

it("appends batches in the order sent while they wait to join, with a slow coordinator disk", () =>
  withClient(async ({ end, init, send, world }) => {
    let producer = await init();
    world.simulation.setFaults({ disk: { minLatencyMs: 2, maxLatencyMs: 5 } });
    // Commits to the coordinator's log make each join wait for another write.
    const other = await KafkaClient.open(world.clientRuntime.network);
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: null }];
    const commit = {
      groupId: transactionalId,
      memberId: "",
      topics: [{ name: "orders", partitions }],
    };
    for (let round = 0; round < 5; round++) {
      const sent: Promise<number | undefined>[] = [];
      for (let sequence = 0; sequence < 25; sequence++) {
        sent.push(send(producer, sequence));
        if (sequence === 1) {
          void other.request("offsetCommit", commit);
        }
        await world.simulation.sleep(1);
      }
      expect(await Promise.all(sent)).toEqual(sent.map(() => 0));
      producer = await end(producer, true);
    }
  }));

describe("an older client", () => {
  it("adds its partitions first, and has one epoch and one row of sequences", () =>
    withClient(async ({ client, end, init, read, send }) => {
      const producer = await init(1);
      for (let sequence = 0; sequence < 3; sequence++) {
        expect(await addPartitions(client, producer)).toEqual([0, 0]);
        expect(await send(producer, sequence)).toBe(0);
        expect(await end(producer, sequence !== 1, 1)).toMatchObject({ errorCode: 0 });
        expect((await read(1))[1]).toBe(2 * sequence + 2);
      }
      expect(await send(producer, 3)).toBe(code("TRANSACTION_ABORTABLE"));
      expect(await addPartitions(client, producer, "nowhere")).toEqual([55, 3]);
    }));

  it("hears in its own words that another one took over", () =>
    withClient(async ({ client, end, init, send }) => {
      const former = await init(1);
      await addPartitions(client, former);
      await send(former, 0);
      await init(1);
      expect((await end(former, true, 1)).errorCode).toBe(code("INVALID_PRODUCER_EPOCH"));
      expect((await end(former, true, 3)).errorCode).toBe(code("PRODUCER_FENCED"));
      expect((await end({ producerId: -1, producerEpoch: 0 }, true)).errorCode).toBe(
        code("INVALID_PRODUCER_ID_MAPPING"),
      );
    }));
});

it("Kafka's tools find who holds readers back", () =>
  withClient(async ({ client, end, init, send }) => {
    const producer = await init();
    await send(producer, 0);
    const described = async () => {
      const request = { transactionalIds: [transactionalId, "other"] };
      return (await client.request("describeTransactions", request)).transactionStates;
    };
    const list = async (durationFilter: number) => {
      const filters = { stateFilters: ["Ongoing", "Lost"], producerIdFilters: [], durationFilter };
      return await client.request("listTransactions", filters);
    };
    const topics = [{ topic: "orders", partitions: [0] }];
    const { producerEpoch, producerId } = producer;
    expect(await described()).toMatchObject([
      { errorCode: 0, transactionState: "Ongoing", producerId, producerEpoch, topics },
      { errorCode: 105 },
    ]);
    const transactionStates = [{ transactionalId, producerId, transactionState: "Ongoing" }];
    expect(await list(-1)).toMatchObject({ transactionStates, unknownStateFilters: ["Lost"] });
    expect((await list(60_000)).transactionStates).toEqual([]);
    const writers = await client.request("describeProducers", {
      topics: [{ name: "orders", partitionIndexes: [0] }],
    });
    expect(writers.topics[0]?.partitions[0]?.activeProducers).toMatchObject([
      { producerId, producerEpoch, lastSequence: 0, currentTxnStartOffset: 0 },
    ]);
    await end(producer, true);
    expect(await described()).toMatchObject([
      { transactionState: "CompleteCommit", topics: [] },
      {},
    ]);
  }));

describe("offsets in a transaction", () => {
  const offsets = async (client: KafkaClient, requireStable: boolean) => {
    const topics = [{ name: "orders", partitionIndexes: [0] }];
    const request = { groups: [{ groupId: GROUP, topics }], requireStable };
    const { groups } = await client.request("offsetFetch", request);
    const { committedOffset, errorCode: error } = groups[0]?.topics[0]?.partitions[0] ?? {};
    return [committedOffset, error];
  };
  const commit = async (
    client: KafkaClient,
    { producerEpoch, producerId }: Producer,
    committedOffset: number,
    version?: number,
  ) => {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: "by hand" }];
    const name = { transactionalId, groupId: GROUP, producerId, producerEpoch };
    const request = { ...name, topics: [{ name: "orders", partitions }] };
    const { topics } = await client.request("txnOffsetCommit", request, version);
    return topics[0]?.partitions[0]?.errorCode;
  };

  it("count when it is committed, and are forgotten when it is rolled back", () =>
    withClient(async ({ client, end, init }) => {
      let producer = await init();
      for (const [committed, offset, before] of [
        [true, 5, -1],
        [false, 7, 5],
        [true, 9, 5],
      ] as const) {
        expect(await commit(client, producer, offset)).toBe(0);
        expect(await offsets(client, false)).toEqual([before, 0]);
        expect(await offsets(client, true)).toEqual([-1, code("UNSTABLE_OFFSET_COMMIT")]);
        producer = await end(producer, committed);
        expect(await offsets(client, true)).toEqual([committed ? offset : before, 0]);
      }
    }));

  it("need an older client to add the group first", () =>
    withClient(async ({ client, end, init }) => {
      const producer = await init(1);
      const add = { transactionalId, groupId: GROUP, ...producer };
      for (const offset of [3, 4]) {
        expect((await client.request("addOffsetsToTxn", add, 0)).errorCode).toBe(0);
        expect(await commit(client, producer, offset, 0)).toBe(0);
        await end(producer, true, 1);
        expect(await offsets(client, true)).toEqual([offset, 0]);
      }
      expect(await commit(client, producer, 5, 0)).toBe(code("INVALID_TXN_STATE"));
    }));

  it("survive a broker that is killed, as the transaction does", () =>
    withClient(async ({ client, init, world }) => {
      const producer = await init();
      expect(await commit(client, producer, 5)).toBe(0);
      world.simulation.node("broker").crash({ powerLoss: true });
      await world.start();
      const again = await KafkaClient.open(world.clientRuntime.network);
      const request = { transactionalId, ...producer, committed: true };
      expect(await offsets(again, true)).toEqual([-1, code("UNSTABLE_OFFSET_COMMIT")]);
      expect((await again.request("endTxn", request)).errorCode).toBe(0);
      await world.clientRuntime.clock.sleep(100);
      expect(await offsets(again, true)).toEqual([5, 0]);
    }));
});
