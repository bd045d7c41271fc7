// The CPU time of a round, which ../rounds.ts describes. Each checkout has its own brokers and clients.

import { cpuMicroseconds } from "@millrace/tests/proc";
import { type Workload as RoundSize, WORKLOADS } from "../rounds/commands.js";
import { byRole, type Figures } from "../rounds/counts.js";
import { Rig } from "../rounds/rig.js";
import { compareInTurns } from "./turns.js";
import { type Workload, withCheckouts } from "./workload.js";

/** Runs one turn, and returns the microseconds of CPU time per round. */
async function turn(rig: Rig, size: RoundSize): Promise<Figures> {
  const count = WORKLOADS[size].warmUpRounds / 40;
  const read = (): number[] => rig.processes.map(({ pid }) => cpuMicroseconds(pid));
  const before = read();
  for (let round = 0; round < count; round++) {
    await rig.round(size);
  }
  const after = read();
  return byRole(rig, (index) => ((after[index] ?? 0) - (before[index] ?? 0)) / count);
}

const withRig = (checkout: string, use: (rig: Rig) => Promise<void>): Promise<void> =>
  Rig.use({ checkout, isOptimized: true }, use);

export const rounds =
  (size: RoundSize): Workload =>
  (title, settings) =>
    withCheckouts(settings, withRig, async (rigs) => {
      await Promise.all(rigs.map(([, rig]) => rig.warmUp(size)));
      const sides = rigs.map(([name, rig]) => ({ name, measure: () => turn(rig, size) }));
      await compareInTurns(`${title}, CPU µs/round`, sides, { turns: settings.turns ?? 30 });
    });
