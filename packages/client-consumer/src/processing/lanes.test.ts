import * as fc from "fast-check";
import { afterEach, expect, it, vi } from "vitest";
import { ConsumerRecord } from "../consumer-record.js";
import { PartitionState } from "../partitions/partition-state.js";
import { KeyLanes } from "./lanes.js";

const states = [0, 1].map((number) => new PartitionState("t", "id", number));

afterEach(() => vi.restoreAllMocks());

const recordOf = (bytes) =>
  new ConsumerRecord(
    { topic: "t", partition: 0 },
    {
      offset: 0,
      timestamp: 0,
      bytes: bytes ?? new Uint8Array(),
      keyStart: 0,
      keyLength: bytes?.length ?? -1,
      valueStart: bytes?.length ?? 0,
      valueLength: -1,
      end: bytes?.length ?? 0,
    },
  );

it.each(["differ", "collide"])("is a map from partition and key if hashes %s", (hashes) => {
  if (hashes === "collide") {
    vi.spyOn(ConsumerRecord, "keyHashOf").mockImplementation((record) => record.key.length);
  }
  const step = fc.tuple(fc.nat(1), fc.nat(300), fc.boolean());
  return fc.assert(
    fc.property(fc.array(step, { maxLength: 600, size: "max" }), (steps) => {
      const lanes = new KeyLanes();
      const model = new Map();
      const known = new Set();
      for (const [partition, key, isDeleted] of steps) {
        const name = `${partition}/${key}`;
        const lane = lanes.of(states[partition], recordOf(new TextEncoder().encode(key)));
        expect(model.has(name) ? model.get(name) === lane : !known.has(lane)).toBe(true);
        known.add(lane);
        model.set(name, lane);
        if (isDeleted) {
          lanes.delete(lane);
          model.delete(name);
        }
      }
    }),
  );
});

it("tells binary keys apart, and orders no records without a key", () => {
  const lanes = new KeyLanes();
  const keys = [Uint8Array.of(0, 128), Uint8Array.of(0, 129), null, null, Uint8Array.of(0, 128)];
  expect(new Set(keys.map((key) => lanes.of(states[0], recordOf(key)))).size).toBe(4);
});
