import { describe, expect, it } from "vitest";
import { TestCluster } from "../test-support/cluster.js";
import { findFaults } from "./find-faults.js";

const quick = { pendingMs: 0, longestMs: 8, syncMs: 2, slowForMs: 0 };
const stalled = (pendingMs) => ({ ...quick, pendingMs, longestMs: pendingMs });
const slow = (syncMs, slowForMs = 6_000) => ({
  pendingMs: 0,
  longestMs: syncMs,
  syncMs,
  slowForMs,
});

/** `links` maps "FROM>TO" to a state; all other links work. `silent` brokers send no heartbeats. */
function faultsOf(cluster, { disks = {}, links = {}, silent = [], longFenced = [] }) {
  const ids = [...cluster.image.brokers.keys()];
  const conditionOf = (from) => ({
    disk: disks[from] ?? quick,
    links: ids
      .filter((to) => to !== from)
      .map((to) => ({ ...cluster.incarnation(to), state: links[`${from}>${to}`] ?? "reached" })),
  });
  const reporting = ids.filter((nodeId) => !silent.includes(nodeId));
  const faults = findFaults(cluster.image, {
    conditions: new Map(reporting.map((nodeId) => [nodeId, conditionOf(nodeId)])),
    controllerId: 0,
    longFenced: new Set(longFenced),
    faultTimeoutMs: 3_000,
  });
  return Array.from(faults, ([nodeId, { kind, peers }]) => `${nodeId} ${kind} ${peers}`.trim());
}

const cut = (one, other) => ({
  [`${one}>${other}`]: "unreached",
  [`${other}>${one}`]: "unreached",
});

describe("a disk", () => {
  it("has stalled when its operation is overdue, and the other disks are quick", () => {
    expect(faultsOf(TestCluster.of(3), { disks: { 2: stalled(2_900) } })).toEqual([]);
    expect(faultsOf(TestCluster.of(3), { disks: { 2: stalled(3_000) } })).toEqual([
      "2 stalled-disk",
    ]);
  });

  it("is no fault while all disks are slow, or when its broker is alone", () => {
    const stalling = { 0: stalled(1_500), 1: stalled(2_000), 2: stalled(5_000) };
    expect(faultsOf(TestCluster.of(3), { disks: stalling })).toEqual([]);
    const crawling = { 0: slow(600), 1: slow(900), 2: slow(2_000) };
    expect(faultsOf(TestCluster.of(3), { disks: crawling })).toEqual([]);
    expect(faultsOf(TestCluster.of(1), { disks: { 0: stalled(60_000) } })).toEqual([]);
  });

  it("is slow when it stays far slower than disks that are in use", () => {
    const cluster = TestCluster.of(3);
    const idle = { ...quick, syncMs: 0 };
    expect(faultsOf(cluster, { disks: { 1: slow(1_000) } })).toEqual(["1 slow-disk"]);
    expect(faultsOf(cluster, { disks: { 1: slow(1_000, 2_000) } })).toEqual([]);
    expect(faultsOf(cluster, { disks: { 0: idle, 1: slow(1_000), 2: idle } })).toEqual([]);
  });

  it("may be slow while replicas move onto it, but not hang", () => {
    const cluster = TestCluster.of(3);
    cluster.create("orders", { replicas: 1 });
    const target = (cluster.partition("orders").leader + 1) % 3;
    const partitions = [{ partition: 0, replicas: [target] }];
    cluster.run("alterPartitionReassignments", {
      topics: [{ name: "orders", replicationFactor: -1, partitions }],
    });
    expect(faultsOf(cluster, { disks: { [target]: slow(1_000) } })).toEqual([]);
    expect(faultsOf(cluster, { disks: { [target]: stalled(4_000) } })).toEqual([
      `${target} stalled-disk`,
    ]);
  });
});

describe("failing links", () => {
  it("blame the broker that no other reaches, and not those that report it", () => {
    const links = { "0>1": "unreached", "2>1": "unreached" };
    expect(faultsOf(TestCluster.of(3), { links })).toEqual(["1 unreachable 0,2"]);
  });

  it("blame the right broker while only one report is final", () => {
    const links = { ...cut(1, 3), "2>1": "doubtful" };
    expect(faultsOf(TestCluster.of(4), { links })).toEqual(["1 broken-link 2,3"]);
  });

  it("blame one end of a broken link, and spare the controller", () => {
    expect(faultsOf(TestCluster.of(3), { links: cut(1, 2) })).toEqual(["2 broken-link 1"]);
    const links = { "1>0": "unreached" };
    expect(faultsOf(TestCluster.of(3), { links })).toEqual(["1 broken-link 0"]);
  });

  it("blame the controller if it explains several of them", () => {
    const cluster = TestCluster.of(5);
    cluster.fence(3, 4);
    const links = { "0>3": "unreached", "0>4": "unreached" };
    expect(faultsOf(cluster, { links, silent: [3, 4], longFenced: [3, 4] })).toContain(
      "0 broken-link 3,4",
    );
  });

  it("stay with the same end, until the link is known to work", () => {
    const cluster = TestCluster.of(3);
    const fault = { kind: "broken-link", peers: [2] };
    cluster.run("setFault", { ...cluster.incarnation(1), fault });
    expect(faultsOf(cluster, { links: cut(1, 2) })).toEqual(["1 broken-link 2"]);
    expect(faultsOf(cluster, { links: { "1>2": "doubtful" } })).toEqual(["1 broken-link 2"]);
    expect(faultsOf(cluster, {})).toEqual([]);
  });

  it("blame no broker for a doubt, for a dead broker, or for its former incarnation", () => {
    const cluster = TestCluster.of(3);
    expect(faultsOf(cluster, { links: { "0>2": "doubtful", "1>2": "doubtful" } })).toEqual([]);
    const links = { "0>2": "unreached", "1>2": "unreached" };
    expect(faultsOf(cluster, { links, silent: [2], longFenced: [2] })).toEqual([]);
    const former = cluster.incarnation(2);
    cluster.register(2);
    const incarnation = cluster.incarnation.bind(cluster);
    cluster.incarnation = (nodeId) => (nodeId === 2 ? former : incarnation(nodeId));
    expect(faultsOf(cluster, { links })).toEqual([]);
  });

  it("name a fenced broker that others still reach", () => {
    const cluster = TestCluster.of(3);
    cluster.fence(2);
    expect(faultsOf(cluster, { silent: [2] })).toEqual([]);
    expect(faultsOf(cluster, { silent: [2], longFenced: [2] })).toEqual(["2 broken-link 0"]);
  });
});
