// Classic groups at their limits, and with members that restart or stall during a rebalance.

import { errorCode } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { ClassicClient, gather, MOMENT_MS, meet } from "../test-support/classic-client.js";
import { brokerWith } from "../test-support/model-broker.js";
import { namesOtherTopics } from "./subscription.js";

const start = (config = {}) =>
  brokerWith({ a: 1 }, { config: { initialRebalanceDelayMs: MOMENT_MS, ...config } });

it.each([
  [{ groupSizeMax: 1 }, "GROUP_MAX_SIZE_REACHED"],
  [{ stateBytesMax: 4_000 }, "THROTTLING_QUOTA_EXCEEDED"],
])("refuses a new member at %j, and lets a known one join again", async (config, error) => {
  const broker = await start(config);
  const known = new ClassicClient(broker);
  await meet(known);
  expect(await new ClassicClient(broker).join()).toEqual({ error });
  expect(await known.beat()).toBe("NONE");
  expect((await known.join()).answer?.memberId).toBe(known.memberId);
});

it("answers only the later of a member's two waiting joins with the generation", async () => {
  const broker = await start();
  const client = new ClassicClient(broker, { requiresKnownMember: true });
  client.joined(await client.join());
  const [earlier, later] = [await client.join(), await client.join()];
  await broker.advance(MOMENT_MS);
  expect(earlier).toEqual({ error: "REBALANCE_IN_PROGRESS" });
  expect(later.answer?.generationId).toBe(1);
});

it("removes a leader that sends no assignment, and lets the others go on", async () => {
  const broker = await start();
  const [leader, other] = [1, 2].map(
    () => new ClassicClient(broker, { rebalanceTimeoutMs: 1_000 }),
  );
  await gather(leader, other);
  const waiting = await other.sync();
  await broker.advance(1_000);
  expect(waiting).toEqual({ error: "REBALANCE_IN_PROGRESS" });
  expect(await leader.beat()).toBe("UNKNOWN_MEMBER_ID");
  await meet(other);
  expect(other.assignment).toBe(`for ${other.memberId}`);
});

describe("a member with an instance id", () => {
  const instance = { instanceId: "pod-0", rebalanceTimeoutMs: 1_000 };

  it("is fenced if its successor comes while its join waits", async () => {
    const broker = await start();
    const former = await new ClassicClient(broker, instance).join();
    const successor = await new ClassicClient(broker, instance).join();
    await broker.advance(MOMENT_MS);
    expect(former).toEqual({ error: "FENCED_INSTANCE_ID" });
    expect(successor.answer?.members).toHaveLength(1);
  });

  it("does not remove its successor when it leaves", async () => {
    const broker = await start();
    const [former, successor] = [1, 2].map(() => new ClassicClient(broker, instance));
    await meet(former);
    await meet(successor);
    const { answer } = await former.leave();
    expect(answer.members).toMatchObject([{ errorCode: errorCode("FENCED_INSTANCE_ID") }]);
    expect(await successor.beat()).toBe("NONE");
  });

  it("is awaited beyond the rebalance timeout if nobody else has joined", async () => {
    const broker = await start();
    const slow = new ClassicClient(broker, instance);
    const leaving = new ClassicClient(broker);
    await meet(slow, leaving);
    await leaving.leave();
    await broker.advance(5_000);
    expect(await slow.beat()).toBe("REBALANCE_IN_PROGRESS");
    expect((await slow.join()).answer?.generationId).toBe(2);
  });
});

it("tells a subscription from metadata that is too short to be one", () => {
  const subscription = Uint8Array.of(0, 0, 0, 0, 0, 1, 0, 1, 97);
  expect(namesOtherTopics(subscription, subscription.slice(0, 3))).toBe(true);
});
