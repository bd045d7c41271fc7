// node bench/dist/rounds.js [--help]
//
// Counts the work of a round: allocated bytes, promises and system calls. A round is one `send` that
// three brokers replicate and a group member receives. The counts hardly depend on the machine's load,
// so they show a change of a few percent that no timing could show. Linux only.

import { programOptions } from "@millrace/tests/options";
import { printAllocators } from "./rounds/allocators.js";
import {
  type Counter,
  countPerRound,
  type Figures,
  heapBytes,
  promises,
  readsAndWrites,
} from "./rounds/counts.js";
import { builtCheckout, ownCheckout, workloadsOption } from "./rounds/options.js";
import { Rig } from "./rounds/rig.js";

const about = `Counts the allocated bytes, promises and system calls of one send through three brokers.
The column "followers" has the sum of both followers.`;
const values = programOptions("node bench/dist/rounds.js", about, {
  checkout: { kind: "text", help: "measures another built checkout" },
  workloads: { ...workloadsOption, default: "single,spread,full" },
  rounds: { kind: "count", default: 150, help: "the rounds that are counted" },
  optimized: {
    kind: "flag",
    help: "lets V8's optimizing compilers run, which remove other allocations in each run",
  },
  allocators: {
    kind: "flag",
    help: "lists the functions that allocate most, instead of the counts",
  },
});
const { rounds, workloads } = values;
const checkout = builtCheckout("--checkout", values.checkout ?? ownCheckout);

async function printCounts(rig: Rig): Promise<void> {
  const table: Record<string, Figures> = {};
  const count = async (name: string, counter: Counter): Promise<void> => {
    for (const workload of workloads) {
      table[`${workload}: ${name}`] = await countPerRound(rig, counter, { rounds, workload });
    }
  };
  await count("bytes", heapBytes);
  await count("reads and writes", readsAndWrites);
  await rig.askAll("countPromises");
  await count("promises", promises);
  console.table(table);
}

await Rig.use({ checkout, isOptimized: values.optimized }, async (rig) => {
  for (const workload of workloads) {
    await rig.warmUp(workload);
  }
  if (values.allocators) {
    for (const workload of workloads) {
      await printAllocators(rig, workload, rounds);
    }
  } else {
    await printCounts(rig);
  }
});
