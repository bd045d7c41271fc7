// npm run test:mixed -- [CHECKOUT]
//
// Runs today's build beside the previous release, which it builds from git unless a built checkout is
// named. The recorded programs must print their output with that release's clients and today's broker,
// and a cluster must lose nothing in a rolling upgrade. A service must lose no job to a worker or a
// mirror of that release.

import { spawnSync } from "node:child_process";
import { dirname, resolve } from "node:path";
import manifest from "../package.json" with { type: "json" };
import { runShop } from "../tests/dist/harnesses/sim/job-service/course.js";
import {
  ownRoot,
  previousRelease,
  recordedFiles,
} from "../tests/dist/integration/releases/checkout.js";
import {
  expectedOutput,
  runFrozenProgram,
} from "../tests/dist/integration/releases/frozen-program.js";
import { buildPreviousRelease } from "./previous-release.js";

/** @param {string} name @param {boolean} isRight */
function report(name, isRight) {
  console.log(`${isRight ? "ok  " : "FAIL"} ${name}`);
  process.exitCode ||= isRight ? 0 : 1;
}

const { version } = previousRelease;
const checkout = process.argv[2] === undefined ? buildPreviousRelease() : resolve(process.argv[2]);

// A release is recorded before it becomes the previous one, and its program needs its own clients.
const programs = recordedFiles("program.out")
  .map(dirname)
  .filter((program) => program === version || program !== manifest.version);
for (const program of programs) {
  const output = await runFrozenProgram(program, checkout, ownRoot).catch(String);
  const isRight = output === expectedOutput(program);
  report(`the program of ${program}, with the clients of ${version}`, isRight);
  if (!isRight) {
    console.log(output);
  }
}

const problem = await runShop(checkout).catch(String);
report(`a service's jobs, with a worker and a mirror of ${version}`, problem === undefined);
if (problem !== undefined) {
  console.log(problem);
}

const upgrade = ["scripts/verify.mjs", "upgrade", "--from", checkout, "--sdks", checkout];
const { status } = spawnSync(process.execPath, upgrade, { cwd: ownRoot, stdio: "inherit" });
report(`a rolling upgrade from ${version}`, status === 0);
