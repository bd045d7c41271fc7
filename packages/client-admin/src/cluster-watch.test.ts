import { MillraceError } from "@millrace/protocol";
import { expect, test } from "vitest";
import type { NodeStats, TopicStats } from "./cluster/stats.js";
import { ClusterWatch } from "./cluster-watch.js";

const topic = (rest: Partial<TopicStats>): TopicStats =>
  ({ topicId: "t", name: "orders", state: "online", cleanupPolicy: "", ...rest }) as TopicStats;

/** A cluster whose nodes answer what `answers` says now; "gone": it does not. */
function watchOf(answers: Record<number, Partial<NodeStats> | "gone">): ClusterWatch {
  return new ClusterWatch({
    describeCluster: async () =>
      ({ brokers: Object.keys(answers).map((nodeId) => ({ nodeId: Number(nodeId) })) }) as never,
    describeStats: async ({ nodeId = 0 } = {}) => {
      const answer = answers[nodeId];
      if (answer === undefined || answer === "gone") {
        throw new Error("gone");
      }
      return { series: {}, topics: [], groups: [], nowMs: 0, ...answer } as never;
    },
  });
}

test("adds up what the nodes lead, and takes the worst of latencies", async () => {
  const traffic = await watchOf({
    0: {
      topics: [topic({ records: 3, lastAppendMs: 5, state: "quarantined" })],
      series: { requests: [-1, 4], produceP99Us: [-1, 100] },
    },
    1: {
      topics: [topic({ records: 4, lastAppendMs: 9, cleanupPolicy: "compact" })],
      series: { requests: [6], produceP99Us: [900] },
    },
    2: "gone",
  }).read();
  expect(traffic.topics).toMatchObject([
    { records: 7, lastAppendMs: 9, cleanupPolicy: "compact", state: "quarantined" },
  ]);
  expect(traffic.series("requests")).toEqual([Number.NaN, 10]);
  expect(traffic.series("produceP99Us")).toEqual([Number.NaN, 900]);
  expect(traffic.nodes.map((node) => node !== undefined)).toEqual([true, true, false]);
});

test("rates are what changed since the reading before, by the nodes' clock", async () => {
  const node = { nowMs: 1_000, topics: [topic({ appendedRecords: 100 })] };
  const answers = { 0: node };
  const watch = watchOf(answers);
  expect((await watch.read()).topics[0]?.recordsPerSecond).toBeUndefined();
  answers[0] = { nowMs: 3_000, topics: [topic({ appendedRecords: 500 })] };
  expect((await watch.read()).topics[0]?.recordsPerSecond).toBe(200);
  // A node that started again counts from 0.
  answers[0] = { nowMs: 4_000, topics: [topic({ appendedRecords: 10 })] };
  expect((await watch.read()).topics[0]?.recordsPerSecond).toBe(0);
});

test("fails when no node answers", async () => {
  await expect(watchOf({ 0: "gone" }).read()).rejects.toThrow("gone");
});

test("a silent node is waited for once, and counts again when it answers", async () => {
  let thaw: (stats: NodeStats) => void = () => undefined;
  const frozen = new Promise<NodeStats>((resolve) => {
    thaw = resolve;
  });
  const timeouts: (number | undefined)[] = [];
  const answer = (nodeId: number) => ({ nodeId, series: {}, topics: [], groups: [], nowMs: 0 });
  const watch = new ClusterWatch({
    describeCluster: async () => ({ brokers: [{ nodeId: 0 }, { nodeId: 1 }] }) as never,
    describeStats: async ({ nodeId = 0, timeoutMs } = {}) => {
      if (nodeId === 0) {
        return answer(0) as never;
      }
      timeouts.push(timeoutMs);
      if (timeouts.length === 1) {
        throw new Error("no response in time");
      }
      return await frozen;
    },
  });
  const heard = async () => (await watch.read()).nodes.map((node) => node?.nodeId);
  expect(await heard()).toEqual([0, undefined]);
  // This one ends although node 1 has not answered.
  expect(await heard()).toEqual([0, undefined]);
  expect(timeouts).toEqual([1_000, 5_000]);
  thaw(answer(1) as never);
  await new Promise(setImmediate);
  expect(await heard()).toEqual([0, 1]);
});

test("a cluster whose nodes are all slow gets more time", async () => {
  const watch = new ClusterWatch({
    describeCluster: async () => ({ brokers: [{ nodeId: 0 }, { nodeId: 1 }] }) as never,
    describeStats: async ({ nodeId, timeoutMs = 0 } = {}) => {
      if (timeoutMs < 2_000) {
        throw new Error("no response in time");
      }
      return { nodeId, series: {}, topics: [], groups: [], nowMs: 0 } as never;
    },
  });
  expect((await watch.read()).nodes).toMatchObject([{ nodeId: 0 }, { nodeId: 1 }]);
});

test("a refusal does not wait for a node that is down", async () => {
  const brokers = [{ nodeId: 0, state: "fenced" }, { nodeId: 1 }];
  const watch = new ClusterWatch({
    describeCluster: async () => ({ brokers }) as never,
    describeStats: ({ nodeId } = {}) =>
      nodeId === 0
        ? new Promise(() => undefined)
        : Promise.reject(new MillraceError("CLUSTER_AUTHORIZATION_FAILED", "no right")),
  });
  await expect(watch.read()).rejects.toThrow("no right");
  await expect(watch.read()).rejects.toThrow("no right");
}, 5_000);
