import type { ResponseOf, TopicId } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { Member } from "./member.js";

const orders = "11111111-1111-4111-8111-111111111111" as TopicId;
const settings = {
  topics: ["orders"],
  pattern: null,
  instanceId: null,
  assignor: null,
  sessionTimeoutMs: 0,
  rebalanceTimeoutMs: 0,
};

const create = (): Member =>
  new Member({ groupId: "billing", memberId: "a", settings, maxWaitMs: 10_000 });

const answer = (
  memberEpoch: number,
  ...owned: readonly (readonly [epoch: number, ...partitions: number[]])[]
): ResponseOf<"consumerGroupHeartbeat"> => ({
  memberEpoch,
  graceMs: 2_000,
  sessionTimeoutMs: 30_000,
  partitions: owned.map(([epoch, ...partitions]) => ({ topicId: orders, epoch, partitions })),
});

const joined = (...partitions: number[]): Member => {
  const member = create();
  member.answered(member.heartbeat(), answer(3, [3, ...partitions]));
  return member;
};

const owned = (epoch: number, ...partitions: number[]) =>
  partitions.map((partition) => ({ topicId: orders, partition, epoch }));

describe("a member of a group", () => {
  it("joins without waiting, then waits for news", () => {
    const member = create();
    const join = member.heartbeat();
    expect(join).toMatchObject({ memberEpoch: 0, maxWaitMs: 0, settings, partitions: [] });
    expect(member.answered(join, answer(3, [3, 0, 1])).gained).toEqual(owned(3, 0, 1));
    expect(member.heartbeat()).toMatchObject({
      memberEpoch: 3,
      maxWaitMs: 10_000,
      settings: null,
      partitions: [{ topicId: orders, partitions: [0, 1] }],
    });
  });

  it("keeps a revoked partition as its own until it is released", () => {
    const member = joined(0, 1);
    const change = member.answered(member.heartbeat(), answer(4, [3, 0]));
    expect(change).toEqual({ lost: [], revoked: owned(3, 1), gained: [] });
    expect(member.heartbeat().partitions).toEqual([{ topicId: orders, partitions: [0, 1] }]);
    member.released({ topicId: orders, partition: 1 });
    expect(member.heartbeat().partitions).toEqual([{ topicId: orders, partitions: [0] }]);
  });

  it("changes nothing about partitions that stay", () => {
    const member = joined(0, 1);
    const change = member.answered(member.heartbeat(), answer(9, [3, 0, 1]));
    expect(change).toEqual({ lost: [], revoked: [], gained: [] });
  });

  it("loses a partition that was given to another member and came back", () => {
    const member = joined(0, 1);
    const change = member.answered(member.heartbeat(), answer(7, [3, 0], [7, 1]));
    expect(change).toEqual({ lost: owned(3, 1), revoked: [], gained: owned(7, 1) });
  });

  it("ignores an answer that a newer one has overtaken", () => {
    const member = joined(0);
    const old = member.heartbeat();
    member.answered(member.heartbeat(), answer(5, [3, 0], [5, 1]));
    expect(member.answered(old, answer(3, [3, 0]))).toEqual({ lost: [], revoked: [], gained: [] });
    expect(member.partitions).toEqual([...owned(3, 0), ...owned(5, 1)]);
  });

  it("joins again when the coordinator has forgotten it, and trusts no answer from before", () => {
    const member = joined(0, 1);
    const old = member.heartbeat();
    expect(member.removed()).toEqual(owned(3, 0, 1));
    expect(member.answered(old, answer(4, [3, 0, 1])).gained).toEqual([]);
    expect(member.heartbeat()).toMatchObject({ memberEpoch: 0, partitions: [], settings });
  });

  it("tells changed settings until an answer shows that they arrived", () => {
    const member = joined(0);
    member.change({ ...settings, topics: ["orders", "payments"] });
    expect(member.heartbeat()).toMatchObject({ maxWaitMs: 0, memberEpoch: 3 });
    const request = member.heartbeat();
    expect(request.settings?.topics).toEqual(["orders", "payments"]);
    member.answered(request, answer(4, [3, 0]));
    expect(member.heartbeat().settings).toBeNull();
  });
});
