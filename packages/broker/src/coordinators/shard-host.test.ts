import type { StateMachine, StoreMap } from "@millrace/coordinator";
import {
  decodeCbor,
  encodeCbor,
  type Infer,
  integer,
  map,
  partitionForKey,
  text,
} from "@millrace/protocol";
import { afterEach, describe, expect, it, vi } from "vitest";
import { SimulatedCluster } from "../testing/simulated-cluster.js";
import { ShardHosts } from "./shard-hosts.js";

const addition = map({ name: text(), amount: integer() });
type Addition = Infer<typeof addition>;
type Total = { name: string; total: number };

/** Named counters that cannot become negative. */
const counters: StateMachine<StoreMap<string, number>, Addition, number, Total> = {
  notLeader: "NOT_COORDINATOR",
  codec: {
    encode: ({ name, total }) => ({ key: encodeCbor(name), value: encodeCbor(total) }),
    decode: (key, value) => ({
      name: decodeCbor(key as Uint8Array) as string,
      total: decodeCbor(value as Uint8Array) as number,
    }),
  },
  create: (store) => store.map("totals"),
  decide(totals, { amount, name }) {
    const total = (totals.get(name) ?? 0) + amount;
    return total < 0
      ? { error: "POLICY_VIOLATION", message: `${name} would be negative` }
      : { answer: total, records: [{ name, total }] };
  },
  apply: (totals, { name, total }) => totals.set(name, total),
  lead: () => ({ answer: undefined }),
};

const partitionOf = (name: string) => (count: number) =>
  partitionForKey(new TextEncoder().encode(name), count);

const hostCounters = (shards: ShardHosts) =>
  shards.add({
    subject: "counters",
    topic: "__counters",
    partitions: 3,
    machines: (shard) => ({ counters: shard.host(counters) }),
    commands: {
      request: addition,
      response: () => integer(),
      partitionOf: ({ name }, count) => partitionOf(name)(count),
      execute: (machines, request) => machines.counters.submit(request),
    },
  });

/** Runs three brokers, and hands out their `ShardHosts` by node id. */
function withCluster(test: (cluster: SimulatedCluster, shards: ShardHosts[]) => Promise<void>) {
  const add = vi.spyOn(ShardHosts.prototype, "add");
  return SimulatedCluster.run((cluster) =>
    test(cluster, [...new Set(add.mock.contexts as ShardHosts[])]),
  );
}

/** Repeats a call while it fails with a retriable error. */
async function retried<T>(cluster: SimulatedCluster, call: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      if (!(error as { retriable?: boolean }).retriable || attempt === 100) {
        throw error;
      }
      await cluster.simulation.sleep(50);
    }
  }
}

afterEach(() => {
  vi.restoreAllMocks();
});

describe("a state machine on its own topic", () => {
  it("takes commands on every node, and keeps its state when its leader dies", () =>
    withCluster(async (cluster, shards) => {
      const hosts = shards.map(hostCounters);
      const [first] = hosts as [(typeof hosts)[number]];
      // The controller runs on node 0, so the counter must live elsewhere.
      let name = "";
      let leader = 0;
      for (let count = 0; leader === 0; count++) {
        name = `counter-${count}`;
        leader = await retried(cluster, () => first.locate(partitionOf(name)));
      }
      const totals = [];
      for (const host of hosts) {
        totals.push(await retried(cluster, () => host.submit({ name, amount: 5 })));
      }
      expect(totals).toEqual([5, 10, 15]);
      await expect(first.submit({ name, amount: -16 })).rejects.toMatchObject({
        code: "POLICY_VIOLATION",
      });
      expect(() => first.local(partitionOf(name))).toThrow(
        expect.objectContaining({ code: "NOT_COORDINATOR" }),
      );

      await cluster.kill(leader);
      expect(await retried(cluster, () => first.submit({ name, amount: 1 }))).toBe(16);
      expect(await first.locate(partitionOf(name))).not.toBe(leader);
    }));

  it("is named in every broker's health while it loads slowly, and keeps its broker ready", () =>
    withCluster(async (cluster, shards) => {
      const [first] = shards.map(hostCounters) as [ReturnType<typeof hostCounters>];
      const names = ["a", "b", "c", "d", "e", "f"];
      for (const name of names) {
        await retried(cluster, () => first.submit({ name, amount: 5 }));
      }
      for (const nodeId of [0, 2]) {
        cluster.simulation.node(`node-${nodeId}`).disk.impair({ kind: "read", delayMs: 2_800 });
      }
      await cluster.kill(1);
      const healths = () => [...cluster.nodes.values()].map(({ broker }) => broker.health());
      const loading = () =>
        healths().map(({ problems = [] }) => problems.filter(({ code }) => code === "loading"));
      await cluster.simulation.sleep(2_500);
      const named = [{ severity: "warning", message: expect.stringContaining("__counters-") }];
      expect(loading()).toMatchObject([named, named]);
      expect(healths()).toMatchObject([{ coordinatorsLoading: 0 }, { coordinatorsLoading: 0 }]);
      await cluster.simulation.sleep(10_000);
      expect(loading()).toEqual([[], []]);
    }));

  it("refuses a malformed command, an unknown topic and a second host", () =>
    withCluster(async (_, all) => {
      const shards = all[0] as ShardHosts;
      const command = encodeCbor({ name: "a", amount: "five" });
      await expect(shards.serve({ topic: "__counters", command })).rejects.toMatchObject({
        code: "UNSUPPORTED_VERSION",
      });
      hostCounters(shards);
      await expect(shards.serve({ topic: "__counters", command })).rejects.toMatchObject({
        code: "INVALID_REQUEST",
        details: { path: "amount" },
      });
      expect(() => hostCounters(shards)).toThrow("__counters");
    }));
});
