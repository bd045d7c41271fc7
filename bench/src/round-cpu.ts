// node bench/dist/round-cpu.js --against CHECKOUT [--help]
//
// Compares the CPU time of a round with that in another built checkout. `rounds.ts` describes a round.
// Each checkout has its own brokers and clients. They take turns, so that a noisy machine affects both
// alike. Prints the medians of the turns, and the ratio with its quartiles. Linux only.

import { programOptions, refuse } from "@millrace/tests/options";
import { cpuMicroseconds } from "./process-figures.js";
import { WORKLOADS, type Workload } from "./rounds/commands.js";
import { byRole, type Figures, quantile } from "./rounds/counts.js";
import { builtCheckout, ownCheckout, workloadsOption } from "./rounds/options.js";
import { Rig } from "./rounds/rig.js";

const about =
  "Compares the CPU time of one send through three brokers with that in another checkout.";
const values = programOptions("node bench/dist/round-cpu.js", about, {
  against: { kind: "text", help: "the other built checkout; required" },
  workloads: { ...workloadsOption, default: "single" },
  turns: { kind: "count", default: 30, help: "the turns of each checkout" },
});
const { turns, workloads } = values;
const otherCheckout = builtCheckout(
  "--against",
  values.against ?? refuse("--against must name a built checkout to compare with"),
);

/** Runs one turn, and returns the microseconds of CPU time per round. */
async function turn(rig: Rig, workload: Workload): Promise<Figures> {
  const rounds = WORKLOADS[workload].warmUpRounds / 40;
  const read = (): number[] => rig.processes.map(({ pid }) => cpuMicroseconds(pid));
  const before = read();
  for (let round = 0; round < rounds; round++) {
    await rig.round(workload);
  }
  const after = read();
  return byRole(rig, (index) => ((after[index] ?? 0) - (before[index] ?? 0)) / rounds);
}

async function compare(own: Rig, other: Rig, workload: Workload): Promise<void> {
  await Promise.all([own.warmUp(workload), other.warmUp(workload)]);
  const pairs: { readonly here: Figures; readonly there: Figures }[] = [];
  for (let index = 0; index < turns; index++) {
    pairs.push({ here: await turn(own, workload), there: await turn(other, workload) });
  }
  for (const role of ["producer", "leader", "followers", "consumer", "all"] as const) {
    const [here, there] = (["here", "there"] as const).map((side) => {
      const times = pairs.map((pair) => pair[side][role]);
      return quantile(times, 0.5).toFixed(0);
    });
    const ratios = pairs.map((pair) => pair.here[role] / pair.there[role]);
    const [low, middle, high] = [0.25, 0.5, 0.75].map((share) =>
      quantile(ratios, share).toFixed(2),
    );
    console.log(
      `${workload}, ${role}: ${here} µs here, ${there} there; ratio ${middle} (${low} to ${high})`,
    );
  }
}

await Rig.use({ checkout: ownCheckout, isOptimized: true }, (own) =>
  Rig.use({ checkout: otherCheckout, isOptimized: true }, async (other) => {
    for (const workload of workloads) {
      await compare(own, other, workload);
    }
  }),
);
