// Promise 1: a program of each release prints today what it printed then. It uses the built packages.

import { dirname } from "node:path";
import { expect, it } from "vitest";
import { ownRoot, recordedFiles } from "./checkout.js";
import { expectedOutput, runFrozenProgram } from "./frozen-program.js";

it.each(recordedFiles("program.out").map(dirname))(
  "the program of %s has its recorded output",
  async (release) => {
    expect(await runFrozenProgram(release, ownRoot)).toBe(expectedOutput(release));
  },
);
