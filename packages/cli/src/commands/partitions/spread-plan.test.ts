import { expect, it } from "vitest";
import { spreadPlan } from "./spread-plan.js";

const brokersOn = (...hosts: string[]) =>
  hosts.map((host, nodeId) => ({ nodeId, nodeUrl: `ws://${host}:${9092 + nodeId}`, rack: null }));

const repeated = (count: number, replicas: number[]) =>
  Array.from({ length: count }, () => replicas);

const countsOf = (nodes: readonly (number | undefined)[], brokers: number) =>
  Array.from({ length: brokers }, (_, nodeId) => nodes.filter((node) => node === nodeId).length);

it("spreads a single broker's partitions over the nodes of its host", () => {
  const plan = spreadPlan(repeated(200, [0]), brokersOn("a", "a", "a"));
  expect(countsOf(plan.flat(), 3).sort()).toEqual([66, 67, 67]);
});

it("gives a new broker its share of replicas and leaders, and moves nothing else", () => {
  const before = Array.from({ length: 12 }, (_, index) => [0, 1, 2].map((n) => (n + index) % 3));
  const plan = spreadPlan(before, brokersOn("a", "b", "c", "d"));
  expect(countsOf(plan.flat(), 4)).toEqual([9, 9, 9, 9]);
  const leaders = plan.map(([leader]) => leader);
  expect(countsOf(leaders, 4)).toEqual([3, 3, 3, 3]);
  expect(plan.every((replicas) => new Set(replicas).size === 3)).toBe(true);
  expect(spreadPlan(plan, brokersOn("a", "b", "c", "d"))).toEqual(plan);
});

it("puts no two replicas on one host", () => {
  const plan = spreadPlan(repeated(8, [0, 2]), brokersOn("a", "a", "b", "b"));
  expect(countsOf(plan.flat(), 4)).toEqual([4, 4, 4, 4]);
  expect(plan.every((replicas) => replicas.filter((node) => node < 2).length === 1)).toBe(true);
});

it("keeps a partition on its racks, although that is less even", () => {
  const brokers = brokersOn("a", "b", "c").map((broker) => ({
    ...broker,
    rack: broker.nodeId === 0 ? "east" : "west",
  }));
  expect(countsOf(spreadPlan(repeated(6, [0, 1]), brokers).flat(), 3)).toEqual([6, 3, 3]);
});

it("leaves replicas on a broker that is not available", () => {
  const plan = spreadPlan(repeated(4, [7, 0]), brokersOn("a", "b"));
  expect(countsOf(plan.flat(), 2)).toEqual([2, 2]);
  expect(plan.every(([leader]) => leader === 7)).toBe(true);
});
