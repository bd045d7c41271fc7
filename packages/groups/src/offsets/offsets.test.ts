import { errorName, type RequestOf } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { brokerWith, type ModelBroker, topicIdOf } from "../test-support/model-broker.js";
import { converge, TestMember } from "../test-support/test-member.js";

type Entry = RequestOf<"offsetCommit">["partitions"][number];

const entry = (topic: string, partition: number, over: Partial<Entry> = {}): Entry => ({
  topicId: topicIdOf(topic),
  partition,
  epoch: -1,
  offset: 5,
  leaderEpoch: 0,
  metadata: null,
  progress: null,
  ...over,
});

/** Without a member: a reset, or a consumer that chose its partitions itself. The errors by partition. */
async function commit(
  broker: ModelBroker,
  ...partitions: readonly Entry[]
): Promise<readonly string[]> {
  const request = { groupId: "g", memberId: null, partitions };
  const { answer, error } = await broker.settle(broker.groups.commit(request, broker.connect()));
  return answer?.partitions.map(({ errorCode }) => errorName(errorCode)) ?? [error ?? ""];
}

/** Offsets by topic and partition, as far as committed. */
async function committed(broker: ModelBroker): Promise<Readonly<Record<string, number>>> {
  const request = { groupId: "g", partitions: null, withProgress: false };
  const { answer } = await broker.settle(broker.groups.fetchOffsets(request));
  const names = new Map([...broker.topics.values()].map(({ topicId, name }) => [topicId, name]));
  return Object.fromEntries(
    (answer?.partitions ?? []).map(({ topicId, partition, offset }) => [
      `${names.get(topicId) ?? "?"}${partition}`,
      offset,
    ]),
  );
}

describe("committed offsets", () => {
  it("come back with all that was committed beside them", async () => {
    const broker = await brokerWith({ a: 2 });
    const progress = Uint8Array.of(1, 2, 3);
    await commit(
      broker,
      entry("a", 1, { offset: 7, leaderEpoch: 3, metadata: "run 12", progress }),
    );
    const partitions = [0, 1].map((partition) => ({ topicId: topicIdOf("a"), partition }));
    const fetch = async (withProgress: boolean) =>
      (await broker.settle(broker.groups.fetchOffsets({ groupId: "g", partitions, withProgress })))
        .answer?.partitions;
    const nothing = {
      offset: -1,
      leaderEpoch: -1,
      metadata: null,
      committedAtMs: -1,
      progress: null,
    };
    const committedAtMs = broker.runtime.clock.nowMs();
    const found = { offset: 7, leaderEpoch: 3, metadata: "run 12", committedAtMs, progress };
    expect(await fetch(true)).toMatchObject([nothing, found]);
    expect(await fetch(false)).toMatchObject([nothing, { ...found, progress: null }]);
  });

  it("are refused for partitions that do not exist", async () => {
    const broker = await brokerWith({ a: 1 });
    expect(await commit(broker, entry("a", 1), entry("a", 0), entry("b", 0))).toEqual([
      "NONE",
      "UNKNOWN_TOPIC_ID",
      "UNKNOWN_TOPIC_ID",
    ]);
  });

  it("are refused when what comes with them is too large", async () => {
    const broker = await brokerWith({ a: 2 }, { config: { stateBytesMax: 7_000 } });
    const metadata = "x".repeat(4_097);
    expect(await commit(broker, entry("a", 0, { metadata }), entry("a", 1))).toEqual([
      "OFFSET_METADATA_TOO_LARGE",
      "NONE",
    ]);
    const progress = new Uint8Array(600);
    expect(await commit(broker, entry("a", 0, { progress }))).toEqual(["NONE"]);
    expect(await commit(broker, entry("a", 1, { progress }))).toEqual([
      "THROTTLING_QUOTA_EXCEEDED",
    ]);
    expect(await commit(broker, entry("a", 0), entry("a", 1, { progress }))).toEqual([
      "NONE",
      "NONE",
    ]);
  });

  it("fill no memory under names that a client makes up", async () => {
    const broker = await brokerWith({ a: 1 }, { config: { stateBytesMax: 20_000 } });
    const results = new Set<string>();
    for (let number = 0; number < 10; number++) {
      const request = { groupId: `g${number}`, memberId: null, partitions: [entry("a", 0)] };
      const { answer } = await broker.settle(broker.groups.commit(request, broker.connect()));
      results.add(errorName(answer?.partitions[0]?.errorCode ?? -1));
    }
    expect([...results]).toEqual(["NONE", "THROTTLING_QUOTA_EXCEEDED"]);
    expect((await broker.settle(broker.groups.list())).answer?.groups).toHaveLength(4);
    // Half of the memory is for groups with members.
    expect(await converge(new TestMember(broker, "x"))).toEqual({ x: "a0" });
  });

  it("share their memory with the groups of other shards", async () => {
    const config = { stateBytesMax: 10_000 };
    const roomy = await brokerWith({ a: 1 }, { config, filledElsewhere: 2_000 });
    const full = await brokerWith({ a: 1 }, { config, filledElsewhere: 3_000 });
    expect(await commit(roomy, entry("a", 0))).toEqual(["NONE"]);
    expect(await commit(full, entry("a", 0))).toEqual(["THROTTLING_QUOTA_EXCEEDED"]);
  });

  it("are the members' business while there are members", async () => {
    const broker = await brokerWith({ a: 1 });
    const x = new TestMember(broker, "x");
    await converge(x);
    expect(await commit(broker, entry("a", 0))).toEqual(["NON_EMPTY_GROUP"]);
    await x.leave();
    expect(await commit(broker, entry("a", 0))).toEqual(["NONE"]);
  });
});

