import { apis, NO_UUID, type RequestInput } from "@millrace/kafka-protocol";
import { emptiedBatch, errorCode, patchBatchPosition, readBatchHeader } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../testing/kafka-client.js";
import { batchOf, createTopic, type RunningBroker, World } from "../testing/simulated-broker.js";

/** The last version of produce and of fetch that names topics. */
const NAMED = 12;

interface Scene {
  readonly world: World;
  readonly running: RunningBroker;
  readonly kafka: KafkaClient;
}

function withKafka(
  body: (scene: Scene) => Promise<void>,
  config: Record<string, string> = { "auto.create.topics.enable": "true" },
): Promise<void> {
  return World.run(async ({ world, running }) => {
    await body({ world, running, kafka: await KafkaClient.open(world.clientRuntime.network) });
  }, config);
}

const produceRequest = (
  { clientRuntime }: World,
  values: readonly string[],
  rest: Partial<RequestInput<"produce">> = {},
): RequestInput<"produce"> => ({
  acks: -1,
  timeoutMs: 10_000,
  topicData: [
    { name: "orders", partitionData: [{ index: 0, records: [batchOf(clientRuntime, values)] }] },
  ],
  ...rest,
});

const fetchRequest = (fetchOffset: number, maxWaitMs = 0): RequestInput<"fetch"> => ({
  maxWaitMs,
  minBytes: 1,
  topics: [
    { topic: "orders", partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000_000 }] },
  ],
});

const metadataRequest = (name: string): RequestInput<"metadata"> => ({ topics: [{ name }] });

