// Whatever is late, lost, repeated or taken back: a transaction is there once and whole, or not at all, and no reader stands
// still for ever. Each planted bug has to be found, which is the proof that the model looks.

import { ModelWorld, plantedBugs } from "@millrace/models/transactions";
import { describe, expect, it } from "vitest";

const seeds = (count: number): readonly number[] =>
  Array.from({ length: count }, (_, index) => index + 1);

it("keeps transactions whole in any schedule", async () => {
  for (const seed of seeds(60)) {
    expect(`${seed}: ${await new ModelWorld(seed).run()}`).toBe(`${seed}: undefined`);
  }
}, 60_000);

describe("finds a planted bug:", () => {
  it.each(Object.entries(plantedBugs))(
    "%s",
    async (_, planted) => {
      for (const seed of seeds(300)) {
        if ((await new ModelWorld(seed, planted).run()) !== undefined) {
          return;
        }
      }
      expect.fail("300 seeds did not find it");
    },
    60_000,
  );
});
