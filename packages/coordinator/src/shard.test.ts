import { ModelLog } from "@millrace/models/coordinator";
import { MillraceError } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import type { ReplicatedLogEvents } from "./replicated-log.js";
import { acquire, lead, look } from "./test-support/lead.js";
import { SESSION_MS } from "./test-support/leases.js";

describe("a shard", () => {
  it("answers when the log has committed the records, and applies them at once", async () => {
    const { log, leases, submit, settled } = await lead();
    const outcome = submit(acquire("x"));
    expect(leases.state.leases.get("a")?.holder).toBe("x");
    await settled();
    expect(outcome).toEqual({});
    log.commit();
    await settled();
    expect(outcome.answer).toEqual({ holder: null, offset: -1 });
  });

  it("writes the records of one turn as one batch", async () => {
    const { log, submit, settled } = await lead();
    submit(acquire("x", "a"));
    submit(acquire("x", "b"));
    submit(acquire("x", "c"));
    await settled();
    expect([log.batchCount, log.endOffset]).toEqual([1, 3]);
  });

  it("holds an answer until what it has seen is committed", async () => {
    const { log, submit, settled } = await lead();
    expect(submit(look())).toEqual({});
    submit(acquire("x"));
    const seen = submit(look());
    await settled();
    expect(seen).toEqual({});
    log.commit();
    await settled();
    expect(seen.answer).toEqual({ holder: "x", offset: 0 });
  });

  it("undoes what the log takes back, and decides again what only looked", async () => {
    const { log, leases, submit, settled } = await lead();
    const writer = submit(acquire("x"));
    const reader = submit(look());
    await settled();
    log.takeBack();
    await settled();
    expect(writer.error).toBe("STORAGE_FULL");
    expect(reader.answer).toEqual({ holder: null, offset: -1 });
    expect(leases.state.leases.size).toBe(0);
  });

  it("undoes what the log refuses at once", async () => {
    const { log, leases, submit, settled } = await lead();
    log.refusal = new MillraceError("STORAGE_FULL");
    const writer = submit(acquire("x"));
    await settled();
    expect(writer.error).toBe("STORAGE_FULL");
    expect(leases.state.leases.size).toBe(0);
  });

  it("lets what frees space through on a full disk, whatever came with it", async () => {
    const { log, submit, settled } = await lead();
    submit(acquire("x"));
    await settled();
    log.commit();
    log.refusal = new MillraceError("STORAGE_FULL");
    const needsRoom = submit(acquire("y", "b"));
    const frees = submit({ kind: "release", name: "a", holder: "x" });
    const needsRoomToo = submit(acquire("z", "c"));
    await settled();
    log.commit();
    await settled();
    expect([needsRoom.error, needsRoomToo.error]).toEqual(["STORAGE_FULL", "STORAGE_FULL"]);
    expect(frees.answer?.holder).toBe("x");
  });

  it("gives up when the log takes back what was loaded", async () => {
    const log = new ModelLog();
    const first = await lead(log);
    first.submit(acquire("x"));
    await first.settled();
    log.changeLeader(1);
    const heard: ReplicatedLogEvents[] = [];
    log.subscribe = (events) => {
      heard.push(events);
      return () => undefined;
    };
    const second = await lead(log);
    heard[0]?.onTakenBack(0, new MillraceError("KAFKA_STORAGE_ERROR"));
    const refused = second.submit(look());
    await second.settled();
    expect(refused.error).toBe("KAFKA_STORAGE_ERROR");
  });

  it("lets a command wait until its entry changes", async () => {
    const { clock, log, submit, settled } = await lead();
    submit(acquire("x"));
    const waiting = submit(acquire("y", "a", 1_000));
    const late = submit(acquire("z", "a", 200));
    await settled();
    log.commit();
    clock.advance(300);
    await settled();
    expect(late.error).toBe("REQUEST_TIMED_OUT");
    submit({ kind: "release", name: "a", holder: "x" });
    await settled();
    expect(waiting).toEqual({});
    log.commit();
    await settled();
    expect(waiting.answer).toEqual({ holder: null, offset: 1 });
  });

  it("decides the command of a timer, and not while its time is moved", async () => {
    const { clock, log, leases, submit, settled } = await lead();
    submit(acquire("x"));
    await settled();
    log.commit();
    clock.advance(SESSION_MS - 1);
    submit({ kind: "renew", name: "a", holder: "x" });
    clock.advance(SESSION_MS - 1);
    expect(leases.state.leases.get("a")?.holder).toBe("x");
    clock.advance(1);
    expect(leases.state.leases.get("a")?.holder).toBe(null);
  });

  it("reads what came in while the process stood still before a timer decides", async () => {
    const { clock, log, leases, submit, settled } = await lead();
    submit(acquire("x"));
    await settled();
    log.commit();
    clock.pause(SESSION_MS + 1);
    clock.turn();
    clock.turn(() => submit({ kind: "renew", name: "a", holder: "x" }));
    clock.settle();
    expect(leases.state.leases.get("a")?.holder).toBe("x");
  });

  it("gives every member a full session after a failover", async () => {
    const first = await lead();
    first.submit(acquire("x"));
    await first.settled();
    first.log.commit();
    first.log.changeLeader();
    const lost = first.submit(look());
    await first.settled();
    expect(lost.error).toBe("NOT_COORDINATOR");
    const second = await lead(first.log);
    second.clock.advance(SESSION_MS - 1);
    expect(second.leases.state.leases.get("a")?.holder).toBe("x");
    second.clock.advance(1);
    expect(second.leases.state.leases.get("a")?.holder).toBe(null);
  });
});
