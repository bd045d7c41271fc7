// Lets days pass in a simulated cluster, which has timers for every second of them.

import type { Simulation } from "@millrace/simulation";
import type { Site } from "../site.js";

export const DAY_MS = 86_400_000;

/** The time in which a restarted cluster elects its leaders, and runs a few passes of retention. */
const SETTLING_MS = 40_000;

/**
 * Switches the brokers off, moves their clocks and those of the named machines, and starts them again.
 * A running broker would distrust the jump.
 */
export async function passDays(
  simulation: Simulation,
  site: Site,
  days: number,
  others: readonly string[] = [],
): Promise<void> {
  for (const host of site.host.hosts) {
    host.crash({}, 1_000);
  }
  const named = [`${site.name}-client`, ...others].map((name) => simulation.node(name));
  for (const machine of [...site.machines, ...named]) {
    machine.clock.jump(days * DAY_MS);
  }
  await simulation.sleep(SETTLING_MS);
}

/** Leaves each disk as much free space as makes its logs this share of it. */
export async function fillDisks(site: Site, percent: number): Promise<void> {
  const topics = await site.admin.describeTopics();
  const partitions = topics.flatMap((topic) => (topic.ok ? topic.partitions : []));
  const logBytes = partitions.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  for (const { disk } of site.machines) {
    disk.setCapacity(disk.usedBytes + Math.ceil((logBytes * (100 - percent)) / percent));
  }
}
