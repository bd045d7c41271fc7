import {
  decodeConsumerAssignment,
  encodeConsumerAssignment,
  type ResponseOf,
} from "@millrace/kafka-protocol";
import { errorCode } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../../testing/kafka-client.js";
import { createTopic, type RunningBroker, World } from "../../testing/simulated-broker.js";
import { createUsers, logInByKafka } from "../../testing/users.js";

const config = { "group.initial.rebalance.delay.ms": "0" };
const GROUP = "billing";

function withWorld(body: (world: World, running: RunningBroker) => Promise<void>): Promise<void> {
  return World.run(async ({ world, client, running }) => {
    await createTopic(client, "orders", { partitions: 2 });
    await body(world, running);
  }, config);
}

/** As `millrace groups describe` shows them: for each member, whether its connection is open. */
async function connections(world: World): Promise<readonly boolean[] | undefined> {
  const { body } = await (await world.client()).request("consumerGroupDescribe", {
    groupIds: [GROUP],
  });
  return body.groups[0]?.members.map(({ isConnected }) => isConnected);
}

/** A consumer that does by hand what Kafka's do. */
class Member {
  client: KafkaClient;
  memberId = "";
  generationId = -1;

  private constructor(client: KafkaClient) {
    this.client = client;
  }

  /** Its connection closes, and it goes on with another one. */
  async reconnect(world: World): Promise<void> {
    this.client.connection.terminate();
    this.client = await KafkaClient.open(world.clientRuntime.network);
  }

  static async open(world: World): Promise<Member> {
    const client = await KafkaClient.open(world.clientRuntime.network);
    const { coordinators } = await client.request("findCoordinator", { coordinatorKeys: [GROUP] });
    expect(coordinators[0]).toMatchObject({ errorCode: 0, host: "broker", port: 9092 });
    return new Member(client);
  }

  async join(): Promise<ResponseOf<"joinGroup">> {
    const answer = await this.client.request("joinGroup", {
      groupId: GROUP,
      sessionTimeoutMs: 10_000,
      // As kafkajs writes it when its user says nothing.
      rebalanceTimeoutMs: 0,
      memberId: this.memberId,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata: Uint8Array.of(1, 2) }],
    });
    this.memberId = answer.memberId;
    this.generationId = answer.generationId;
    return answer.errorCode === errorCode("MEMBER_ID_REQUIRED") ? this.join() : answer;
  }

  async sync(assigned: Readonly<Record<string, readonly number[]>> = {}): Promise<Uint8Array> {
    const { assignment } = await this.client.request("syncGroup", {
      ...this.#name,
      assignments: Object.entries(assigned).map(([memberId, partitions]) => ({
        memberId,
        assignment: encodeConsumerAssignment([{ topic: "orders", partitions }]),
      })),
    });
    return assignment;
  }

  async beat(): Promise<number> {
    return (await this.client.request("heartbeat", this.#name)).errorCode;
  }

  async commit(committedOffset: number): Promise<number | undefined> {
    const { topics } = await this.client.request("offsetCommit", {
      groupId: GROUP,
      memberId: this.memberId,
      generationIdOrMemberEpoch: this.generationId,
      topics: [
        {
          name: "orders",
          partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: null }],
        },
      ],
    });
    return topics[0]?.partitions[0]?.errorCode;
  }

  get #name() {
    return { groupId: GROUP, generationId: this.generationId, memberId: this.memberId };
  }
}

