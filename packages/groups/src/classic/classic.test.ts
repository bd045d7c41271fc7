import { MillraceError } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import type { ClassicJoin } from "../classic-requests.js";
import type { GroupsConfig } from "../groups-config.js";
import { ClassicClient, gather, MOMENT_MS, meet } from "../test-support/classic-client.js";
import { brokerWith, type ModelBroker } from "../test-support/model-broker.js";
import { TestMember } from "../test-support/test-member.js";

const start = (config: Partial<GroupsConfig> = {}): Promise<ModelBroker> =>
  brokerWith({ a: 4 }, { config: { initialRebalanceDelayMs: MOMENT_MS, ...config } });

const protocols = (...names: readonly string[]): ClassicJoin["protocols"] =>
  names.map((name) => ({ name, metadata: new Uint8Array([1]) }));

async function groupOf(
  broker: ModelBroker,
  ...options: readonly Partial<ClassicJoin>[]
): Promise<ClassicClient[]> {
  const clients = options.map((each) => new ClassicClient(broker, each));
  await meet(...clients);
  return clients;
}

const stateOf = async (broker: ModelBroker): Promise<string | undefined> =>
  (await broker.settle(broker.groups.describe("g"))).answer?.state;

describe("a classic group", () => {
  it("meets, lets one member lead, and gives each what the leader assigned", async () => {
    const broker = await start();
    const [one, two] = (await groupOf(broker, {}, {})) as [ClassicClient, ClassicClient];
    expect(one.memberId).toMatch(/^client-[\da-f-]{36}$/);
    expect([one.generationId, two.generationId]).toEqual([1, 1]);
    expect([...one.followers].sort()).toEqual(
      [`${one.memberId}: topics`, `${two.memberId}: topics`].sort(),
    );
    expect(two.followers).toEqual([]);
    expect([one.assignment, two.assignment]).toEqual([
      `for ${one.memberId}`,
      `for ${two.memberId}`,
    ]);
    expect([await one.beat(), await two.beat(), await stateOf(broker)]).toEqual([
      "NONE",
      "NONE",
      "stable",
    ]);
  });

  it("waits a moment for others when it begins, and longer while they come", async () => {
    const broker = await start({ initialRebalanceDelayMs: 3_000 });
    const [one, two] = [new ClassicClient(broker), new ClassicClient(broker)];
    const first = await one.join();
    await broker.advance(2_000);
    const second = await two.join();
    await broker.advance(2_000);
    expect([first, second]).toEqual([{}, {}]);
    await broker.advance(1_000);
    expect([first.answer?.generationId, second.answer?.generationId]).toEqual([1, 1]);
  });

  it("tells a new member its id first, if it asks for that", async () => {
    const broker = await start({ initialRebalanceDelayMs: 0 });
    const client = new ClassicClient(broker, { requiresKnownMember: true });
    const told = await client.join();
    expect(told.answer?.error).toBe("MEMBER_ID_REQUIRED");
    expect(await stateOf(broker)).toBe("empty");
    client.joined(told);
    const { answer } = await client.join();
    expect([answer?.memberId, answer?.generationId]).toEqual([client.memberId, 1]);
  });

  it("calls its members together when one comes, and waits for all", async () => {
    const broker = await start();
    const [one] = (await groupOf(broker, {})) as [ClassicClient];
    const two = new ClassicClient(broker);
    const waiting = await two.join();
    expect(waiting).toEqual({});
    expect(await one.beat()).toBe("REBALANCE_IN_PROGRESS");
    // What was done before is committed all the same.
    expect(await one.commit(5)).toBe("NONE");
    const again = await one.join();
    expect([again.answer?.generationId, waiting.answer?.generationId]).toEqual([2, 2]);
    expect(await one.commit(6)).toBe("ILLEGAL_GENERATION");
    one.joined(again);
    expect(await one.commit(6)).toBe("REBALANCE_IN_PROGRESS");
  });

  it("goes on without those that do not join in time", async () => {
    const broker = await start();
    const [one, two] = (await groupOf(
      broker,
      { sessionTimeoutMs: 100_000 },
      { sessionTimeoutMs: 100_000 },
    )) as [ClassicClient, ClassicClient];
    two.options = { ...two.options, protocols: protocols("range") };
    const waiting = await two.join();
    await broker.advance(59_000);
    expect(waiting).toEqual({});
    await broker.advance(1_000);
    expect(waiting.answer?.members.map(({ memberId }) => memberId)).toEqual([two.memberId]);
    expect(await one.beat()).toBe("UNKNOWN_MEMBER_ID");
  });

  it("uses what all members know, and refuses a member that shares nothing", async () => {
    const broker = await start();
    const [one, two] = (await groupOf(
      broker,
      { protocols: protocols("sticky", "range") },
      { protocols: protocols("range", "roundrobin") },
    )) as [ClassicClient, ClassicClient];
    const { answer } = await broker.settle(broker.groups.describe("g"));
    expect(answer?.classic?.protocolName).toBe("range");
    const others = [{ protocols: protocols("sticky") }, { protocolType: "connect" }];
    for (const options of others) {
      const { error } = await new ClassicClient(broker, options).join();
      expect(error).toBe("INCONSISTENT_GROUP_PROTOCOL");
    }
    expect([await one.beat(), await two.beat()]).toEqual(["NONE", "NONE"]);
  });

  it("knows its members and their generation, and no others", async () => {
    const broker = await start();
    const [one] = (await groupOf(broker, {})) as [ClassicClient];
    expect(await one.commit(7)).toBe("NONE");
    one.generationId = 5;
    expect([await one.beat(), await one.commit(8)]).toEqual([
      "ILLEGAL_GENERATION",
      "ILLEGAL_GENERATION",
    ]);
    one.memberId = "unknown";
    expect([await one.beat(), await one.commit(8), (await one.sync()).error]).toEqual([
      "UNKNOWN_MEMBER_ID",
      "UNKNOWN_MEMBER_ID",
      "UNKNOWN_MEMBER_ID",
    ]);
  });

  it("answers a follower that joins again as before, and lets the leader call all together", async () => {
    const broker = await start();
    const [one, two] = (await groupOf(broker, {}, {})) as [ClassicClient, ClassicClient];
    expect((await two.join()).answer?.generationId).toBe(1);
    expect(await one.beat()).toBe("NONE");
    expect(await one.join()).toEqual({});
    expect(await two.beat()).toBe("REBALANCE_IN_PROGRESS");
  });

  it("does not meet again because an answer was lost", async () => {
    const broker = await start();
    const one = new ClassicClient(broker);
    await gather(one);
    const again = await one.join();
    expect([again.answer?.generationId, again.answer?.members.length]).toEqual([1, 1]);
    one.joined(again);
    one.synced(await one.sync());
    one.synced(await one.sync());
    expect(one.assignment).toBe(`for ${one.memberId}`);
  });

  it("misses a member that is silent, and one that waits only when its connection is gone", async () => {
    const broker = await start();
    const [one, two] = (await groupOf(broker, {}, {})) as [ClassicClient, ClassicClient];
    const third = new ClassicClient(broker);
    const waiting = await third.join();
    one.joined(await one.join());
    // `two` has 10 s to say something, and the others wait for it.
    await broker.advance(10_000);
    expect(waiting.answer?.generationId).toBe(2);
    expect(await two.beat()).toBe("UNKNOWN_MEMBER_ID");
    const late = new ClassicClient(broker);
    await late.join();
    late.connection.close();
    third.joined(waiting);
    const again = await third.join();
    one.generationId = 2;
    expect(await one.beat()).toBe("REBALANCE_IN_PROGRESS");
    await one.join();
    expect(again.answer?.generationId).toBe(3);
  });

  it("meets again when its leader vanishes before it has assigned anything", async () => {
    const broker = await start();
    const [one, two] = [new ClassicClient(broker), new ClassicClient(broker)];
    await gather(one, two);
    const waiting = await two.sync();
    expect(waiting).toEqual({});
    await broker.advance(10_000);
    expect(waiting.error).toBe("REBALANCE_IN_PROGRESS");
    await meet(two);
    expect([two.generationId, two.assignment]).toEqual([2, `for ${two.memberId}`]);
  });

  it("lets its last member go, keeps its offsets, and may speak another protocol then", async () => {
    const broker = await start();
    const [one] = (await groupOf(broker, {})) as [ClassicClient];
    await one.commit(7);
    const member = new TestMember(broker, "x");
    expect(await member.beat()).toBe("INCONSISTENT_GROUP_PROTOCOL");
    await one.leave();
    expect(await stateOf(broker)).toBe("empty");
    expect(await member.beat()).toBeUndefined();
    expect((await new ClassicClient(broker).join()).error).toBe("INCONSISTENT_GROUP_PROTOCOL");
    const request = { groupId: "g", partitions: null, withProgress: false };
    const { answer } = await broker.settle(broker.groups.fetchOffsets(request));
    expect(answer?.partitions.map(({ offset }) => offset)).toEqual([7]);
  });

  it("keeps nothing of members that never came to anything", async () => {
    const broker = await start({ initialRebalanceDelayMs: 3_000 });
    const client = new ClassicClient(broker);
    await client.join();
    client.connection.close();
    await broker.advance(10_000);
    await broker.advance(10_000);
    expect((await broker.settle(broker.groups.list())).answer?.groups).toEqual([]);
    expect(broker.groups.stateBytes).toBe(0);
  });

  it("is the same after a failover, and gives each member a full session", async () => {
    const broker = await start();
    const [one, two] = (await groupOf(broker, {}, {})) as [ClassicClient, ClassicClient];
    const next = await brokerWith({ a: 4 }, { log: broker.log, runtime: broker.runtime });
    for (const client of [one, two]) {
      client.connection = next.connect();
      Object.assign(client, { broker: next });
    }
    await next.advance(9_000);
    expect([await one.beat(), await two.beat()]).toEqual(["NONE", "NONE"]);
    two.synced(await two.sync());
    expect(two.assignment).toBe(`for ${two.memberId}`);
    expect(await two.commit(9)).toBe("NONE");
  });

  it("tells the leader when the disk is full, and is assigned when there is room", async () => {
    const broker = await start();
    const [one, two] = [new ClassicClient(broker), new ClassicClient(broker)];
    await gather(one, two);
    const waiting = await two.sync();
    broker.log.refusal = new MillraceError("STORAGE_FULL");
    expect((await one.sync()).error).toBe("STORAGE_FULL");
    expect(waiting).toEqual({});
    broker.log.refusal = undefined;
    expect((await one.sync()).error).toBeUndefined();
    expect(waiting.answer).toBeDefined();
  });
});

