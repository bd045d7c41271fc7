import { expect, it } from "vitest";
import { shareAssignment } from "./share-assignment.js";

const topic = { name: "a", topicId: "id", partitionCount: 1_000, isInternal: false };

it.each([
  { readers: 25, sharers: 10, partitionsEach: 400 },
  { readers: 3, sharers: 3, partitionsEach: 1_000 },
])("gives each partition of a large queue to $sharers of its $readers readers", (expected) => {
  const members = new Map();
  for (let index = 0; index < 30; index++) {
    const topics = [index < expected.readers ? "a" : "other"];
    members.set(`member-${index}`, { settings: { topics, pattern: null } });
  }
  const shares = [...members.keys()].flatMap((id) => shareAssignment({ members }, id, [topic]));
  const sharers = Array(topic.partitionCount).fill(0);
  for (const { partitions } of shares) {
    expect(partitions).toHaveLength(expected.partitionsEach);
    for (const partition of partitions) {
      sharers[partition] += 1;
    }
  }
  expect(new Set(sharers)).toEqual(new Set([expected.sharers]));
});

it("visits only the topics that a member names, and keeps the cluster's order", () => {
  let visits = 0;
  const all = Array.from({ length: 1_000 }, (_, index) => ({
    ...topic,
    topicId: `id-${index}`,
    get name() {
      visits++;
      return `t${index}`;
    },
  }));
  const settings = { topics: ["t20", "missing", "t3", "t20"], pattern: null };
  const members = new Map([["member", { settings }]]);
  for (let heartbeat = 0; heartbeat < 100; heartbeat++) {
    const shares = shareAssignment({ members }, "member", all);
    expect(shares.map(({ topicId }) => topicId)).toEqual(["id-3", "id-20"]);
  }
  expect(visits).toBe(all.length);
});
