import { MillraceError } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { brokerWith } from "../test-support/model-broker.js";
import { converge, TestMember } from "../test-support/test-member.js";

describe("members of a group", () => {
  it("share the partitions, and take over step by step", async () => {
    const broker = await brokerWith({ a: 4 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    expect(await converge(x)).toEqual({ x: "a0 a1 a2 a3" });
    x.isQuick = false;
    await y.beat();
    await x.beat();
    expect([...x.has.keys(), ...x.releasing.keys()]).toEqual(["a0", "a1", "a2", "a3"]);
    expect(await converge(x, y)).toEqual({ x: "a0 a1", y: "" });
    x.releasing.delete("a2");
    expect(await converge(x, y)).toEqual({ x: "a0 a1", y: "a2" });
    x.releasing.delete("a3");
    expect(await converge(x, y)).toEqual({ x: "a0 a1", y: "a2 a3" });
  });

  it("keep a partition and its epoch when it comes back before they have released it", async () => {
    const broker = await brokerWith({ a: 2 });
    const x = new TestMember(broker, "x", { rebalanceTimeoutMs: 10_000 });
    const y = new TestMember(broker, "y");
    await converge(x);
    const before = new Map(x.has);
    x.isQuick = false;
    expect(await converge(x, y)).toEqual({ x: "a0", y: "" });
    await y.leave();
    await converge(x);
    expect(x.has).toEqual(before);
    // The timeout of the abandoned release takes nothing away.
    await broker.advance(10_000);
    expect(await x.commit("a1", 5)).toBe("NONE");
  });

  it("hear at once what concerns them, and nothing else", async () => {
    const broker = await brokerWith({ a: 2, b: 2 });
    const x = new TestMember(broker, "x");
    const other = new TestMember(broker, "other", { topics: ["b"] });
    await converge(x, other);
    const [waiting, otherWaiting] = [await x.wait(), await other.wait()];
    expect([waiting, otherWaiting]).toEqual([{}, {}]);
    await new TestMember(broker, "y").beat();
    await broker.settle();
    expect(waiting.answer?.partitions.map(({ partitions }) => partitions)).toEqual([[0]]);
    expect(otherWaiting).toEqual({});
    await broker.advance(10_000);
    expect(otherWaiting.answer?.memberEpoch).toBe(other.epoch);
  });

  it("say while a heartbeat waits that they gave something up", async () => {
    const broker = await brokerWith({ a: 2 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x);
    x.isQuick = false;
    await y.beat();
    await x.beat();
    const [old, waiting] = [await x.wait(), await y.wait()];
    x.releasing.clear();
    const next = await x.wait();
    expect(old.answer?.memberEpoch).toBe(x.epoch);
    expect(next).toEqual({});
    expect(waiting.answer?.partitions).toHaveLength(1);
  });

  it("keep what they have when an answer was lost, and hear it again", async () => {
    const broker = await brokerWith({ a: 2 });
    const x = new TestMember(broker, "x");
    await x.beat();
    await x.wait();
    expect(x.epoch).toBe(1);
    expect(await converge(x)).toEqual({ x: "a0 a1" });
  });

  it("lose nothing by a heartbeat from before they knew of it", async () => {
    const broker = await brokerWith({ a: 2 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x);
    await y.beat();
    await x.beat();
    // x said that it has a0 only, and y gets a1. It does not know yet when y's neighbour leaves again.
    const before = y.request(0);
    await broker.settle();
    await x.leave();
    await new TestMember(broker, "z").beat();
    await broker.settle(broker.groups.heartbeat(before, y.connection));
    const group = await broker.groups.describe("g");
    const held = group.members.find(({ memberId }) => memberId === "y")?.partitions;
    expect(held?.[0]?.partitions).toContain(1);
  });
});

describe("sessions", () => {
  it("end 30 s after the last request", async () => {
    const broker = await brokerWith({ a: 1 });
    const x = new TestMember(broker, "x");
    await converge(x);
    await broker.advance(29_999);
    expect(await x.commit("a0", 5)).toBe("NONE");
    await broker.advance(29_999);
    expect(await x.beat()).toBeUndefined();
    await broker.advance(30_000);
    expect(await x.beat()).toBe("UNKNOWN_MEMBER_ID");
    expect(await x.commit("a0", 6)).toBe("UNKNOWN_MEMBER_ID");
  });

  it("end 2 s after the connection broke, unless the member comes back", async () => {
    const broker = await brokerWith({ a: 2 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x, y);
    x.connection.close();
    y.connection.close();
    await broker.advance(1_900);
    x.connection = broker.connect();
    await x.beat();
    await broker.advance(100);
    expect(await converge(x)).toEqual({ x: "a0 a1" });
    y.connection = broker.connect();
    expect(await y.beat()).toBe("UNKNOWN_MEMBER_ID");
  });

  it("do not end because the disk is full", async () => {
    const broker = await brokerWith({ a: 2 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x);
    await y.beat();
    broker.log.refusal = new MillraceError("STORAGE_FULL");
    await x.beat();
    for (let elapsedMs = 0; elapsedMs < 40_000; elapsedMs += 10_000) {
      expect(await x.beat()).toBe("STORAGE_FULL");
      expect(await x.commit("a0", 5)).toBe("STORAGE_FULL");
      await y.beat();
      await broker.advance(10_000);
    }
    broker.log.refusal = undefined;
    await broker.advance(2_000);
    expect(await converge(x, y)).toEqual({ x: "a0", y: "a1" });
  });

  it("begin again when another broker coordinates", async () => {
    const first = await brokerWith({ a: 2 });
    const x = new TestMember(first, "x");
    await converge(x);
    first.log.changeLeader();
    const second = await brokerWith({ a: 2 }, { log: first.log });
    await second.advance(29_999);
    const { answer } = await second.settle(second.groups.heartbeat(x.request(), second.connect()));
    expect(answer).toMatchObject({ memberEpoch: x.epoch, partitions: [{ partitions: [0, 1] }] });
  });

  it("do not depend on how long a member takes to give something up, but that has an end", async () => {
    const broker = await brokerWith({ a: 2 });
    const x = new TestMember(broker, "x", { rebalanceTimeoutMs: 60_000 });
    const y = new TestMember(broker, "y");
    await converge(x);
    x.isQuick = false;
    await y.beat();
    await x.beat();
    for (let elapsedMs = 0; elapsedMs < 59_000; elapsedMs += 5_900) {
      await broker.advance(5_900);
      await converge(x, y);
    }
    expect(await x.commit("a1", 7)).toBe("NONE");
    expect(y.has.size).toBe(0);
    await broker.advance(1_000);
    expect(await converge(x, y)).toEqual({ x: "a0", y: "a1" });
    expect(await x.commit("a1", 8)).toBe("FENCED_MEMBER_EPOCH");
    expect(await x.commit("a0", 8)).toBe("NONE");
  });
});

describe("a member that says that it has what it had", () => {
  it("gives nothing up by that", async () => {
    const broker = await brokerWith({ a: 2 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x);
    x.isQuick = false;
    await converge(x, y);
    const request = { ...x.request(), partitions: null };
    await broker.settle(broker.groups.heartbeat(request, x.connection));
    expect((await converge(y))["y"]).toBe("");
    x.isQuick = true;
    x.releasing.clear();
    expect(await converge(x, y)).toEqual({ x: "a0", y: "a1" });
  });
});

describe("a member that asks for weeks to give up a partition", () => {
  it("has half an hour", async () => {
    const broker = await brokerWith({ a: 2 });
    const settings = { sessionTimeoutMs: 1_800_000, rebalanceTimeoutMs: 2 ** 31 - 1 };
    const [x, y] = [new TestMember(broker, "x", settings), new TestMember(broker, "y", settings)];
    await converge(x);
    x.isQuick = false;
    await converge(x, y);
    await broker.advance(1_799_000);
    expect((await converge(x, y))["y"]).toBe("");
    await broker.advance(1_000);
    expect((await converge(x, y))["y"]).toBe("a1");
  });
});

describe("a member that is told to give up other partitions than before", () => {
  it("gets the whole time for them", async () => {
    const broker = await brokerWith({ a: 2, b: 2 });
    const x = new TestMember(broker, "x", { topics: ["a", "b"], rebalanceTimeoutMs: 10_000 });
    await converge(x);
    x.isQuick = false;
    const change = async (...topics: readonly string[]): Promise<void> => {
      x.settings = { ...x.settings, topics };
      const request = { ...x.request(), settings: x.settings };
      await broker.settle(broker.groups.heartbeat(request, x.connection));
      await x.beat();
    };
    await change("a");
    await broker.advance(9_000);
    await change("b");
    await broker.advance(9_000);
    expect(await x.commit("a0", 5)).toBe("NONE");
    await broker.advance(1_000);
    expect(await x.commit("a0", 6)).toBe("FENCED_MEMBER_EPOCH");
  });
});

describe("a coordinator that was started again", () => {
  it.each([
    { isAlone: true, waitMs: 5_000 },
    { isAlone: false, waitMs: 30_000 },
  ])(
    "waits $waitMs ms for members that do not come back (alone: $isAlone)",
    async ({ isAlone, waitMs }) => {
      const before = await brokerWith({ a: 2 });
      await converge(new TestMember(before, "gone"));
      const { log, runtime } = before;
      log.changeLeader(log.batchCount);
      const broker = await brokerWith({ a: 2 }, { log, runtime, isAlone });
      const x = new TestMember(broker, "x");
      await x.beat();
      await broker.advance(waitMs - 1);
      expect(await converge(x)).toEqual({ x: "" });
      await broker.advance(1);
      expect(await converge(x)).toEqual({ x: "a0 a1" });
    },
  );
});

describe("members with an instance id", () => {
  it("restart without moving anything", async () => {
    const broker = await brokerWith({ a: 4 });
    const settings = { instanceId: "one" };
    const [x, y] = [new TestMember(broker, "x", settings), new TestMember(broker, "y")];
    const before = await converge(x, y);
    await x.leave(true);
    x.connection.close();
    const waiting = await y.wait();
    await broker.advance(9_000);
    const successor = new TestMember(broker, "x2", settings);
    await successor.beat();
    expect([...successor.has.keys()].join(" ")).toBe(before["x"]);
    expect(waiting).toEqual({});
    x.connection = broker.connect();
    expect(await x.commit("a0", 5)).toBe("UNKNOWN_MEMBER_ID");
  });

  it("are not pushed out by a second process with the same id", async () => {
    const broker = await brokerWith({ a: 1 });
    const settings = { instanceId: "one" };
    const [x, twin] = [
      new TestMember(broker, "x", settings),
      new TestMember(broker, "y", settings),
    ];
    await converge(x);
    expect(await twin.beat()).toBe("UNRELEASED_INSTANCE_ID");
    x.connection.close();
    expect(await twin.beat()).toBeUndefined();
  });
});

describe("what a member may ask", () => {
  it.each([
    ["UNSUPPORTED_ASSIGNOR", { assignor: "mine" }],
    ["INVALID_SESSION_TIMEOUT", { sessionTimeoutMs: 5 }],
    ["INVALID_REQUEST", { pattern: "(a|b)" }],
    ["INVALID_REQUEST", { instanceId: "" }],
    ["INVALID_TOPIC_EXCEPTION", { topics: ["a b"] }],
  ])("%s: %o", async (error, settings) => {
    const broker = await brokerWith({ a: 1 });
    expect(await new TestMember(broker, "x", settings).beat()).toBe(error);
  });

  it("may be nothing: before it closes, it gives up each partition as soon as it is done", async () => {
    const broker = await brokerWith({ a: 2 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x, y);
    x.isQuick = false;
    const settings = { ...x.settings, topics: [] };
    await broker.settle(broker.groups.heartbeat({ ...x.request(), settings }, x.connection));
    await converge(x, y);
    expect(await x.commit("a0", 5)).toBe("NONE");
    x.releasing.clear();
    expect(await converge(x, y)).toEqual({ x: "", y: "a0 a1" });
  });

  it("is bounded by the size of a group", async () => {
    const broker = await brokerWith({ a: 1 }, { config: { groupSizeMax: 1 } });
    expect(await new TestMember(broker, "x").beat()).toBeUndefined();
    expect(await new TestMember(broker, "y").beat()).toBe("GROUP_MAX_SIZE_REACHED");
  });

  it("is bounded by the memory for all groups", async () => {
    const broker = await brokerWith({ a: 1 }, { config: { stateBytesMax: 4_000 } });
    const x = new TestMember(broker, "x");
    await converge(x);
    expect(await new TestMember(broker, "y").beat()).toBe("THROTTLING_QUOTA_EXCEEDED");
    await x.leave();
    expect(await new TestMember(broker, "y").beat()).toBeUndefined();
  });
});

describe("topics of a group", () => {
  it("may match a pattern, and are followed as they change", async () => {
    const broker = await brokerWith({ a: 1 });
    const x = new TestMember(broker, "x", { topics: [], pattern: "?" });
    expect(await converge(x)).toEqual({ x: "a0" });
    await broker.changeTopic("b", 2);
    await broker.changeTopic("__c", 2);
    expect(await converge(x)).toEqual({ x: "a0 b0 b1" });
    await broker.changeTopic("a", 2);
    expect(await converge(x)).toEqual({ x: "a0 a1 b0 b1" });
  });

  it("change when a member says so", async () => {
    const broker = await brokerWith({ a: 1, b: 1 });
    const x = new TestMember(broker, "x");
    await converge(x);
    const settings = { ...x.settings, topics: ["b"] };
    await broker.settle(broker.groups.heartbeat({ ...x.request(), settings }, x.connection));
    expect(await converge(x)).toEqual({ x: "b0" });
  });
});