describe("a static member of a classic group", () => {
  const settings = { instanceId: "one", sessionTimeoutMs: 30_000 };

  it("comes back without a meeting, also when it led, and fences its former self", async () => {
    const broker = await start();
    const [one, two] = (await groupOf(broker, settings, {})) as [ClassicClient, ClassicClient];
    const back = new ClassicClient(broker, settings);
    const { answer } = await back.join();
    expect([answer?.generationId, answer?.members]).toEqual([1, []]);
    expect(answer?.leaderId).not.toBe(answer?.memberId);
    back.joined({ answer: answer! });
    back.synced(await back.sync());
    expect(back.assignment).toBe(`for ${one.memberId}`);
    expect([await back.beat(), await two.beat(), await one.beat(), await one.commit(5)]).toEqual([
      "NONE",
      "NONE",
      "FENCED_INSTANCE_ID",
      "FENCED_INSTANCE_ID",
    ]);
    expect((await one.join()).error).toBe("FENCED_INSTANCE_ID");
  });

  it("is expected back while others meet, until its session ends", async () => {
    const broker = await start();
    const [one, two] = (await groupOf(broker, settings, { rebalanceTimeoutMs: 5_000 })) as [
      ClassicClient,
      ClassicClient,
    ];
    one.options = { ...settings, rebalanceTimeoutMs: 5_000 };
    const third = new ClassicClient(broker, { rebalanceTimeoutMs: 5_000 });
    const joining = await third.join();
    two.joined(await two.join());
    await broker.advance(29_000);
    expect(joining).toEqual({});
    await broker.advance(1_000);
    expect(joining.answer?.generationId).toBe(2);
  });
});

describe("an assignment that is too large for a record", () => {
  it("is refused, and the group waits for a smaller one", async () => {
    const broker = await start();
    const one = new ClassicClient(broker);
    await gather(one);
    const { generationId, memberId } = one;
    const sync = (length: number) => {
      const assignments = [{ memberId, assignment: new Uint8Array(length) }];
      const request = { groupId: "g", generationId, memberId, instanceId: null, assignments };
      return broker.settle(broker.groups.syncClassic(request, one.connection));
    };
    expect((await sync(2_000_000)).error).toBe("POLICY_VIOLATION");
    expect(await stateOf(broker)).toBe("completing");
    expect((await sync(1_000)).answer?.assignment.length).toBe(1_000);
  });
});
