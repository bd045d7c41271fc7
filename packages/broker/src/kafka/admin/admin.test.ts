import { errorCode } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../../testing/kafka-client.js";
import { batchOf, createTopic, produce, World } from "../../testing/simulated-broker.js";
import { SimulatedCluster } from "../../testing/simulated-cluster.js";

const TOPIC = 2;
const BROKER = 4;

function withKafka(body: (kafka: KafkaClient, world: World) => Promise<void>): Promise<void> {
  return World.run(async ({ world }) => {
    await body(await KafkaClient.open(world.clientRuntime.network), world);
  });
}

const topicOf = (name: string, rest: { numPartitions?: number; value?: string } = {}) => ({
  name,
  numPartitions: rest.numPartitions ?? -1,
  replicationFactor: -1,
  assignments: [],
  configs: [{ name: "cleanup.policy", value: rest.value ?? "compact" }],
});

async function configOf(kafka: KafkaClient, name: string): Promise<(string | null)[] | undefined> {
  const keys = ["cleanup.policy", "retention.ms"];
  const { results } = await kafka.request("describeConfigs", {
    resources: [{ resourceType: TOPIC, resourceName: name, configurationKeys: keys }],
  });
  return results[0]?.configs.map(({ value }) => value);
}

describe("an operator with Kafka's tools", () => {
  it("creates, extends and deletes topics, and hears why one is refused", () =>
    withKafka(async (kafka) => {
      const topics = [topicOf("a", { numPartitions: 3 }), topicOf("b", { value: "no such" })];
      const created = await kafka.request("createTopics", { topics });
      expect(created.topics).toMatchObject([
        { name: "a", errorCode: 0, numPartitions: 3, replicationFactor: 1 },
        { name: "b", errorCode: errorCode("INVALID_CONFIG") },
      ]);
      expect(created.topics[0]?.configs).toContainEqual(
        expect.objectContaining({ name: "cleanup.policy", value: "compact", configSource: 1 }),
      );
      expect(created.topics[0]?.configs).toContainEqual(
        expect.objectContaining({ name: "flush.messages", value: "9223372036854775807" }),
      );
      const more = { name: "a", count: 5, assignments: null };
      await kafka.request("createPartitions", {
        topics: [more],
        timeoutMs: 1,
        validateOnly: false,
      });
      const { topics: found } = await kafka.request("metadata", { topics: null });
      expect(found.map(({ name, partitions }) => [name, partitions.length])).toEqual([["a", 5]]);

      const names = { topicNames: ["a", "b"], timeoutMs: 10_000 };
      const { responses } = await kafka.request("deleteTopics", names, 1);
      expect(responses).toMatchObject([
        { name: "a", errorCode: 0 },
        { name: "b", errorCode: errorCode("UNKNOWN_TOPIC_OR_PARTITION") },
      ]);
    }));

  it("places replicas where it likes, moves them, and makes others lead", () =>
    SimulatedCluster.run(async (cluster) => {
      const { network } = cluster.simulation.node("client").runtime();
      const kafka = await KafkaClient.open(network, "tcp://node-0:9092");
      const onto = (name: string, ...brokers: readonly (readonly number[])[]) => ({
        ...topicOf(name),
        assignments: brokers.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
      });
      const { topics } = await kafka.request("createTopics", {
        topics: [onto("a", [1, 0], [2, 1]), onto("b", [7])],
      });
      expect(topics).toMatchObject([
        { errorCode: 0, numPartitions: 2, replicationFactor: 2 },
        { errorCode: errorCode("INVALID_REPLICA_ASSIGNMENT") },
      ]);

      const to = (partitionIndex: number, replicas: readonly number[]) => ({
        name: "a",
        partitions: [{ partitionIndex, replicas }],
      });
      const moved = await kafka.request("alterPartitionReassignments", {
        topics: [to(0, [2, 1]), { ...to(0, [1]), name: "none" }],
      });
      expect(moved.responses).toMatchObject([
        { name: "a", partitions: [{ partitionIndex: 0, errorCode: 0 }] },
        { name: "none", partitions: [{ errorCode: errorCode("UNKNOWN_TOPIC_OR_PARTITION") }] },
      ]);
      const moving = async () =>
        (await kafka.request("listPartitionReassignments", {})).topics.flatMap(
          ({ partitions }) => partitions,
        );
      expect(await moving()).toEqual([
        { partitionIndex: 0, replicas: [2, 1, 0], addingReplicas: [2], removingReplicas: [0] },
      ]);
      while ((await moving()).length > 0) {
        await cluster.simulation.sleep(100);
      }
      const elected = await kafka.request("electLeaders", {
        topicPartitions: [{ topic: "a", partitions: [0] }],
      });
      expect([0, errorCode("ELECTION_NOT_NEEDED")]).toContain(
        elected.replicaElectionResults[0]?.partitionResult[0]?.errorCode,
      );
      const found = await kafka.request("metadata", { topics: [{ name: "a" }] });
      expect(found.topics[0]?.partitions[0]).toMatchObject({ leaderId: 2, replicaNodes: [2, 1] });
    }));

  it("changes a configuration by parts, or as a whole", () =>
    withKafka(async (kafka) => {
      await kafka.request("createTopics", { topics: [topicOf("a")] });
      const resource = { resourceType: TOPIC, resourceName: "a" };
      const set = { name: "retention.ms", configOperation: 0, value: "5" };
      await kafka.request("incrementalAlterConfigs", {
        resources: [{ ...resource, configs: [set] }],
        validateOnly: false,
      });
      expect(await configOf(kafka, "a")).toEqual(["compact", "5"]);
      const whole = { ...resource, configs: [{ name: "retention.ms", value: "7" }] };
      await kafka.request("alterConfigs", { resources: [whole], validateOnly: false });
      expect(await configOf(kafka, "a")).toEqual(["delete", "7"]);
    }));

  it("sees the broker's configuration, disk and cluster, and that there are no access rules", () =>
    withKafka(async (kafka, world) => {
      await createTopic(await world.client(), "a");
      const broker = { resourceType: BROKER, resourceName: "0" };
      const { results } = await kafka.request("describeConfigs", {
        resources: [{ ...broker, configurationKeys: null }],
      });
      const some = ["num.partitions", "connections.max", "auto.create.topics.enable"];
      const ordered = await kafka.request("describeConfigs", {
        resources: [{ ...broker, configurationKeys: some }],
      });
      expect(ordered.results[0]?.configs.map(({ name }) => name)).toEqual(some);
      const repeated = await kafka.request("describeConfigs", {
        resources: some.map((key) => ({ ...broker, configurationKeys: [key] })),
      });
      expect(repeated.results).toEqual(ordered.results);
      expect(results[0]?.configs).toContainEqual(
        expect.objectContaining({ name: "auto.create.topics.enable", value: "false" }),
      );
      const cluster = await kafka.request("describeCluster", {
        includeClusterAuthorizedOperations: true,
      });
      expect(cluster).toMatchObject({ controllerId: 0, brokers: [{ brokerId: 0, port: 9092 }] });
      expect(cluster.clusterAuthorizedOperations).toBeGreaterThan(0);
      const quorum = await kafka.request("describeQuorum", {
        topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
      });
      expect(quorum.topics[0]?.partitions[0]).toMatchObject({
        errorCode: 0,
        leaderId: 0,
        currentVoters: [{ replicaId: 0 }],
        observers: [],
      });
      const disk = await kafka.request("describeLogDirs", { topics: null });
      expect(disk.results[0]?.topics).toMatchObject([{ name: "a", partitions: [{}] }]);
      const filter = { resourceTypeFilter: 1, resourceNameFilter: null, principalFilter: null };
      const any = { hostFilter: null, operation: 1, permissionType: 1 };
      expect((await kafka.request("describeAcls", { ...filter, ...any })).errorCode).toBe(0);
    }));
});