describe("a classic group of Kafka's consumers", () => {
  it("take a member that comes before the coordinator has its log", () =>
    withWorld(async (world) => {
      const { disk } = world.simulation.node("broker");
      const isMakingLogs = new Promise<void>((resolve) => {
        const stopListening = disk.onOperation(({ path }) => {
          if (path.includes("/__consumer_offsets-")) {
            stopListening();
            disk.stallNext(1_000);
            resolve();
          }
        });
      });
      const client = await KafkaClient.open(world.clientRuntime.network);
      const located = client.request("findCoordinator", { coordinatorKeys: [GROUP] });
      await isMakingLogs;
      const early = await KafkaClient.open(world.clientRuntime.network);
      const { errorCode: code } = await early.request("joinGroup", {
        groupId: GROUP,
        sessionTimeoutMs: 10_000,
        rebalanceTimeoutMs: 10_000,
        memberId: "",
        protocolType: "consumer",
        protocols: [{ name: "range", metadata: Uint8Array.of(1) }],
      });
      expect(code).toBe(errorCode("MEMBER_ID_REQUIRED"));
      await located;
    }));

  it("names no topic to who may not know of it", () =>
    withWorld(async (world, running) => {
      const one = await Member.open(world);
      await one.join();
      await one.sync({ [one.memberId]: [0, 1] });
      const seen = async (client: KafkaClient) => {
        const { groups } = await client.request("describeGroups", { groups: [GROUP] });
        return groups[0]?.members.map(({ memberAssignment }) =>
          decodeConsumerAssignment(memberAssignment).map(({ topic }) => topic),
        );
      };
      expect(await seen(one.client)).toEqual([["orders"]]);
      await createUsers(world, running, { names: ["admin"], areFirst: true });
      await createUsers(world, running, { names: ["support"] });
      const right = { effect: "allow", operation: "describe", patternType: "literal" } as const;
      const rule = { ...right, principal: "support", resourceType: "group", name: GROUP } as const;
      const change = { create: [rule], delete: [], isEnforced: null };
      await running.controller.submit("alterAcls", change);
      const support = await KafkaClient.open(world.clientRuntime.network);
      await logInByKafka(world, support, "support");
      expect(await seen(support)).toEqual([[]]);
    }));

  it("shares partitions as its leader says, and again when one more comes", () =>
    withWorld(async (world) => {
      const one = await Member.open(world);
      const joined = await one.join();
      expect(joined).toMatchObject({ errorCode: 0, leader: one.memberId, protocolName: "range" });
      // By the name of its client, so that people know it again.
      expect(one.memberId).toMatch(/^test-/);
      expect(joined.members).toMatchObject([{ memberId: one.memberId }]);
      const all = encodeConsumerAssignment([{ topic: "orders", partitions: [0, 1] }]);
      expect(await one.sync({ [one.memberId]: [0, 1] })).toEqual(all);
      expect(await one.beat()).toBe(0);
      expect(await one.commit(5)).toBe(0);

      const two = await Member.open(world);
      const second = two.join();
      await world.simulation.sleep(100);
      expect(await one.beat()).toBe(errorCode("REBALANCE_IN_PROGRESS"));
      const again = await one.join();
      expect(again.members.length).toBe(2);
      expect((await second).members).toEqual([]);
      const theirs = two.sync();
      await one.sync({ [one.memberId]: [0], [two.memberId]: [1] });
      expect(await theirs).toEqual(
        encodeConsumerAssignment([{ topic: "orders", partitions: [1] }]),
      );
    }));

  it("shows Millrace's own tools which partitions each member has", () =>
    withWorld(async (world) => {
      const one = await Member.open(world);
      await one.join();
      await one.sync({ [one.memberId]: [0, 1] });
      const native = await world.client();
      const { body } = await native.request("consumerGroupDescribe", { groupIds: [GROUP] });
      expect(body.groups).toMatchObject([
        { type: "classic", state: "stable", members: [{ partitions: [{ partitions: [0, 1] }] }] },
      ]);
    }));

  it("shows which members have lost their connection, and keeps them as long as their session", () =>
    withWorld(async (world) => {
      const one = await Member.open(world);
      await one.join();
      await one.sync({ [one.memberId]: [0, 1] });
      expect(await connections(world)).toEqual([true]);
      await one.reconnect(world);
      await world.simulation.sleep(9_000);
      expect(await connections(world)).toEqual([false]);
      expect(await one.beat()).toBe(0);
      expect(await connections(world)).toEqual([true]);
      one.client.connection.terminate();
      await world.simulation.sleep(9_000);
      expect(await connections(world)).toEqual([false]);
      await world.simulation.sleep(2_000);
      expect(await connections(world)).toEqual([]);
    }));

  it("refuses commits of another generation, and goes on without a member that left", () =>
    withWorld(async (world) => {
      const one = await Member.open(world);
      await one.join();
      await one.sync({ [one.memberId]: [0, 1] });
      one.generationId -= 1;
      expect(await one.commit(5)).toBe(errorCode("ILLEGAL_GENERATION"));
      const members = [{ memberId: one.memberId }];
      const left = await one.client.request("leaveGroup", { groupId: GROUP, members });
      expect(left.members).toMatchObject([{ memberId: one.memberId, errorCode: 0 }]);
      expect(await one.beat()).toBe(errorCode("UNKNOWN_MEMBER_ID"));
    }));

  it("is listed, described and deleted", () =>
    withWorld(async (world) => {
      const one = await Member.open(world);
      await one.join();
      await one.sync({ [one.memberId]: [1] });
      const { groups } = await one.client.request("listGroups", {});
      expect(groups).toEqual([
        { groupId: GROUP, protocolType: "consumer", groupState: "Stable", groupType: "classic" },
      ]);
      const { groups: described } = await one.client.request("describeGroups", {
        groups: [GROUP, "none"],
      });
      expect(described).toMatchObject([
        {
          errorCode: 0,
          groupState: "Stable",
          protocolData: "range",
          members: [{ clientId: "test" }],
        },
        { errorCode: errorCode("GROUP_ID_NOT_FOUND"), groupState: "Dead", members: [] },
      ]);
      const newer = await one.client.request("consumerGroupDescribe", {
        groupIds: [GROUP],
        includeAuthorizedOperations: false,
      });
      expect(newer.groups[0]?.errorCode).toBe(errorCode("GROUP_ID_NOT_FOUND"));
      const { results } = await one.client.request("deleteGroups", { groupsNames: [GROUP] });
      expect(results[0]?.errorCode).toBe(errorCode("NON_EMPTY_GROUP"));
    }));
});

