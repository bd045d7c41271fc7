import { RecordBatchBuilder } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../../../../testing/kafka-client.js";
import { createTopic, World } from "../../../../testing/simulated-broker.js";
import { createUsers, logInByKafka } from "../../../../testing/users.js";

const member = { groupId: "workers", memberId: "AAAAAAAAQACAAAAAAAAAAQ" };
const ACCEPT = 1;
const RELEASE = 2;

/** Creates a share group on a topic with one compressed batch of `count` records. */
async function setUp({ running, world }, count: number, priorities: number[] = []) {
  const { compute, network } = world.clientRuntime;
  await createUsers(world, running, { names: ["alice", "bob"] });
  await createTopic(await world.client(), "jobs");
  const { topicId } = running.controller.image.topicsByName.get("jobs");
  const connect = async (user = "alice") => {
    const kafka = await KafkaClient.open(network);
    await logInByKafka(world, kafka, user);
    return kafka;
  };
  const kafka = await connect();
  const builder = new RecordBatchBuilder();
  for (let index = 0; index < count; index++) {
    builder.append({
      key: null,
      headers:
        index in priorities ? [{ key: "__job.priority", value: `${priorities[index]}` }] : [],
      value: "x".repeat(5_000),
      timestamp: world.clientRuntime.clock.nowMs(),
    });
  }
  const records = [await builder.buildCompressed({ compute, codec: "lz4" })];
  const topicData = [{ name: "jobs", topicId, partitionData: [{ index: 0, records }] }];
  await kafka.request("produce", { acks: -1, timeoutMs: 1_000, topicData });
  const changes = [{ key: "share.auto.offset.reset", value: "earliest" }];
  await running.controller.submit("alterGroupConfig", { ...member, changes, validateOnly: false });
  await kafka.request("findCoordinator", { keyType: 0, coordinatorKeys: [member.groupId] });
  await world.simulation.sleep(1_000);
  await kafka.request("shareGroupHeartbeat", {
    ...member,
    memberEpoch: 0,
    subscribedTopicNames: ["jobs"],
  });
  const topics = (acknowledgementBatches: object[]): never =>
    [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }] as never;
  const fetch = async (client: KafkaClient, shareSessionEpoch: number, fields = {}) => {
    const { responses } = await client.request("shareFetch", {
      ...member,
      ...{ shareSessionEpoch, maxWaitMs: 100, minBytes: 1, maxRecords: 50, batchSize: 50 },
      ...{ topics: topics([]), forgottenTopicsData: [], ...fields },
    });
    return responses[0]?.partitions[0];
  };
  const accept = async (client: KafkaClient, shareSessionEpoch: number, offset: number) => {
    const batch = { firstOffset: offset, lastOffset: offset, acknowledgeTypes: [ACCEPT] };
    const request = { ...member, shareSessionEpoch, topics: topics([batch]) };
    const { errorCode, responses } = await client.request("shareAcknowledge", request);
    return errorCode || responses[0]?.partitions[0]?.errorCode;
  };
  return { accept, connect, fetch, kafka, topicId, topics };
}

describe("a share session", () => {
  it("serves its user's other connections, and no other user", () =>
    World.run(async (started) => {
      const { accept, connect, fetch, kafka } = await setUp(started, 2);
      expect((await fetch(kafka, 0))?.acquiredRecords).toHaveLength(1);
      const bob = await connect("bob");
      expect(await accept(bob, 1, 0)).toBe(122);
      await fetch(bob, 0);
      expect(await accept(bob, -1, 0)).toBe(121);
      expect(await accept(await connect(), 1, 0)).toBe(0);
    }));
});

