// Members that speak Kafka's protocol: their sessions, subscriptions and names.

import type { RequestInput } from "@millrace/kafka-protocol";
import { errorCode } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../../testing/kafka-client.js";
import { createTopic, World } from "../../testing/simulated-broker.js";
import { createUsers, logInByKafka } from "../../testing/users.js";
import { compileRegex } from "../translation/regular-expressions.js";

// Virtual time does not wait for a module to load.
await compileRegex("");

const groupId = "billing";
const memberId = "member-1";

async function connect(world: World, user?: string): Promise<KafkaClient> {
  const client = await KafkaClient.open(world.clientRuntime.network);
  if (user !== undefined) {
    await logInByKafka(world, client, user);
  }
  await client.request("findCoordinator", { coordinatorKeys: [groupId] });
  await world.simulation.sleep(500);
  return client;
}

type Beat = Partial<RequestInput<"consumerGroupHeartbeat">>;

/** Sends `first`, and heartbeats until the member has its partitions. */
async function settle(world: World, client: KafkaClient, first: Beat) {
  const beat = (rest: Beat) =>
    client.request("consumerGroupHeartbeat", { groupId, memberId, memberEpoch: 0, ...rest });
  let answer = await beat(first);
  for (let count = 0; count < 4 && answer.errorCode === 0; count++) {
    await world.simulation.sleep(200);
    const { assignment, memberEpoch } = answer;
    answer = await beat({ memberEpoch, topicPartitions: assignment?.topicPartitions ?? [] });
  }
  return answer;
}

async function described(client: KafkaClient) {
  const { groups } = await client.request("consumerGroupDescribe", {
    groupIds: [groupId],
    includeAuthorizedOperations: false,
  });
  return groups[0]?.members.map((member) => ({
    ...member,
    assigned: member.assignment.topicPartitions.map(({ topicName }) => topicName).sort(),
  }));
}

const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }];
const commitOf = (epoch: number) => ({
  groupId,
  memberId,
  generationIdOrMemberEpoch: epoch,
  topics: [{ name: "orders", partitions }],
});

describe("a member of a KIP-848 group", () => {
  it("keeps its session when it commits on a second connection and loses that", () =>
    World.run(async ({ client, world }) => {
      await createTopic(client, "orders");
      const kafka = await connect(world);
      const { memberEpoch } = await settle(world, kafka, { subscribedTopicNames: ["orders"] });
      const second = await connect(world);
      const { topics } = await second.request("offsetCommit", commitOf(memberEpoch));
      expect(topics[0]?.partitions[0]?.errorCode).toBe(0);
      second.connection.terminate();
      await world.simulation.sleep(10_000);
      expect(await settle(world, kafka, { memberEpoch })).toMatchObject({
        errorCode: 0,
        memberEpoch,
      });
    }));

  it("has its commits stored in the order in which it sent them", () =>
    World.run(async ({ client, world }) => {
      const topicId = await createTopic(client, "orders");
      const kafka = await connect(world);
      const { memberEpoch } = await settle(world, kafka, { subscribedTopicNames: ["orders"] });
      // Only the first waits for the partition's leader.
      const commits = [1, 0].map((committedOffset) => ({
        ...commitOf(memberEpoch),
        topics: [{ name: "orders", partitions: [{ ...partitions[0], committedOffset }] }],
      }));
      await Promise.all(commits.map((commit) => kafka.request("offsetCommit", commit)));
      const query = { groupId, partitions: [{ topicId, partition: 0 }], withProgress: true };
      expect((await client.request("offsetFetch", query)).body.partitions).toMatchObject([
        { offset: 0 },
      ]);
    }));

  it("counts as connected while it sends other requests", () =>
    World.run(async ({ client, world }) => {
      await createTopic(client, "orders");
      const kafka = await connect(world);
      await settle(world, kafka, { subscribedTopicNames: ["orders"] });
      await kafka.request("metadata", { topics: [] });
      const { body } = await client.request("consumerGroupDescribe", { groupIds: [groupId] });
      expect(body.groups[0]?.members).toMatchObject([{ isConnected: true }]);
    }));
});

it("a static member's restart starts a rebalance only if it subscribes to other topics", () =>
  World.run(
    async ({ world }) => {
      const kafka = await connect(world);
      const generationAfter = async (topic: string, userData: number) => {
        const metadata = Uint8Array.of(0, 0, 0, 0, 0, 1, 0, 1, topic.charCodeAt(0), userData);
        const name = { groupId, groupInstanceId: "a" };
        const { generationId, memberId: given } = await kafka.request("joinGroup", {
          ...name,
          memberId: "",
          sessionTimeoutMs: 10_000,
          protocolType: "consumer",
          protocols: [{ name: "range", metadata }],
        });
        await kafka.request("syncGroup", {
          ...name,
          memberId: given,
          generationId,
          assignments: [],
        });
        return generationId;
      };
      expect(await generationAfter("x", 1)).toBe(1);
      expect(await generationAfter("x", 2)).toBe(1);
      expect(await generationAfter("y", 2)).toBe(2);
    },
    { "group.initial.rebalance.delay.ms": "0" },
  ));

