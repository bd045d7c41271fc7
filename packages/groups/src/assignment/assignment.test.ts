import { MillraceError } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { brokerWith } from "../test-support/model-broker.js";
import { converge, TestMember } from "../test-support/test-member.js";

describe("assignments", () => {
  it("come at most once in an interval, so that a fleet that starts does not shuffle", async () => {
    const broker = await brokerWith({ a: 4 }, { config: { assignmentIntervalMs: 200 } });
    const members = ["x", "y", "z"].map((id) => new TestMember(broker, id));
    const [x, y, z] = members as [TestMember, TestMember, TestMember];
    expect(await converge(x)).toEqual({ x: "a0 a1 a2 a3" });
    expect(await converge(x, y, z)).toEqual({ x: "a0 a1 a2 a3", y: "", z: "" });
    await broker.advance(200);
    expect(await converge(x, y, z)).toEqual({ x: "a0 a1", y: "a2", z: "a3" });
  });

  it("use the assignor that most members ask for", async () => {
    const broker = await brokerWith({ a: 4 });
    const range = { assignor: "range" };
    const members = [
      new TestMember(broker, "x", range),
      new TestMember(broker, "y", range),
      new TestMember(broker, "z", { assignor: "roundrobin" }),
    ];
    expect(await converge(...members)).toEqual({ x: "a0 a1", y: "a2", z: "a3" });
    expect((await broker.settle(broker.groups.describe("g"))).answer?.assignor).toBe("range");
  });

  it("leave a partition where it is when its next owner has gone meanwhile", async () => {
    const broker = await brokerWith({ a: 4 });
    const [x, y] = [new TestMember(broker, "x"), new TestMember(broker, "y")];
    await converge(x);
    x.isQuick = false;
    await converge(x, y);
    const since = x.releasing.get("a3");
    await y.leave();
    expect(await converge(x)).toEqual({ x: "a0 a1 a2 a3" });
    expect(x.has.get("a3")).toBe(since);
  });

  it("are made again when the log refused them", async () => {
    const broker = await brokerWith({ a: 2 });
    const x = new TestMember(broker, "x");
    await x.beat();
    await converge(x);
    const y = new TestMember(broker, "y");
    broker.commits = false;
    const joining = broker.groups.heartbeat(y.request(), y.connection);
    broker.runtime.clock.turn();
    broker.log.commit();
    broker.log.refusal = new MillraceError("STORAGE_FULL");
    expect((await broker.settle(joining)).answer?.memberEpoch).toBeGreaterThan(0);
    broker.commits = true;
    await broker.settle();
    broker.log.refusal = undefined;
    await broker.advance(2_000);
    expect(await converge(x, y)).toEqual({ x: "a0", y: "a1" });
  });

  it("are made again when the log refused a piece, and the last one changed nothing", async () => {
    const broker = await brokerWith({ a: 2, b: 20_000 });
    const x = new TestMember(broker, "x");
    await converge(x);
    const y = new TestMember(broker, "y", { topics: ["b"] });
    await broker.settle(broker.groups.heartbeat(y.request(), y.connection));
    broker.log.refusal = new MillraceError("STORAGE_FULL");
    await broker.changeTopic("a", 3);
    broker.log.refusal = undefined;
    await broker.advance(2_000);
    expect(await converge(x)).toEqual({ x: "a0 a1 a2" });
  });

  it("of many partitions take several records, and reach each member", async () => {
    const broker = await brokerWith({ a: 30_000, b: 30_000 });
    const members = ["x", "y", "z"].map((id) => new TestMember(broker, id, { topics: ["a", "b"] }));
    for (const member of members) {
      broker.groups.heartbeat(member.request(), member.connection).catch(() => undefined);
    }
    await broker.settle();
    const { answer } = await broker.settle(broker.groups.describe("g"));
    expect(answer?.state).toBe("stable");
    const counts = answer?.members.map(({ partitions }) =>
      partitions.reduce((sum, list) => sum + list.partitions.length, 0),
    );
    expect(counts).toEqual([20_000, 20_000, 20_000]);
  });
});
