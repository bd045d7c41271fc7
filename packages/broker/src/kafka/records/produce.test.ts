import { apis, type RequestInput } from "@millrace/kafka-protocol";
import { errorCode } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../../testing/kafka-client.js";
import { batchOf, createTopic, World } from "../../testing/simulated-broker.js";
import { SimulatedCluster } from "../../testing/simulated-cluster.js";

const { max, min } = apis.produce.versions;
const versions = Array.from({ length: max - min + 1 }, (_, index) => min + index);

const requestFor = (
  topic: { readonly name: string; readonly topicId: string },
  records: Uint8Array,
): RequestInput<"produce"> => ({
  acks: -1,
  timeoutMs: 10_000,
  topicData: [{ ...topic, partitionData: [{ index: 0, records: [records] }] }],
});

describe("produce", () => {
  it("takes records in every version, and says from version 8 on why it refuses some", () =>
    World.run(async ({ world, running }) => {
      await createTopic(await world.client(), "orders");
      const topicId = running.controller.image.topicsByName.get("orders")?.topicId ?? "";
      const kafka = await KafkaClient.open(world.clientRuntime.network);
      for (const [index, version] of versions.entries()) {
        const send = async (records: Uint8Array) => {
          const request = requestFor({ name: "orders", topicId }, records);
          const { responses } = await kafka.request("produce", request, version);
          return responses[0]?.partitionResponses[0];
        };
        const good = batchOf(world.clientRuntime, ["a"]);
        expect(await send(good)).toMatchObject({ errorCode: 0, baseOffset: index });
        expect(await send(good.subarray(0, 40))).toMatchObject({
          errorCode: errorCode("CORRUPT_MESSAGE"),
          baseOffset: -1,
          errorMessage: version < 8 ? null : expect.stringMatching(/./),
        });
      }
    }));

  it("does not take records for a topic that was deleted, though another has its name", () =>
    World.run(async ({ world, running }) => {
      const client = await world.client();
      await createTopic(client, "orders");
      const topicId = running.controller.image.topicsByName.get("orders")?.topicId ?? "";
      await client.request("deleteTopics", { topics: [], topicIds: [topicId], timeoutMs: 1_000 });
      await createTopic(client, "orders");
      const kafka = await KafkaClient.open(world.clientRuntime.network);
      const request = requestFor({ name: "", topicId }, batchOf(world.clientRuntime, ["a"]));
      const { responses } = await kafka.request("produce", request);
      expect(responses).toMatchObject([
        { topicId, partitionResponses: [{ errorCode: errorCode("UNKNOWN_TOPIC_ID") }] },
      ]);
    }));

  it("is closed to a version that is not served; the log says so once, and counts the others", () =>
    World.run(async ({ world }) => {
      const { clock, network } = world.clientRuntime;
      for (let count = 0; count < 3; count++) {
        const kafka = await KafkaClient.open(network);
        kafka.connection.send([Uint8Array.of(0, 0, 0, max + 1, 0, 0, 0, 1, 255, 255)]);
        await clock.sleep(100);
        expect(kafka.closed).toBeDefined();
      }
      const lines = () => world.logLines.filter((line) => line.startsWith("connection refused"));
      const reason = `the client sent produce in version ${max + 1}; this broker serves ${min} to ${max}`;
      expect(lines()).toEqual([expect.stringContaining(reason)]);
      await clock.sleep(60_000);
      expect(lines()[1]).toContain('"count":2');
    }));

  it("names who leads instead, but to clients that could not read it", () =>
    SimulatedCluster.run(async ({ controller, simulation }) => {
      const topics = [{ name: "orders", partitions: 1, replicationFactor: 3, config: {} }];
      await controller.submit("createTopics", { topics, validateOnly: false });
      const topicId = controller.image.topicsByName.get("orders")?.topicId ?? "";
      const leaderId = controller.image.topicsById.get(topicId)?.partitions[0]?.leader ?? -1;
      const runtime = simulation.node("client").runtime();
      const request = requestFor({ name: "", topicId }, batchOf(runtime, ["a"]));
      const ask = async (clientSoftwareName: string | undefined, clientSoftwareVersion: string) => {
        const url = `tcp://node-${(leaderId + 1) % 3}:9092`;
        const kafka = await KafkaClient.open(runtime.network, url);
        if (clientSoftwareName !== undefined) {
          await kafka.request("apiVersions", { clientSoftwareName, clientSoftwareVersion });
        }
        const { nodeEndpoints, responses } = await kafka.request("produce", request);
        const [partition] = responses[0]?.partitionResponses ?? [];
        expect(partition?.errorCode).toBe(errorCode("NOT_LEADER_OR_FOLLOWER"));
        return [partition?.currentLeader.leaderId, nodeEndpoints.map(({ host }) => host)];
      };
      expect(await ask("apache-kafka-java", "4.4.0")).toEqual([leaderId, [`node-${leaderId}`]]);
      expect(await ask("platformatic-kafka", "1.35.0")).toEqual([-1, []]);
      expect(await ask(undefined, "")).toEqual([-1, []]);
    }));
});