describe("a subscription by regular expression", () => {
  it("covers whole names, also of topics that are created after a restart of the broker", () =>
    World.run(async ({ client, running, world }) => {
      for (const name of ["orders-eu", "old-orders-eu", "audit"]) {
        await createTopic(client, name);
      }
      const subscription = {
        subscribedTopicRegex: "orders-.*|__.*",
        subscribedTopicNames: ["audit"],
      };
      const { memberEpoch } = await settle(world, await connect(world), subscription);
      await running.stop();
      await world.start();
      await createTopic(await world.client(), "orders-us");
      const kafka = await connect(world);
      const later = await settle(world, kafka, { memberEpoch });
      expect(await described(kafka)).toMatchObject([
        { ...subscription, assigned: ["audit", "orders-eu", "orders-us"] },
      ]);
      await settle(world, kafka, { memberEpoch: later.memberEpoch, subscribedTopicRegex: "" });
      expect(await described(kafka)).toMatchObject([{ assigned: ["audit"] }]);
    }));

  it("leaves out topics that the user may not read", () =>
    World.run(async ({ client, running, world }) => {
      await createTopic(client, "orders");
      await createTopic(client, "salaries");
      await createUsers(world, running, { names: ["admin"], areFirst: true });
      await createUsers(world, running, { names: ["bob"] });
      const rule = {
        principal: "bob",
        effect: "allow",
        operation: "read",
        patternType: "literal",
      } as const;
      const create = [
        { ...rule, resourceType: "topic", name: "orders" },
        { ...rule, resourceType: "group", name: groupId },
      ] as const;
      await running.controller.submit("alterAcls", { create, delete: [], isEnforced: null });
      await settle(world, await connect(world, "bob"), { subscribedTopicRegex: ".*" });
      expect(await described(await connect(world, "admin"))).toMatchObject([
        { assigned: ["orders"] },
      ]);
    }));

  it("is refused if it is not RE2 or too large, and does not backtrack", () =>
    World.run(async ({ client, world }) => {
      await createTopic(client, "a".repeat(200));
      const kafka = await connect(world);
      const codeFor = async (subscribedTopicRegex: string) =>
        (await settle(world, kafka, { subscribedTopicRegex })).errorCode;
      for (const source of ["(", "(a)\\1", "a{1000}".repeat(30), "a".repeat(10_001)]) {
        expect(await codeFor(source)).toBe(128);
      }
      expect(await codeFor("(a+)+b")).toBe(0);
    }));
});

describe("long texts from a Kafka client", () => {
  const join = {
    groupId,
    memberId: "",
    sessionTimeoutMs: 10_000,
    protocolType: "consumer",
    protocols: [{ name: "range", metadata: new Uint8Array() }],
  };
  const long = "x".repeat(250);

  it("are refused if they are identifiers, leave nothing behind, and are logged", () =>
    World.run(async ({ client, world }) => {
      const kafka = await connect(world);
      const codeOf = async (fields: object) =>
        (await kafka.request("joinGroup", { ...join, ...fields })).errorCode;
      expect(await codeOf({ groupId: long })).toBe(errorCode("INVALID_GROUP_ID"));
      expect(await codeOf({ memberId: long })).toBe(errorCode("INVALID_REQUEST"));
      expect(await codeOf({ groupInstanceId: long })).toBe(errorCode("INVALID_REQUEST"));
      const beat = await settle(world, kafka, { groupId: long, subscribedTopicNames: [] });
      expect(beat.errorCode).toBe(errorCode("INVALID_GROUP_ID"));
      expect((await client.request("listGroups", {})).body.groups).toEqual([]);
      expect(world.logLines).toContainEqual(expect.stringMatching(/"clientId":"test".*joinGroup/));
      const acl = {
        resourceType: 3,
        principal: "User:a",
        host: "*",
        operation: 3,
        permissionType: 3,
      };
      const creations = [{ ...acl, resourceName: long }];
      const { results } = await kafka.request("createAcls", { creations });
      expect(results[0]?.errorCode).toBe(errorCode("INVALID_REQUEST"));
      expect((await client.request("describeAcls", {})).error).toBe("NONE");
    }));

  it("are cut if they only describe something", () =>
    World.run(
      async ({ client, world }) => {
        const kafka = await connect(world);
        kafka.clientId = `c${"😀".repeat(300)}`;
        const protocols = [{ name: `p${"😀".repeat(300)}`, metadata: new Uint8Array() }];
        expect((await kafka.request("joinGroup", { ...join, protocols }, 3)).errorCode).toBe(0);
        const { body } = await client.request("consumerGroupDescribe", { groupIds: [groupId] });
        expect(body.groups[0]?.members[0]?.clientId).toHaveLength(249);
        const init = { transactionalId: "t", transactionTimeoutMs: 1_000 };
        expect((await kafka.request("initProducerId", init)).errorCode).toBe(0);
      },
      { "group.initial.rebalance.delay.ms": "0" },
    ));
});
