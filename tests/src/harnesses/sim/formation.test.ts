// New nodes form a cluster while their machines stall, freeze and die.
// FORMATION_SEEDS=1000 runs more seeds.

import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { ClusterHost } from "./cluster/cluster-host.js";
import type { FaultKind } from "./cluster/faults.js";

const kinds: FaultKind[] = ["kill", "power loss", "freeze", "slow disk", "reset"];
const count = Number(process.env["FORMATION_SEEDS"] ?? 30);
const seeds = Array.from({ length: count }, (_, at) => at + 1);

/** Starts new nodes beside `disturb`, and expects that they all serve one cluster afterwards. */
function form(simulation: Simulation, nodes: number, disturb: (host: ClusterHost) => unknown) {
  return simulation.run(async () => {
    const options = { simulation, nodes, broker: {}, planted: {}, decorate: (runtime) => runtime };
    const host = new ClusterHost(options);
    const disturbed = disturb(host);
    host.start();
    await disturbed;
    const deadlineMs = simulation.nowMs + 60_000;
    while (simulation.nowMs < deadlineMs && !host.hosts.every(({ isServing }) => isServing)) {
      await simulation.sleep(100);
    }
    expect(host.hosts.map(({ lastProblem }) => lastProblem).filter(Boolean)).toEqual([]);
    const serving = host.hosts.flatMap(({ node }) => node ?? []);
    expect(new Set(serving.map(({ nodeId }) => nodeId)).size).toBe(nodes);
    expect(new Set(serving.map(({ clusterId }) => clusterId)).size).toBe(1);
  });
}

it.each(seeds)("seed %i: all nodes serve one cluster, each under its own id", (seed) => {
  const disk = { stallRate: seed % 2 === 0 ? 0 : 0.05, maxStallMs: 400 };
  const simulation = new Simulation({ seed, faults: { disk } });
  const { random } = simulation;
  const schedule = Array.from({ length: random.below(5) }, () => {
    const [kind, node] = [kinds[random.below(kinds.length)], 1 + random.below(3)];
    const [atMs, forMs] = [1 + random.below(1500), random.below(1000)];
    return { kind, node, other: 1 + (node % 3), atMs, forMs };
  }).sort((one, other) => one.atMs - other.atMs);
  return form(simulation, 3, (host) => host.unleash(schedule, () => undefined));
});

it.each([
  { role: "a single broker", nodes: 1, at: 0, powerLoss: false },
  { role: "a single broker", nodes: 1, at: 0, powerLoss: true },
  { role: "the founder", nodes: 2, at: 0, powerLoss: true },
  { role: "a joining node", nodes: 2, at: 1, powerLoss: true },
])(
  "$role recovers from a crash at any write of its first start (power loss: $powerLoss)",
  async ({ at, nodes, powerLoss }) => {
    let crashes = 0;
    for (let index = 0; index === crashes; index++) {
      const simulation = new Simulation({ seed: index });
      await form(simulation, nodes, ({ hosts }) => {
        simulation.node(`broker-${at + 1}`).disk.onOperation((operation) => {
          if (operation.index === index && !hosts[at].isServing) {
            crashes++;
            hosts[at].crash({ powerLoss }, 100);
          }
        });
      });
    }
    expect(crashes).toBeGreaterThan(20);
  },
);
