import { expect, it } from "vitest";
import { causeOf } from "../problems.js";
import { GroupFollower } from "./follow-groups.js";

it("names a group whose id is too long here, after it has copied the others", async () => {
  const groupOf = (groupId: string, topic = "orders") => ({
    groupId,
    isQueue: false,
    offsets: async () => [{ topic, partition: 0, offset: 1, metadata: null, progress: null }],
  });
  const long = "g".repeat(300);
  const groups = [groupOf("u".repeat(300), "unrelated"), groupOf(long), groupOf("billing")];
  const committed: string[] = [];
  const topic = { name: "orders", topicId: "here" };
  const round = {
    broker: { runtime: { clock: { monotonicMs: () => 0 } } },
    image: { configs: new Map() },
    mirror: { name: "orders", pattern: "orders" },
    notes: [],
    own: { commit: async (groupId: string) => void committed.push(groupId) },
    topics: () => [{ topic, entry: { divergence: null, sourceTopicId: "there" } }],
    progressOf: (topicId: string) => (topicId === "here" ? { topicId, endOffset: 5 } : undefined),
  };
  const view = { topics: new Map([["orders", { topicId: "there" }]]) };
  const follower = new GroupFollower({ groups: async () => groups });
  const error = await follower.follow(round, view).catch((reason) => reason);
  expect(causeOf(error)).toBe("conflict");
  expect(error.message).toContain(long);
  expect(committed).toEqual(["billing"]);
});
