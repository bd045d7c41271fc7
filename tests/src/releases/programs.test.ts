// Promise 1: a program of each release prints today what it printed then. It uses the built packages.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { ownRoot, recordedFiles, recordsFolder } from "./checkout.js";
import { runFrozenProgram } from "./frozen-program.js";

it.each(recordedFiles("api.txt").map(dirname))(
  "the program of %s has its recorded output",
  async (release) => {
    const recorded = readFileSync(join(recordsFolder, release, "program.out"), "utf8");
    expect(await runFrozenProgram(release, ownRoot)).toBe(recorded);
  },
);
