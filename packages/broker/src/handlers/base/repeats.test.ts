import { describe, expect, it } from "vitest";
import {
  batchOf,
  createTopic,
  fetchRequest,
  produce,
  World,
  wanted,
} from "../../testing/simulated-broker.js";

describe("a request that names a partition twice", () => {
  it("is refused by fetch, and nothing waits or watches", () =>
    World.run(async ({ client }) => {
      const topicId = await createTopic(client, "t");
      const partitions = Array.from({ length: 16_000 }, () => wanted(topicId));
      const request = fetchRequest(partitions, { maxWaitMs: 60_000, minBytes: 1_000_000_000 });
      const answer = await client.request("fetch", request);
      expect(answer).toMatchObject({ error: "INVALID_REQUEST" });
      expect(answer.message).toContain(topicId);
    }));

  it("is refused by fetch within a session, too", () =>
    World.run(async ({ client }) => {
      const topicId = await createTopic(client, "t");
      const request = fetchRequest([wanted(topicId), wanted(topicId)], { sessionEpoch: 0 });
      expect((await client.request("fetch", request)).error).toBe("INVALID_REQUEST");
    }));

  it("is answered by listOffsets, and refused by deleteRecords", () =>
    World.run(async ({ client, world }) => {
      const topicId = await createTopic(client, "t");
      await produce(client, topicId, batchOf(world.clientRuntime, ["a"]));
      const entry = { topicId, partition: 0, currentLeaderEpoch: -1 };
      const listed = await client.request("listOffsets", {
        isolationLevel: 0,
        partitions: [
          { ...entry, timestamp: -1 },
          { ...entry, timestamp: -2 },
        ],
      });
      expect(listed.body.partitions.map(({ offset }) => offset)).toEqual([1, 0]);
      const deleted = await client.request("deleteRecords", {
        partitions: [
          { topicId, partition: 0, beforeOffset: 1 },
          { topicId, partition: 0, beforeOffset: 1 },
        ],
        timeoutMs: 1_000,
      });
      expect(deleted.error).toBe("INVALID_REQUEST");
    }));

  it("is refused by offsetCommit and offsetFetch, and nothing is committed", () =>
    World.run(async ({ client }) => {
      const topicId = await createTopic(client, "t");
      const groupId = "g";
      await client.request("findCoordinator", { groupIds: [groupId] });
      const entry = { topicId, partition: 0, epoch: -1, leaderEpoch: -1 };
      const rest = { metadata: null, progress: null };
      const partitions = [9, 5].map((offset) => ({ ...entry, ...rest, offset }));
      const committed = await client.request("offsetCommit", {
        groupId,
        memberId: null,
        partitions,
      });
      expect(committed.error).toBe("INVALID_REQUEST");
      const fetched = await client.request("offsetFetch", {
        groupId,
        partitions,
        withProgress: false,
      });
      expect(fetched.error).toBe("INVALID_REQUEST");
      const all = { groupId, partitions: null, withProgress: false };
      expect((await client.request("offsetFetch", all)).body.partitions).toEqual([]);
    }));

  it("is another thing than one that names a partition of each topic", () =>
    World.run(async ({ client }) => {
      const ids = [await createTopic(client, "a"), await createTopic(client, "b")];
      const partitions = ids.map((topicId) => wanted(topicId));
      const answer = await client.request("fetch", fetchRequest(partitions));
      expect(answer.body.partitions.map(({ errorCode }) => errorCode)).toEqual([0, 0]);
    }));
});
