import { expect, it } from "vitest";
import { BatchBuffers } from "./batch-buffers.js";
import { BUSY_KEPT_SHARE, SpareMemory } from "./spare-memory.js";

const KIB = 1024;
const BATCH_BYTES = 64 * KIB;

function create() {
  const space = { capacityBytes: 1024 * KIB, usedBytes: 0 };
  const buffers = new BatchBuffers(space.capacityBytes * BUSY_KEPT_SHARE);
  const timers = new Set<() => void>();
  const clock = {
    setTimer: (_: number, ring: () => void) => {
      timers.add(ring);
      return { cancel: () => void timers.delete(ring) };
    },
  };
  const spare = new SpareMemory({ buffers, space, clock });
  return {
    buffers,
    space,
    spare,
    timers,
    burst(batchCount: number) {
      const taken = Array.from({ length: batchCount }, () => buffers.take(BATCH_BYTES));
      for (const buffer of taken) {
        buffers.give(buffer);
        spare.batchEnded();
      }
      return taken;
    },
    passSecond() {
      for (const ring of [...timers]) {
        timers.delete(ring);
        ring();
      }
    },
  };
}

it("needs no fresh memory for bursts of half the buffer", () => {
  const { burst, passSecond } = create();
  const used = new Set<Uint8Array>();
  for (let second = 0; second < 5; second++) {
    for (const buffer of burst(8)) {
      used.add(buffer);
    }
    passSecond();
  }
  expect(used.size).toBe(8);
});

it("keeps half the buffer after a burst that filled it", () => {
  const { buffers, burst } = create();
  burst(16);
  expect(buffers.keptBytes).toBe(512 * KIB);
});

it.each([0, 1])("returns to a quarter of the buffer at %i batches a second", (batchCount) => {
  const { buffers, burst, passSecond, timers } = create();
  burst(8);
  for (let second = 0; second < 2; second++) {
    burst(batchCount);
    passSecond();
  }
  expect(buffers.keptBytes).toBe(256 * KIB);
  expect(timers.size).toBe(0);
});

it("keeps only a quarter beside a full buffer", () => {
  const { buffers, burst, space } = create();
  space.usedBytes = space.capacityBytes;
  burst(8);
  expect(buffers.keptBytes).toBe(256 * KIB);
});

it("leaves no memory and no timer when it closes", () => {
  const { buffers, burst, spare, timers } = create();
  burst(8);
  spare.close();
  burst(8);
  expect([buffers.keptBytes, timers.size]).toEqual([0, 0]);
});
