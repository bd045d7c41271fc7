import { createModelRuntime } from "@millrace/models/coordinator";
import { silentLogger } from "@millrace/runtime";
import { expect, it, vi } from "vitest";
import { ShardHost } from "./shard-host.js";

const config = { maxMessageBytes: 1_000, segmentBytes: 1_000 };
const log = { config, logStartOffset: 0, logEndOffset: 0, flushedOffset: 0 };
const partition = { topic: "__counters", partition: 0, highWatermark: 0, log };

/** Returns a host whose only partition gets its log when a caller waits for it. */
function setUp(onLoaded) {
  const led = new Map();
  let lead: (partition: object) => object;
  let lookup = { ok: false, error: "LEADER_NOT_AVAILABLE" };
  const partitions = {
    loads: { during: (_, reading) => reading },
    find: () => lookup,
    whileLeading(_, start) {
      lead = start;
      return led;
    },
    async whenReady() {
      lookup = { ok: true, partition };
      led.set(partition, lead(partition));
    },
  };
  const topicsByName = new Map([["__counters", { isInternal: true, partitions: [partition] }]]);
  const stalls = { blocked: vi.fn() };
  const runtime = { ...createModelRuntime(), logger: silentLogger, stalls };
  const machines = { counters: { run: vi.fn(), stop: vi.fn() } };
  const host = new ShardHost(
    { topic: "__counters", machines: () => machines, onLoaded },
    { controller: { image: { topicsByName } }, partitions, runtime },
  );
  return { load: () => host.whenLoaded(() => 0), led, stalls, topicsByName };
}

it("waits for a log that is being created, and refuses once the broker stops", async () => {
  const { led, load } = setUp();
  expect((await load()).counters.run).toHaveBeenCalledOnce();
  led.clear();
  await expect(load()).rejects.toMatchObject({ code: "COORDINATOR_NOT_AVAILABLE" });
});

it("does not wait for a topic that does not exist", async () => {
  const { load, topicsByName } = setUp();
  topicsByName.clear();
  await expect(load()).rejects.toMatchObject({ code: "NOT_COORDINATOR" });
});

it("stops the machines after a failed load, and names its cause in health", async () => {
  const cause = new Error("EIO");
  const { load, stalls } = setUp(() => Promise.reject(cause));
  expect((await load()).counters.stop).toHaveBeenCalledOnce();
  expect(stalls.blocked).toHaveBeenCalledWith(expect.anything(), cause);
});
