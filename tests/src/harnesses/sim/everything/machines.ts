// Machines that are made in the middle of a seed.

import type { SimNode, Simulation } from "@millrace/simulation";
import { SIMULATION_EPOCH_MS } from "@millrace/simulation";

/** Returns a machine with the right time. A new one's clock begins at the simulation's first second. */
export function punctualMachine(simulation: Simulation, name: string): SimNode {
  const machine = simulation.node(name);
  machine.clock.jump(Math.ceil(SIMULATION_EPOCH_MS + simulation.nowMs - machine.clock.nowMs()));
  return machine;
}
