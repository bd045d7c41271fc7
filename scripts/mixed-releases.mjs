// npm run test:mixed -- [--older] [CHECKOUT...]
//
// Runs today's build beside each of the two previous releases, which it builds from git unless built
// checkouts are named. The recorded programs must print their output with the clients of one release
// and the broker of the other, and a cluster must lose nothing in a rolling upgrade. A service must lose no
// job to a worker or a mirror of that release.
//
// With `--older`, the clients of each earlier release run that release's program on today's broker.

import { spawnSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { runShop } from "../tests/dist/harnesses/sim/job-service/course.js";
import { ownRoot, recordedFiles } from "../tests/dist/integration/releases/checkout.js";
import {
  expectedOutput,
  runFrozenProgram,
} from "../tests/dist/integration/releases/frozen-program.js";
import { buildRelease, firstReleases, versions } from "./release-plans.js";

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

/** @param {string} program @param {string} clients @param {string} broker @param {string} mixture */
async function checkProgram(program, clients, broker, mixture) {
  const output = await runFrozenProgram(program, clients, broker).catch(String);
  const isRight = output === expectedOutput(program);
  report(`the program of ${program}, with ${mixture}`, isRight);
  if (!isRight) {
    console.log(output);
  }
}

/** @param {string} checkout */
async function checkPrevious(checkout) {
  const { version } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  for (const program of programsUpTo(version)) {
    await checkProgram(program, checkout, ownRoot, `the clients of ${version}`);
    await checkProgram(program, ownRoot, checkout, `the broker of ${version}`);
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

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { older: { type: "boolean" } },
});
if (values.older) {
  for (const release of [...firstReleases, ...versions.slice(0, -SUPPORTED_RELEASES)]) {
    const checkout = buildRelease(release);
    await checkProgram(release, checkout, ownRoot, "its own clients");
    rmSync(checkout, { recursive: true });
  }
} else {
  const named = positionals.map((path) => resolve(path));
  const previous = () => versions.slice(-SUPPORTED_RELEASES).map(buildRelease);
  for (const checkout of named.length > 0 ? named : previous()) {
    await checkPrevious(checkout);
  }
}
