// npm run test:mixed -- [CHECKOUT...]
//
// Runs today's build beside each of the two previous releases, which it builds from git unless built
// checkouts are named. The recorded programs must print their output with the clients of one release
// and the broker of the other, and a cluster must lose nothing in a rolling upgrade. A service must lose no
// job to a worker or a mirror of that release.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { runShop } from "../tests/dist/harnesses/sim/job-service/course.js";
import { ownRoot, recordedFiles } from "../tests/dist/integration/releases/checkout.js";
import {
  expectedOutput,
  runFrozenProgram,
} from "../tests/dist/integration/releases/frozen-program.js";
import { buildRelease, versions } from "./release-plans.js";

/** The page on compatibility states this number. */
const SUPPORTED_RELEASES = 2;
/** The service runs beside this release and later ones. */
const FIRST_SHOP_RELEASE = "0.9.0";

/** @param {string} name @param {boolean} isRight */
function report(name, isRight) {
  console.log(`${isRight ? "ok  " : "FAIL"} ${name}`);
  process.exitCode ||= isRight ? 0 : 1;
}

/** Returns the programs that a release can run. The first releases have commits as their names. */
const programsUpTo = (version) =>
  recordedFiles("program.out")
    .map(dirname)
    .filter(
      (name) => !name.includes(".") || name.localeCompare(version, "en", { numeric: true }) <= 0,
    );

const named = process.argv.slice(2).map((path) => resolve(path));
const checkouts = named.length > 0 ? named : versions.slice(-SUPPORTED_RELEASES).map(buildRelease);

for (const checkout of checkouts) {
  const { version } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  for (const program of programsUpTo(version)) {
    for (const [older, clients, broker] of [
      ["clients", checkout, ownRoot],
      ["broker", ownRoot, checkout],
    ]) {
      const output = await runFrozenProgram(program, clients, broker).catch(String);
      const isRight = output === expectedOutput(program);
      report(`the program of ${program}, with the ${older} of ${version}`, isRight);
      if (!isRight) {
        console.log(output);
      }
    }
  }
  if (version.localeCompare(FIRST_SHOP_RELEASE, "en", { numeric: true }) >= 0) {
    const problem = await runShop(checkout).catch(String);
    report(`a service's jobs, with a worker and a mirror of ${version}`, problem === undefined);
    if (problem !== undefined) {
      console.log(problem);
    }
  }
  const upgrade = ["scripts/verify.mjs", "upgrade", "--from", checkout, "--sdks", checkout];
  const { status } = spawnSync(process.execPath, upgrade, { cwd: ownRoot, stdio: "inherit" });
  report(`a rolling upgrade from ${version}`, status === 0);
}
