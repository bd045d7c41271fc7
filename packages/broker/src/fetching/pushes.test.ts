import { createModelRuntime } from "@millrace/models/coordinator";
import { withBudgets } from "@millrace/runtime";
import { describe, expect, it, vi } from "vitest";
import { STORED } from "../partitions/partition.js";
import { PushPosition } from "./push-position.js";
import { Pushes } from "./pushes.js";

describe("a round of pushes", () => {
  function setUp() {
    const runtime = createModelRuntime();
    const pushes = new Pushes({ runtime, controller: { subscribe: () => undefined } });
    const add = (serve) => pushes.add({ dueAtMs: Infinity, serve }, []);
    const turns = async (count) => {
      for (let turn = 0; turn < count; turn++) {
        runtime.clock.turn();
        await new Promise((resolve) => setImmediate(resolve));
      }
    };
    return { add, clock: runtime.clock, turns };
  }

  it("spreads its readers over turns of the event loop", () =>
    withBudgets(
      () => 2,
      async () => {
        const { add, turns } = setUp();
        const serve = vi.fn();
        for (let reader = 0; reader < 5; reader++) {
          add(serve);
        }
        for (const served of [2, 4, 5]) {
          await turns(1);
          expect(serve).toHaveBeenCalledTimes(served);
        }
      },
    ));

  it.each([
    [20, 20],
    [500, 100],
  ])("of %i ms is followed by a rest of %i ms", async (roundMs, restMs) => {
    const { add, clock, turns } = setUp();
    add(() => clock.pause(roundMs));
    await turns(2);
    const serve = vi.fn();
    add(serve);
    clock.advance(restMs - 1);
    await turns(2);
    expect(serve).not.toHaveBeenCalled();
    clock.advance(1);
    await turns(1);
    expect(serve).toHaveBeenCalledOnce();
  });
});

describe("a push gives way to an ordinary fetch, and releases what it has read,", () => {
  const partition = {
    isLeading: true,
    leaderEpoch: 0,
    log: {},
    wholeLog: { isRemote: () => false },
    offsetProblem: () => undefined,
    availableBytes: () => 100,
    readableEnd: () => 1,
  };
  const newSlice = () => ({ sizeBytes: 100, nextOffset: 1, release: vi.fn() });

  function pushOf(...reads) {
    const places = reads.map((read) => ({
      partition: { ...partition, read },
      leaderEpoch: 0,
      offset: 0,
    }));
    return new PushPosition(places, STORED).pushIn({ nowMs: 0 }, { readBytes: { tail: 0 } });
  }

  it("if a read needs the disk", async () => {
    const slice = newSlice();
    const fromDisk = Promise.resolve(slice);
    expect(pushOf(() => fromDisk)).toBeUndefined();
    await fromDisk;
    expect(slice.release).toHaveBeenCalledOnce();
  });

  it("if a read fails", () => {
    const slice = newSlice();
    const fail = () => {
      throw new Error("the log is offline");
    };
    expect(pushOf(() => slice, fail)).toBeUndefined();
    expect(slice.release).toHaveBeenCalledOnce();
  });
});