describe("a client that speaks Kafka's protocol", () => {
  it("hears what is served, in the least version when it asks in one that is not known", () =>
    withKafka(async ({ kafka }) => {
      const software = { clientSoftwareName: "test", clientSoftwareVersion: "1.0" };
      const { apiKeys } = await kafka.request("apiVersions", software, 3);
      expect(apiKeys).toContainEqual({ apiKey: 1, ...{ minVersion: 4, maxVersion: 13 } });
      expect(apiKeys).toContainEqual({ apiKey: 0, ...{ minVersion: 0, maxVersion: 13 } });

      const tooNew = new Uint8Array([0, 18, 0, 99, 0, 0, 0, 5, 1, 2, 3]);
      const answer = kafka.request("apiVersions", {}, 0);
      kafka.connection.send([tooNew]);
      expect((await answer).errorCode).toBe(0);
      await expect(kafka.request("apiVersions", {}, 0)).resolves.toMatchObject({
        errorCode: errorCode("UNSUPPORTED_VERSION"),
        apiKeys: [{ apiKey: 18, minVersion: 0, maxVersion: apis.apiVersions.versions.max }],
      });
    }));

  it("may begin a connection with a large produce request, as kafkajs does", () =>
    withKafka(async ({ kafka, world }) => {
      await kafka.request("metadata", metadataRequest("orders"));
      const second = await KafkaClient.open(world.clientRuntime.network);
      const request = produceRequest(world, ["x".repeat(500_000)]);
      const { responses } = await second.request("produce", request, NAMED);
      expect(responses[0]?.partitionResponses).toMatchObject([{ errorCode: 0, baseOffset: 0 }]);
    }));

  it("creates a topic by asking for it, and finds its way by the address it used", () =>
    withKafka(async ({ kafka }) => {
      const { brokers, controllerId, topics } = await kafka.request(
        "metadata",
        metadataRequest("orders"),
      );
      expect(brokers).toEqual([{ nodeId: 0, host: "broker", port: 9092, rack: null }]);
      expect(controllerId).toBe(0);
      expect(topics[0]).toMatchObject({ errorCode: 0, name: "orders" });
      expect(topics[0]?.partitions[0]).toMatchObject({ leaderId: 0, errorCode: 0 });
      const illegal = await kafka.request("metadata", metadataRequest("a/b"));
      expect(illegal.topics[0]?.errorCode).toBe(errorCode("INVALID_TOPIC_EXCEPTION"));
    }));

  it("creates none where the broker does not allow it; the log says once what to do", () =>
    withKafka(async ({ kafka, world }) => {
      for (const name of ["orders", "bills"]) {
        const { topics } = await kafka.request("metadata", metadataRequest(name));
        expect(topics[0]?.errorCode).toBe(errorCode("UNKNOWN_TOPIC_OR_PARTITION"));
      }
      const lines = world.logLines.filter((line) => line.includes("auto.create.topics.enable"));
      expect(lines).toEqual([expect.stringContaining('"topic":"orders"')]);
    }, {}));

  it("reads what it wrote, and what a Millrace client wrote", () =>
    withKafka(async ({ world, kafka }) => {
      await createTopic(await world.client(), "orders");
      const { responses } = await kafka.request(
        "produce",
        produceRequest(world, ["a", "b"]),
        NAMED,
      );
      expect(responses[0]?.partitionResponses[0]).toMatchObject({ errorCode: 0, baseOffset: 0 });
      const fetched = await kafka.request("fetch", fetchRequest(0), NAMED);
      const [partition] = fetched.responses[0]?.partitions ?? [];
      expect(partition).toMatchObject({ errorCode: 0, highWatermark: 2, lastStableOffset: 2 });
      expect(partition?.records?.[0]?.length).toBe(batchOf(world.clientRuntime, ["a", "b"]).length);
    }));

  it("hears where the records of a leader end, as it asks after a change of leaders", () =>
    withKafka(async ({ world, kafka }) => {
      await createTopic(await world.client(), "orders");
      await kafka.request("produce", produceRequest(world, ["a", "b"]), NAMED);
      const [now, later] = [{ leaderEpoch: 0 }, { leaderEpoch: 7 }];
      const partitions = [now, later, { ...now, currentLeaderEpoch: 7 }].map((asked) => ({
        partition: 0,
        ...asked,
      }));
      const { topics } = await kafka.request("offsetForLeaderEpoch", {
        topics: [
          { topic: "orders", partitions },
          { topic: "nowhere", partitions: [{ partition: 0, ...now }] },
        ],
      });
      expect(topics.map((topic) => topic.partitions)).toMatchObject([
        [
          { errorCode: 0, leaderEpoch: 0, endOffset: 2 },
          { errorCode: 0, leaderEpoch: -1, endOffset: -1 },
          { errorCode: errorCode("UNKNOWN_LEADER_EPOCH") },
        ],
        [{ errorCode: errorCode("UNKNOWN_TOPIC_OR_PARTITION") }],
      ]);
    }));

  it("waits for the log of a topic that has just been created", () =>
    withKafka(async ({ world, running, kafka }) => {
      const topic = { name: "orders", partitions: 1, replicationFactor: 1, config: {} };
      const sent = new Promise((resolve) => {
        running.controller.subscribe(() => {
          resolve(kafka.request("produce", produceRequest(world, ["a"]), NAMED));
        });
      });
      await running.controller.submit("createTopics", { topics: [topic], validateOnly: false });
      expect(await sent).toMatchObject({ responses: [{ partitionResponses: [{ errorCode: 0 }] }] });
    }));

  it("gets its answers in order, though many produce requests become durable together", () =>
    withKafka(async ({ world, kafka }) => {
      await kafka.request("metadata", metadataRequest("orders"));
      const startMs = world.simulation.nowMs;
      const answers = Array.from({ length: 20 }, () =>
        kafka.request("produce", produceRequest(world, ["a"]), NAMED),
      );
      const offsets = (await Promise.all(answers)).map(
        ({ responses }) => responses[0]?.partitionResponses[0]?.baseOffset,
      );
      const together = world.simulation.nowMs - startMs;
      expect(offsets).toEqual(Array.from({ length: 20 }, (_, index) => index));
      const alone = world.simulation.nowMs;
      await kafka.request("produce", produceRequest(world, ["a"]), NAMED);
      expect(together).toBeLessThan(10 * (world.simulation.nowMs - alone));
    }));

  it("gets no answer with acks=0, and loses its connection when that failed", () =>
    withKafka(async ({ world, kafka }) => {
      await kafka.request("metadata", metadataRequest("orders"));
      kafka.tell("produce", produceRequest(world, ["a"], { acks: 0 }), NAMED);
      const { responses } = await kafka.request("produce", produceRequest(world, ["b"]), NAMED);
      expect(responses[0]?.partitionResponses[0]?.baseOffset).toBe(1);
      const topicData = [{ name: "none", partitionData: [{ index: 0, records: [] }] }];
      kafka.tell("produce", { acks: 0, timeoutMs: 0, topicData }, NAMED);
      await world.simulation.sleep(100);
      expect(kafka.closed).toBeDefined();
    }));

  it("names topics by their ids in newer versions", () =>
    withKafka(async ({ world, kafka }) => {
      const { topics } = await kafka.request("metadata", metadataRequest("orders"));
      await kafka.request("produce", produceRequest(world, ["a"]), NAMED);
      const byId = async (topicId: string): Promise<number | undefined> => {
        const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }];
        const request = { maxWaitMs: 0, minBytes: 1, topics: [{ topicId, partitions }] };
        const [topic] = (await kafka.request("fetch", request)).responses;
        expect(topic?.topicId).toBe(topicId);
        return topic?.partitions[0]?.errorCode;
      };
      expect(await byId(topics[0]?.topicId ?? "")).toBe(0);
      expect(await byId(NO_UUID)).toBe(errorCode("UNKNOWN_TOPIC_ID"));
    }));

  it("gets nothing beside an error that older clients cannot read", () =>
    withKafka(async ({ kafka }) => {
      await kafka.request("metadata", metadataRequest("orders"));
      const partition = {
        partition: 0,
        fetchOffset: 0,
        partitionMaxBytes: 1,
        currentLeaderEpoch: 9,
      };
      const topics = [{ topic: "orders", partitions: [partition] }];
      const request = { maxWaitMs: 0, minBytes: 1, topics };
      const [topic] = (await kafka.request("fetch", request, NAMED)).responses;
      expect(topic?.partitions[0]).toMatchObject({
        errorCode: errorCode("UNKNOWN_LEADER_EPOCH"),
        currentLeader: { leaderId: -1, leaderEpoch: -1 },
      });
    }));

  it("waits for records, but not while its next request waits", () =>
    withKafka(async ({ world, kafka }) => {
      await kafka.request("metadata", metadataRequest("orders"));
      const other = await KafkaClient.open(world.clientRuntime.network);
      const startMs = world.simulation.nowMs;
      const waiting = kafka.request("fetch", fetchRequest(0, 60_000), NAMED);
      await world.simulation.sleep(1_000);
      await other.request("produce", produceRequest(world, ["a"]), NAMED);
      expect((await waiting).responses[0]?.partitions[0]?.records?.length).toBe(1);

      const parked = kafka.request("fetch", fetchRequest(1, 60_000), NAMED);
      await kafka.request("metadata", metadataRequest("orders"));
      expect((await parked).responses[0]?.partitions[0]).toMatchObject({ errorCode: 0 });
      expect(world.simulation.nowMs - startMs).toBeLessThan(5_000);
    }));

  it("gets no feature level 0 in a version whose Java clients throw on it", () =>
    withKafka(async ({ kafka }) => {
      const software = { clientSoftwareName: "apache-kafka-java", clientSoftwareVersion: "3.4.1" };
      const lowest = async (version: number) => {
        const { supportedFeatures } = await kafka.request("apiVersions", software, version);
        return supportedFeatures.map(({ minVersion }) => minVersion);
      };
      expect(await lowest(3)).not.toContain(0);
      expect(await lowest(4)).toContain(0);
    }));

  it("is spared batches without records, but for the last when nothing follows", () =>
    withKafka(async ({ world, running, kafka }) => {
      await kafka.request("metadata", metadataRequest("orders"));
      const { clientRuntime } = world;
      const log = running.logs.getLog("orders", 0);
      const appendEmpty = async (baseOffset: number): Promise<void> => {
        const batch = emptiedBatch(batchOf(clientRuntime, ["a", "b"]), clientRuntime.compute);
        patchBatchPosition(batch, 0, { baseOffset, leaderEpoch: 0 });
        expect(log?.appendAsFollower(batch, { leaderEpoch: 0 })).toMatchObject({ ok: true });
        await world.simulation.sleep(100);
      };
      const read = async (offset: number, maxWaitMs = 0) => {
        const { responses } = await kafka.request("fetch", fetchRequest(offset, maxWaitMs), NAMED);
        const [chunk] = responses[0]?.partitions[0]?.records ?? [];
        return chunk && readBatchHeader(chunk, 0);
      };
      await appendEmpty(0);
      await appendEmpty(2);
      const old = await kafka.request("fetch", fetchRequest(0), 10);
      expect(old.responses[0]?.partitions[0]?.records?.[0]).toHaveLength(0);
      const startMs = world.simulation.nowMs;
      expect(await read(0, 500)).toMatchObject({ baseOffset: 2, recordCount: 0 });
      expect(world.simulation.nowMs - startMs).toBeGreaterThanOrEqual(500);

      const waiting = read(0, 500);
      const other = await KafkaClient.open(clientRuntime.network);
      await other.request("produce", produceRequest(world, ["c"]), NAMED);
      expect(await waiting).toMatchObject({ baseOffset: 4, recordCount: 1 });
      await appendEmpty(5);
      expect(await read(0)).toMatchObject({ baseOffset: 4, recordCount: 1 });
    }));

  it("finds offsets by their ends and by time", () =>
    withKafka(async ({ world, kafka }) => {
      await kafka.request("metadata", metadataRequest("orders"));
      await kafka.request("produce", produceRequest(world, ["a", "b"]), NAMED);
      const ask = async (timestamp: number) => {
        const topics = [{ name: "orders", partitions: [{ partitionIndex: 0, timestamp }] }];
        const answer = await kafka.request("listOffsets", { replicaId: -1, topics });
        return answer.topics[0]?.partitions[0]?.offset;
      };
      expect([await ask(-1), await ask(-2), await ask(0), await ask(2 ** 60)]).toEqual([
        2, 0, 0, -1,
      ]);
    }));

  it.each([
    ["is no request", [1, 2, 3]],
    ["asks for an API that is not there", [0, 99, 0, 0, 0, 0, 0, 1, 255, 255]],
    ["claims more than it has", [0, 3, 0, 4, 0, 0, 0, 1, 255, 255, 127, 0, 0, 0, 1]],
  ])("is cut off when it sends what %s; others go on", (_, bytes) =>
    withKafka(async ({ world, kafka }) => {
      const other = await KafkaClient.open(world.clientRuntime.network);
      kafka.connection.send([Uint8Array.from(bytes)]);
      await world.simulation.sleep(100);
      expect(kafka.closed).toBeDefined();
      expect((await other.request("apiVersions", {}, 0)).errorCode).toBe(0);
    }),
  );
});
