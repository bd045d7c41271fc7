// The command line of the table of gaps.

import { parseArgs } from "node:util";
import { wholeNumber } from "../flags.js";

export const USAGE = `npm run bench:peers -- --gaps [options]

  --only PATTERN  the rows whose names match, such as "^jobs: " (default: all)
  --turns N       the turns at each size (default: 3)
  --scale X       a factor for the number of items (default: 1)
  --seed N        other inputs, to confirm a gain (default: 1)
  --json          prints JSON`;

export interface Options {
  readonly only: RegExp;
  readonly turns: number;
  readonly scale: number;
  readonly seed: number;
  readonly json: boolean;
}

/** @throws Error naming the fault */
export function parseOptions(args: string[]): Options {
  const { values } = parseArgs({
    args,
    options: {
      gaps: { type: "boolean" },
      only: { type: "string", default: "" },
      turns: { type: "string", default: "3" },
      scale: { type: "string", default: "1" },
      seed: { type: "string", default: "1" },
      json: { type: "boolean", default: false },
    },
  });
  const scale = Number(values.scale);
  if (!(Number.isFinite(scale) && scale > 0)) {
    throw new Error(`--scale: expected a number above 0, got "${values.scale}"`);
  }
  return {
    only: new RegExp(values.only, "i"),
    turns: wholeNumber("--turns", values.turns, 1),
    scale,
    seed: wholeNumber("--seed", values.seed, 0),
    json: values.json,
  };
}
