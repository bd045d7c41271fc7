import { expect, it } from "vitest";
import { brokerWith, topicIdOf } from "../test-support/model-broker.js";
import { converge, TestMember } from "../test-support/test-member.js";

/** Sends a heartbeat with the report, and returns what health then reads. */
async function reportOf(broker, member, report = {}) {
  const request = { ...member.request(), waits: [], ...report };
  await broker.settle(broker.groups.heartbeat(request, member.connection));
  const query = { groupId: "g", partitions: null, withProgress: false, withStandstills: true };
  return (await broker.settle(broker.groups.fetchOffsets(query))).answer.reports[0];
}

const restartingIn = async (broker, member) =>
  (await reportOf(broker, member)).stated.waits.map(({ partition }) => partition);

async function stay(broker, member, ms) {
  for (let left = ms; left > 0; left -= 10_000) {
    await broker.advance(Math.min(left, 10_000));
    await member.beat();
  }
}

/** Each owner moves a0 on, and ends. Resolves to their successor. */
async function afterOwners(broker, count, lifeMs) {
  for (let life = 0; ; life++) {
    const member = new TestMember(broker, `life-${life}`);
    await converge(member);
    await member.commit("a0", life);
    await member.commit("a1", 7);
    if (life === count) {
      return member;
    }
    await stay(broker, member, lifeMs);
    await member.leave();
  }
}

it.each([
  [40, 3_000, 70_000],
  [2, 70_000, 150_000],
])("names the partition that %i owners have left, each after %i ms", async (count, ms, calmMs) => {
  const broker = await brokerWith({ a: 2 });
  const member = await afterOwners(broker, count, ms);
  expect(await restartingIn(broker, member)).toEqual([1]);
  await stay(broker, member, calmMs);
  expect(await restartingIn(broker, member)).toEqual([]);
});

it("names no partition after one restart, or after its offset has moved", async () => {
  const once = await brokerWith({ a: 2 });
  const second = await afterOwners(once, 1, 70_000);
  await stay(once, second, 70_000);
  expect(await restartingIn(once, second)).toEqual([]);

  const often = await brokerWith({ a: 2 });
  const last = await afterOwners(often, 5, 30_000);
  await often.advance(1_000);
  await last.commit("a1", 8);
  expect(await restartingIn(often, last)).toEqual([]);
});

it("keeps no more of a report than the member's partitions can need", async () => {
  const broker = await brokerWith({ a: 2 });
  const member = new TestMember(broker, "x");
  await converge(member);
  const place = { topicId: topicIdOf("a"), partition: 0, offset: -1 };
  const { held, stated } = await reportOf(broker, member, {
    held: Array(1_000).fill({ ...place, isPaused: true, busyMs: 0 }),
    waits: Array(1_000).fill({ ...place, reason: "blocked", forMs: 0, attempts: 0 }),
  });
  expect([held.length, stated.waits.length]).toEqual([2, 6]);
});
