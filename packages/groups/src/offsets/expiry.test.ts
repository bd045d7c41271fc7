import { withBudgets } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { brokerWith, topicIdOf } from "../test-support/model-broker.js";

it("never expires the marks of finished dead letters", async () => {
  const broker = await brokerWith({ dead: 1 });
  const topicId = topicIdOf("dead");
  const position = { offset: 5, epoch: -1, leaderEpoch: -1, metadata: null, progress: null };
  for (const groupId of ["billing", "millrace-dead-letters-dead"]) {
    const request = {
      groupId,
      memberId: null,
      partitions: [{ topicId, partition: 0, ...position }],
    };
    await broker.settle(broker.groups.commit(request, broker.connect()));
  }
  await broker.advance(9 * 24 * 3_600_000);
  const { answer } = await broker.settle(broker.groups.list());
  expect(answer?.groups.map(({ groupId }) => groupId)).toEqual(["millrace-dead-letters-dead"]);
});

it("expires a group whose offsets exceed one step", () =>
  withBudgets(
    () => 1,
    async () => {
      const broker = await brokerWith({ orders: 3 });
      const topicId = topicIdOf("orders");
      const offsets = [0, 1, 2].map((partition) => ({
        partition,
        offset: 5,
        metadata: null,
        progress: null,
      }));
      await broker.settle(broker.groups.restoreOffsets({ groupId: "billing", topicId, offsets }));
      expect(broker.groups.stateBytes).toBeGreaterThan(0);
      await broker.advance(8 * 24 * 3_600_000);
      expect(broker.groups.stateBytes).toBe(0);
    },
  ));

describe("by default, the offsets of an idle group", () => {
  const DAY_MS = 24 * 3_600_000;
  const topicId = topicIdOf("orders");
  /** One group fills between 20 and 40 % of it. */
  const littleRoom = { stateBytesMax: 10_000 };

  async function setUp(config = {}) {
    const starts = new Map<number, number>();
    const findLogStarts = async () => new Map([[topicId, starts]]);
    const broker = await brokerWith({ orders: 2 }, { findLogStarts, config });
    const position = {
      topicId,
      offset: 5,
      epoch: -1,
      leaderEpoch: -1,
      metadata: null,
      progress: null,
    };
    const commit = (groupId: string) => {
      const partitions = [0, 1].map((partition) => ({ ...position, partition }));
      const request = { groupId, memberId: null, partitions };
      return broker.settle(broker.groups.commit(request, broker.connect()));
    };
    const groupsAfter = async (ms: number) => {
      await broker.advance(ms);
      return (await broker.settle(broker.groups.list())).answer?.groups.map((it) => it.groupId);
    };
    await broker.advance(DAY_MS);
    return { commit, groupsAfter, starts };
  }

  it("stay while there is room, although the records that they point to are gone", async () => {
    const { commit, groupsAfter, starts } = await setUp();
    await commit("billing");
    starts.set(0, 6).set(1, 6);
    expect(await groupsAfter(30 * DAY_MS)).toEqual(["billing"]);
  });

  it("stay with little room until the topic has deleted every record that they point to", async () => {
    const { commit, groupsAfter, starts } = await setUp(littleRoom);
    await commit("billing");
    // No leader answers.
    expect(await groupsAfter(30 * DAY_MS)).toEqual(["billing"]);
    starts.set(0, 6).set(1, 5);
    expect(await groupsAfter(DAY_MS)).toEqual(["billing"]);
    starts.set(1, 6);
    expect(await groupsAfter(DAY_MS)).toEqual([]);
  });

  it("stay for seven days, although their records are gone", async () => {
    const { commit, groupsAfter, starts } = await setUp(littleRoom);
    await commit("billing");
    starts.set(0, 6).set(1, 6);
    expect(await groupsAfter(6.9 * DAY_MS)).toEqual(["billing"]);
    expect(await groupsAfter(0.2 * DAY_MS)).toEqual([]);
  });

  it("expire, the longest idle first, while groups crowd the coordinator", async () => {
    const { commit, groupsAfter } = await setUp({ stateBytesMax: 24_000 });
    for (const groupId of ["c", "a", "d", "b"]) {
      await commit(groupId);
      await groupsAfter(1_000);
    }
    expect(await groupsAfter(DAY_MS)).toHaveLength(4);
    expect(await groupsAfter(7 * DAY_MS)).toEqual(["a", "d", "b"]);
  });
});