describe("committed offsets", () => {
  it("are one for both protocols", () =>
    withKafka(async (kafka, world) => {
      const native = await world.client();
      const topicId = await createTopic(native, "a", { partitions: 2 });
      await kafka.request("findCoordinator", { coordinatorKeys: ["g"] });
      const partition = { partitionIndex: 1, committedOffset: 7, committedMetadata: "note" };
      const topics = [{ name: "a", partitions: [partition] }];
      const committed = await kafka.request("offsetCommit", { groupId: "g", memberId: "", topics });
      expect(committed.topics[0]?.partitions).toEqual([{ partitionIndex: 1, errorCode: 0 }]);
      const { body } = await native.request("offsetFetch", {
        groupId: "g",
        partitions: [{ topicId, partition: 1 }],
        withProgress: false,
      });
      expect(body.partitions[0]).toMatchObject({ offset: 7, metadata: "note" });

      const old = { groupId: "g", topics: [{ name: "a", partitionIndexes: [0, 1] }] };
      const { topics: found } = await kafka.request("offsetFetch", old, 1);
      expect(found[0]?.partitions).toMatchObject([
        { committedOffset: -1, metadata: "", errorCode: 0 },
        { committedOffset: 7, metadata: "note", errorCode: 0 },
      ]);
      const all = {
        groups: [
          { groupId: "g", topics: null },
          { groupId: "none", topics: null },
        ],
      };
      const { groups } = await kafka.request("offsetFetch", all);
      expect(groups.map((group) => group.topics.length)).toEqual([1, 0]);
    }));

  it("are deleted for topics that no member reads", () =>
    withKafka(async (kafka, world) => {
      const native = await world.client();
      const topicIds = [await createTopic(native, "a"), await createTopic(native, "b")];
      await kafka.request("findCoordinator", { coordinatorKeys: ["g"] });
      const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: null }];
      const topics = ["a", "b"].map((name) => ({ name, partitions }));
      await kafka.request("offsetCommit", { groupId: "g", memberId: "", topics });
      await kafka.request("consumerGroupHeartbeat", {
        groupId: "g",
        memberId: "m",
        memberEpoch: 0,
        subscribedTopicNames: ["a"],
        topicPartitions: [],
      });
      const deleted = await kafka.request("offsetDelete", {
        groupId: "g",
        topics: topics.map(({ name }) => ({ name, partitions: [{ partitionIndex: 0 }] })),
      });
      const codes = deleted.topics.map(({ name, partitions: [one] }) => [name, one?.errorCode]);
      expect(Object.fromEntries(codes)).toEqual({ a: 86, b: 0 });
      const { body } = await native.request("offsetFetch", {
        groupId: "g",
        partitions: null,
        withProgress: false,
      });
      expect(body.partitions.map(({ topicId }) => topicId)).toEqual([topicIds[0]]);
      const none = await kafka.request("offsetDelete", { groupId: "none", topics: [] });
      expect(none.errorCode).toBe(errorCode("GROUP_ID_NOT_FOUND"));
    }));

  it("are definite, though a client commits the start or the end", () =>
    withKafka(async (kafka, world) => {
      const native = await world.client();
      const topicId = await createTopic(native, "a");
      await produce(native, topicId, batchOf(world.clientRuntime, ["x", "y"]));
      await kafka.request("findCoordinator", { coordinatorKeys: ["g"] });
      const commit = async (committedOffset: number): Promise<number | undefined> => {
        const partition = { partitionIndex: 0, committedOffset, committedMetadata: null };
        const topics = [{ name: "a", partitions: [partition] }];
        await kafka.request("offsetCommit", { groupId: "g", memberId: "", topics });
        const asked = { groupId: "g", topics: [{ name: "a", partitionIndexes: [0] }] };
        const answer = await kafka.request("offsetFetch", asked, 7);
        return answer.topics?.[0]?.partitions[0]?.committedOffset;
      };
      expect([await commit(-1), await commit(-2)]).toEqual([2, 0]);
    }));
});

it("every broker shows how far the voters are, as the controller knows it", () =>
  SimulatedCluster.run(async ({ simulation }) => {
    await simulation.sleep(5_000);
    const { network } = simulation.node("client").runtime();
    const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
    for (const nodeId of [0, 1, 2]) {
      const kafka = await KafkaClient.open(network, `tcp://node-${nodeId}:9092`);
      const answer = await kafka.request("describeQuorum", { topics });
      const voters = answer.topics[0]?.partitions[0]?.currentVoters ?? [];
      expect(voters.length).toBeGreaterThan(0);
      expect(voters.filter(({ lastFetchTimestamp }) => lastFetchTimestamp < 0)).toEqual([]);
    }
  }));