describe("a member's commits", () => {
  it("are good while the partition is its own, also when the epoch has changed", async () => {
    const broker = await brokerWith({ a: 2 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x);
    x.isQuick = false;
    await y.beat();
    expect(await x.commit("a1", 1)).toBe("NONE");
    await x.beat();
    expect(await x.commit("a1", 2)).toBe("NONE");
    x.releasing.clear();
    await converge(x, y);
    expect(await x.commit("a1", 3, 2)).toBe("FENCED_MEMBER_EPOCH");
    expect(await committed(broker)).toEqual({ a1: 2 });
  });

  it("are refused with the epoch of an earlier time", async () => {
    const broker = await brokerWith({ a: 2 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x);
    const before = x.has.get("a1");
    await converge(x, y);
    await y.leave();
    expect(await converge(x)).toEqual({ x: "a0 a1" });
    expect(await x.commit("a1", 1, before)).toBe("FENCED_MEMBER_EPOCH");
    expect(await x.commit("a1", 1)).toBe("NONE");
    expect(await x.commit("a1", 1, x.epoch + 1)).toBe("FENCED_MEMBER_EPOCH");
  });

  it("change nothing when they come late, on a connection that it has given up", async () => {
    const broker = await brokerWith({ a: 1 });
    const x = new TestMember(broker, "x");
    await converge(x);
    const old = x.connection;
    x.connection = broker.connect();
    await x.commit("a0", 20);
    x.connection = old;
    expect(await x.commit("a0", 10)).toBe("NETWORK_EXCEPTION");
    expect(await committed(broker)).toEqual({ a0: 20 });
  });
});

describe("offsets go", () => {
  it("with their group, which has no members then", async () => {
    const broker = await brokerWith({ a: 2_500 });
    const x = new TestMember(broker, "x");
    await converge(x);
    expect((await broker.settle(broker.groups.delete("g"))).answer?.errorCode).toBe(68);
    await x.leave();
    const entries = Array.from({ length: 2_500 }, (_, partition) => entry("a", partition));
    await commit(broker, ...entries);
    expect((await broker.settle(broker.groups.delete("g"))).answer?.errorCode).toBe(0);
    expect(await committed(broker)).toEqual({});
    expect((await broker.settle(broker.groups.delete("g"))).answer?.errorCode).toBe(69);
  });

  it("alone, and chosen again if a member has joined meanwhile", async () => {
    const broker = await brokerWith({ a: 3 });
    await commit(broker, entry("a", 0), entry("a", 1));
    const partitionsAt = (...all: number[]) =>
      all.map((partition) => ({ topicId: topicIdOf("a"), partition }));
    await broker.settle(broker.groups.deleteOffsets("g", () => partitionsAt(1, 2)));
    expect(await committed(broker)).toEqual({ a0: 5 });
    const memberCounts: number[] = [];
    const deleting = broker.groups.deleteOffsets("g", ({ members }) => {
      memberCounts.push(members.length);
      return members.length === 0 ? partitionsAt(0) : [];
    });
    await converge(new TestMember(broker, "x"));
    await broker.settle(deleting);
    expect([memberCounts, await committed(broker)]).toEqual([[0, 1], { a0: 5 }]);
  });

  it("with their topic", async () => {
    const broker = await brokerWith({ a: 2, b: 1 });
    await commit(broker, entry("a", 0), entry("a", 1), entry("b", 0));
    expect(broker.groups.topicsWithOffsets()).toEqual(new Set([topicIdOf("a"), topicIdOf("b")]));
    await broker.settle(broker.groups.topicsRemoved([topicIdOf("a")]));
    expect(await committed(broker)).toEqual({ b0: 5 });
  });
});

describe("offsets expire", () => {
  const hourMs = 3_600_000;
  const dayMs = 24 * hourMs;

  it("7 days after the last commit of a group without members", async () => {
    const broker = await brokerWith({ a: 2 });
    await commit(broker, entry("a", 0));
    await broker.advance(3 * dayMs);
    await commit(broker, entry("a", 1));
    await broker.advance(4 * dayMs - hourMs);
    expect(await committed(broker)).toEqual({ a0: 5, a1: 5 });
    await broker.advance(2 * hourMs);
    expect(await committed(broker)).toEqual({ a1: 5 });
    await broker.advance(3 * dayMs);
    expect((await broker.settle(broker.groups.list())).answer?.groups).toEqual([]);
  });

  it("never while there are members", async () => {
    const broker = await brokerWith({ a: 1 });
    const x = new TestMember(broker, "x", { sessionTimeoutMs: 1_800_000 });
    await converge(x);
    await x.commit("a0", 5);
    for (let elapsedMs = 0; elapsedMs < 8 * dayMs; elapsedMs += hourMs / 3) {
      await broker.advance(hourMs / 3);
      await x.beat();
    }
    expect(await committed(broker)).toEqual({ a0: 5 });
    await x.leave();
    await broker.advance(7 * dayMs - hourMs);
    expect(await committed(broker)).toEqual({ a0: 5 });
    await broker.advance(2 * hourMs);
    expect(await committed(broker)).toEqual({});
  });

  it("not because the wall clock jumped, for an hour", async () => {
    const broker = await brokerWith({ a: 1 });
    await broker.advance(2 * hourMs);
    await commit(broker, entry("a", 0));
    broker.runtime.clock.jump(30 * dayMs);
    await broker.advance(hourMs - 1);
    expect(await committed(broker)).toEqual({ a0: 5 });
    broker.runtime.clock.jump(-30 * dayMs);
    await broker.advance(6 * dayMs);
    expect(await committed(broker)).toEqual({ a0: 5 });
  });
});
