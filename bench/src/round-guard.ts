// node bench/dist/round-guard.js [--update]
//
// Fails if a round allocates a tenth more than bench/round-bytes.json records. CI runs it.
// `rounds.ts` describes a round, and its `--allocators` finds the functions that allocate.
// `--update` records the present figures. Linux only.

import { readFileSync, writeFileSync } from "node:fs";
import { programOptions } from "@millrace/tests/options";
import { countPerRound, heapBytes } from "./rounds/counts.js";
import { ownCheckout } from "./rounds/options.js";
import { Rig } from "./rounds/rig.js";

const GUARDED = ["single", "spread"] as const;
const GROWTH_MAX = 1.1;
const ROUNDS = 100;
/** A disturbance only adds to a count, so a count above the limit is measured again. */
const ATTEMPTS = 5;
const file = new URL("../round-bytes.json", import.meta.url);

/** The bytes that all processes together allocate in a round. */
type Bytes = Record<(typeof GUARDED)[number], number>;

function measure(): Promise<Bytes> {
  return Rig.use({ checkout: ownCheckout, isOptimized: false }, async (rig) => {
    const bytes = { single: 0, spread: 0 };
    for (const workload of GUARDED) {
      await rig.warmUp(workload);
      bytes[workload] = (await countPerRound(rig, heapBytes, { rounds: ROUNDS, workload })).all;
    }
    return bytes;
  });
}

/** Prints each figure beside the recorded one, and returns whether all are within the limit. */
function compare(bytes: Bytes, recorded: Bytes): boolean {
  for (const name of GUARDED) {
    const ratio = (bytes[name] / recorded[name]).toFixed(3);
    console.log(`${name}: ${bytes[name]} bytes per round, ${ratio} of the recorded figure`);
  }
  return GUARDED.every((name) => bytes[name] < recorded[name] * GROWTH_MAX);
}

async function check(recorded: Bytes): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    if (compare(await measure(), recorded)) {
      return;
    }
  }
  console.error(`A round allocates over a tenth more than bench/round-bytes.json records.
To find the cause, run: node bench/dist/rounds.js --workloads single,spread --allocators
If the growth is intended, run and commit: node bench/dist/round-guard.js --update`);
  process.exitCode = 1;
}

const about = "Fails if a round allocates a tenth more than bench/round-bytes.json records.";
const values = programOptions("node bench/dist/round-guard.js", about, {
  update: { kind: "flag", help: "records the present figures instead" },
});
if (values.update) {
  const bytes = await measure();
  writeFileSync(file, `${JSON.stringify(bytes, undefined, 2)}\n`);
  console.log(`recorded: ${JSON.stringify(bytes)}`);
} else {
  await check(JSON.parse(readFileSync(file, "utf8")) as Bytes);
}
