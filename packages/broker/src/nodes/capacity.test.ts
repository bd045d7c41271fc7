import { expect, it } from "vitest";
import { Capacity, cachedFilesMax } from "./capacity.js";

const MIB = 2 ** 20;

function capacityWith({ files = undefined, liveMib = undefined }) {
  const now = {
    replicas: 0,
    connections: 0,
    indexMib: 0,
    heap: liveMib && { liveBytes: liveMib * MIB, limitBytes: 100 * MIB },
  };
  const capacity = new Capacity({
    limits: { openFilesMax: () => files, heap: () => now.heap },
    replicaCount: () => now.replicas,
    connectionCount: () => now.connections,
    indexBytes: () => now.indexMib * MIB,
  });
  return { capacity, now };
}

it("refuses nothing without known limits", () => {
  const { capacity } = capacityWith({});
  expect(capacity.room).toBeUndefined();
  expect(capacity.connectionsMax).toBe(Number.POSITIVE_INFINITY);
  expect(capacity.memoryProblem("stored")).toBeUndefined();
  expect(capacity.shares).toEqual({ files: 0, memory: 0 });
});

it.each([256, 1_024, 4_096, 65_536])(
  "fits partitions, clients and caches into %i files, in either order",
  (files) => {
    const unshared = cachedFilesMax(files) + 64;
    const first = capacityWith({ files });
    first.now.replicas = first.capacity.room.replicasMax;
    expect(first.capacity.shares.files).toBe(1);
    expect(first.capacity.connectionsMax).toBeGreaterThanOrEqual(16);
    expect(first.now.replicas + first.capacity.connectionsMax + unshared).toBeLessThanOrEqual(
      files,
    );

    const second = capacityWith({ files });
    second.now.connections = second.capacity.connectionsMax;
    expect(second.capacity.room).toMatchObject({ replicasMax: 0, bound: "files" });
    expect(second.now.connections + unshared).toBeLessThanOrEqual(files);
  },
);

it("counts the replicas that came after the last collection against the memory", () => {
  const { capacity, now } = capacityWith({ liveMib: 60 });
  const { replicasMax, bound } = capacity.room;
  expect(bound).toBe("memory");
  now.replicas = 500;
  expect(capacity.room.replicasMax).toBe(replicasMax);
  now.heap = { ...now.heap };
  expect(capacity.room.replicasMax).toBe(replicasMax + 500);
});

it("refuses stored things first, then clients, and always lets some connect", () => {
  const stored = capacityWith({ files: 65_536, liveMib: 75 }).capacity;
  expect(stored.room).toMatchObject({ replicasMax: 0, isMemoryFull: true });
  expect(stored.memoryProblem("held")).toBeUndefined();
  expect(stored.connectionsMax).toBeGreaterThan(60_000);

  const held = capacityWith({ files: 65_536, liveMib: 90 }).capacity;
  expect(held.memoryProblem("held")).toContain("90 of the 100 MiB");
  expect(held.connectionsMax).toBe(256);
});

it("lets an operator and other nodes connect when many clients have filled the memory", () => {
  const { capacity, now } = capacityWith({ files: 65_536, liveMib: 90 });
  now.connections = 5_000;
  expect(capacity.connectionsMax).toBe(5_256);
  now.connections = 5_256;
  expect(capacity.connectionsMax).toBe(5_256);
  expect(capacity.socketsMax).toBeGreaterThan(60_000);

  now.heap = { ...now.heap, liveBytes: 0 };
  expect(capacity.connectionsMax).toBeGreaterThan(60_000);
});

it("counts half of the delay log's index against the heap", () => {
  const { capacity, now } = capacityWith({ liveMib: 20 });
  now.indexMib = 99;
  expect(capacity.memoryProblem("stored")).toBeUndefined();
  now.indexMib = 100;
  expect(capacity.memoryProblem("stored")).toContain("70 of the 100 MiB");
  expect(capacity.shares.memory).toBeCloseTo(1);
});