/** A member whose partitions the coordinator chooses. It gives up at once what it is told to. */
class AssignedMember {
  readonly client: KafkaClient;
  memberId = "";
  memberEpoch = 0;
  owned: readonly { topicId: string; partitions: readonly number[] }[] = [];

  constructor(client: KafkaClient) {
    this.client = client;
  }

  /** What has not changed is left out, as Kafka's clients do. */
  async beat(memberEpoch = this.memberEpoch): Promise<ResponseOf<"consumerGroupHeartbeat">> {
    const answer = await this.client.request("consumerGroupHeartbeat", {
      groupId: GROUP,
      memberId: this.memberId,
      memberEpoch,
      ...(memberEpoch === 0 && { subscribedTopicNames: ["orders"], rebalanceTimeoutMs: 10_000 }),
      topicPartitions: memberEpoch === 0 || this.hasChanged ? this.owned : null,
    });
    const assigned = answer.assignment?.topicPartitions ?? this.owned;
    this.hasChanged = JSON.stringify(assigned) !== JSON.stringify(this.owned);
    Object.assign(this, { ...answer, owned: assigned });
    return answer;
  }

  hasChanged = false;

  get partitions(): readonly number[] {
    return this.owned.flatMap(({ partitions }) => partitions);
  }
}

describe("a group of which the coordinator assigns the partitions", () => {
  it("keeps a member of Kafka's clients as long as its session, and says that its connection is lost", () =>
    withWorld(async (world) => {
      const client = await KafkaClient.open(world.clientRuntime.network);
      await client.request("findCoordinator", { coordinatorKeys: [GROUP] });
      await new AssignedMember(client).beat();
      client.connection.terminate();
      await world.simulation.sleep(25_000);
      expect(await connections(world)).toEqual([false]);
      await world.simulation.sleep(10_000);
      expect(await connections(world)).toEqual([]);
    }));

  it("holds members of both protocols, and offsets of both", () =>
    withWorld(async (world) => {
      const client = await KafkaClient.open(world.clientRuntime.network);
      await client.request("findCoordinator", { coordinatorKeys: [GROUP] });
      const kafkas = new AssignedMember(client);
      const native = await world.client();
      const settings = { topics: ["orders"], pattern: null, instanceId: null, assignor: null };
      const times = { sessionTimeoutMs: 0, rebalanceTimeoutMs: 0 };
      let own = {
        memberEpoch: 0,
        partitions: [] as { topicId: string; partitions: readonly number[] }[],
      };
      const beatNatively = async (): Promise<void> => {
        const isNew = own.memberEpoch === 0;
        const { body } = await native.request("consumerGroupHeartbeat", {
          groupId: GROUP,
          memberId: "native",
          ...own,
          maxWaitMs: 0,
          settings: isNew ? { ...settings, ...times } : null,
        });
        const partitions = body.partitions.map(({ topicId, partitions: numbers }) => ({
          topicId,
          partitions: numbers,
        }));
        own = { memberEpoch: body.memberEpoch, partitions };
      };
      for (let round = 0; round < 8; round++) {
        await kafkas.beat();
        if (round > 3) {
          await beatNatively();
        } else if (round === 3) {
          expect(kafkas.partitions).toEqual([0, 1]);
        }
        await world.simulation.sleep(300);
      }
      const theirs = own.partitions.flatMap(({ partitions }) => partitions);
      expect([...kafkas.partitions, ...theirs].sort()).toEqual([0, 1]);
      expect(kafkas.partitions.length).toBe(1);

      const [partitionIndex = -1] = kafkas.partitions;
      const commit = { partitionIndex, committedOffset: 9, committedMetadata: null };
      const { topics } = await client.request("offsetCommit", {
        groupId: GROUP,
        memberId: kafkas.memberId,
        generationIdOrMemberEpoch: kafkas.memberEpoch,
        topics: [{ name: "orders", partitions: [commit] }],
      });
      expect(topics[0]?.partitions[0]?.errorCode).toBe(0);
      const others = { partitionIndex: 1 - partitionIndex, committedOffset: 9 };
      const refused = await client.request("offsetCommit", {
        groupId: GROUP,
        memberId: kafkas.memberId,
        generationIdOrMemberEpoch: kafkas.memberEpoch,
        topics: [{ name: "orders", partitions: [{ ...others, committedMetadata: null }] }],
      });
      expect(refused.topics[0]?.partitions[0]?.errorCode).toBe(113);
      const { groups } = await client.request("consumerGroupDescribe", {
        groupIds: [GROUP],
        includeAuthorizedOperations: false,
      });
      expect(groups[0]).toMatchObject({ errorCode: 0, groupState: "Stable" });
      expect(groups[0]?.members.length).toBe(2);
      expect((await kafkas.beat(-1)).errorCode).toBe(0);
    }));
});
