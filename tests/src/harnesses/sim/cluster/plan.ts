// What a seed of the cluster suite is made of: how many nodes, which weather and faults, how much work.

import { type FaultOptions, type Simulation, swarmFaults } from "@millrace/simulation";
import type { WorkloadOptions } from "../workload.js";
import { drawSchedule, type Fault, faultKinds, losesRecords } from "./faults.js";

export const STORM_MS = 30_000;

/** Until then the replicas of a new topic are in sync. */
const IN_SYNC_MS = 5_000;

/** So long before and after a disk is set back, nothing else happens. */
const ALONE_MS = 8_000;

export interface Plan {
  readonly nodes: number;
  readonly schedule: readonly Fault[];
  readonly weather: FaultOptions;
  readonly workload: Omit<WorkloadOptions, "bootstrap">;
  /** A second topic is trimmed at random offsets. */
  readonly isTrimming: boolean;
  /** The replicas of a compacted topic are moved after the storm. */
  readonly isCompacting: boolean;
  readonly broker: Readonly<Record<string, string>>;
}

export function drawPlan(simulation: Simulation): Plan {
  const { random, seed } = simulation;
  const nodes = random.below(5) === 0 ? ([1, 2, 4, 5][random.below(4)] ?? 1) : 3;
  const { disk, network, node } = swarmFaults(seed);
  return {
    nodes,
    schedule: withinPromises(drawSchedule(random, { nodes, stormMs: STORM_MS, kinds: faultKinds })),
    weather: {
      disk: { ...disk, maxStallMs: Math.min(disk.maxStallMs, 3_000) },
      // Partitions and pauses are in the schedule.
      network: { ...network, partitionEveryMs: 0, maxSpikeMs: Math.min(network.maxSpikeMs, 1_000) },
      node: { ...node, pauseEveryMs: 0 },
    },
    workload: {
      // With more partitions than brokers, several share a follower's response.
      partitions: (seed % 4 === 1 ? 6 : 1) + random.below(3),
      burstEveryMs: 80 + random.below(200),
      burstMax: 2 + random.below(5),
      lingerMs: random.below(2) * random.below(20),
      valueBytesMax: 1 + random.below(random.float() < 0.3 ? 4_000 : 200),
    },
    isTrimming: seed % 2 === 1,
    isCompacting: nodes >= 3 && seed % 4 === 2,
    broker: { "log.segment.bytes": String(16_384 + random.below(100_000)) },
  };
}

/**
 * What no cluster survives does not happen (docs/reference/cluster.md): a disk gets lost while it is the only one in sync, or it is set
 * back and forgets which metadata it had confirmed while the other voters that know them are away.
 */
function withinPromises(schedule: readonly Fault[]): Fault[] {
  const later = schedule.map((fault) =>
    losesRecords.has(fault.kind) ? { ...fault, atMs: Math.max(fault.atMs, IN_SYNC_MS) } : fault,
  );
  const setBack = later.filter(({ kind }) => kind === "old disk");
  return later
    .filter(
      (fault) =>
        setBack.includes(fault) ||
        setBack.every(({ atMs }) => Math.abs(atMs - fault.atMs) >= ALONE_MS),
    )
    .sort((one, next) => one.atMs - next.atMs);
}