describe("a share fetch", () => {
  it("obeys the limit of running jobs, and never gets a removed job again", () =>
    World.run(async (started) => {
      const { fetch, kafka, topicId, topics } = await setUp(started, 6);
      const { groupId } = member;
      const native = await started.world.client();
      await native.request("limitQueue", { groupId, maxRunning: 2, maxRunningPerKey: null });
      const offsetsOf = (fetched) =>
        fetched.acquiredRecords.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset]);
      expect(offsetsOf(await fetch(kafka, 0))).toEqual([[0, 1]]);
      const jobs = [0, 3].map((offset) => ({ offset, timestamp: null }));
      await native.request("changeQueueJobs", { groupId, topicId, partition: 0, change: 1, jobs });
      // The client releases the removed job, and accepts the other one in the same request.
      const batch = { firstOffset: 0, lastOffset: 1, acknowledgeTypes: [RELEASE, ACCEPT] };
      const fetched = await fetch(kafka, 1, { topics: topics([batch]) });
      expect(fetched.acknowledgeErrorCode).toBe(0);
      expect(offsetsOf(fetched)).toEqual([
        [2, 2],
        [4, 4],
      ]);
    }));

  it("obeys priorities, also for a released record", () =>
    World.run(async (started) => {
      const { fetch, kafka, topics } = await setUp(started, 5, [9, 5, 1, 9, 1]);
      const native = await started.world.client();
      const limits = { maxRunning: null, maxRunningPerKey: null, prioritized: true };
      await native.request("limitQueue", { groupId: member.groupId, ...limits });
      const next = async (epoch: number, batches = []) =>
        (await fetch(kafka, epoch, { topics: topics(batches) })).acquiredRecords.map(
          ({ deliveryCount, firstOffset, lastOffset }) =>
            `${firstOffset}-${lastOffset} x${deliveryCount}`,
        );
      expect(await next(0)).toEqual(["2-2 x1", "4-4 x1"]);
      const release = { firstOffset: 4, lastOffset: 4, acknowledgeTypes: [RELEASE] };
      expect(await next(1, [release])).toEqual(["4-4 x2"]);
      expect(await next(2)).toEqual(["1-1 x1"]);
      expect(await next(3)).toEqual(["0-0 x1", "3-3 x1"]);
    }));

  it("obeys the pause and the rate limit, even within a batch", () =>
    World.run(async (started) => {
      const { fetch, kafka } = await setUp(started, 100);
      const set = async (name: string, value: string) => {
        const configs = [{ name, value, configOperation: 0 }];
        const resources = [{ resourceType: 32, resourceName: member.groupId, configs }];
        const request = { resources, validateOnly: false };
        return (await kafka.request("incrementalAlterConfigs", request)).responses[0]?.errorCode;
      };
      expect(await set("share.rate.limit", "fast")).toBe(40);
      await set("share.rate.limit", "100/1000");
      await set("share.paused", "true");
      expect((await fetch(kafka, 0))?.acquiredRecords).toEqual([]);
      await set("share.paused", "false");
      expect((await fetch(kafka, 1))?.acquiredRecords).toMatchObject([
        { firstOffset: 0, lastOffset: 4 },
      ]);
    }));

  it("brings a record alone after two crashes, so that only the culprit is dropped", () =>
    World.run(async (started) => {
      const { accept, connect, fetch } = await setUp(started, 3);
      const accepted: number[] = [];
      const work = async (kafka: KafkaClient) => {
        for (let epoch = 0; ; epoch += 3) {
          const [range] = (await fetch(kafka, epoch))?.acquiredRecords ?? [];
          if (range === undefined || (range.firstOffset <= 1 && range.lastOffset >= 1)) {
            return kafka.connection.close();
          }
          expect((await fetch(kafka, epoch + 1))?.acquiredRecords ?? []).toEqual([]);
          expect(await accept(kafka, epoch + 2, range.firstOffset)).toBe(0);
          accepted.push(range.firstOffset);
        }
      };
      for (let start = 0; start < 7; start++) {
        await work(await connect());
        await started.world.simulation.sleep(1_000);
      }
      expect(accepted).toEqual([0, 2]);
    }));

  it("is no larger than the stored batch when it locks a part of a compressed one", () =>
    World.run(async (started) => {
      const { fetch, kafka } = await setUp(started, 100);
      const fetched = await fetch(kafka, 0, { maxBytes: 100_000, shareAcquireMode: 1 });
      expect(fetched?.acquiredRecords).toMatchObject([{ firstOffset: 0, lastOffset: 49 }]);
      expect(fetched?.records?.length).toBeLessThan(100_000);
    }));
});
