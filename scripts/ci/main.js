// The program behind .ci/run. It uses nothing but Node, because its first step installs the rest.

import { parseArgs } from "node:util";
import { Results, treeHash } from "./results.js";
import { runSteps } from "./runner.js";
import { allSteps, runs, setup, shardOf } from "./steps.js";
import { printSummary } from "./summary.js";

const USAGE = `usage: .ci/run [--nightly | --full | --weekly] [--shard I/N] [--resume] [STEP...]

Without arguments it runs the gate, which every commit on main must pass.

  --nightly     adds the long tests, new seeds of each simulation, and the fault runs
  --full        also adds the other platforms and installs, as a release needs
  --weekly      tests the simulations themselves, with planted bugs
  --shard I/N   runs only part I of N
  --resume      skips the steps that have passed with the same files
  --list        prints the steps, each with its first run and its command
  STEP...       runs only these steps`;

/** @param {string} message @returns {never} */
function refuse(message) {
  console.error(`${message}\n\n${USAGE}`);
  process.exit(2);
}

function readArguments() {
  const flags = ["full", "nightly", "weekly", "resume", "list", "help"];
  const options = Object.fromEntries(flags.map((name) => [name, { type: "boolean" }]));
  try {
    return parseArgs({
      options: { ...options, shard: { type: "string" } },
      allowPositionals: true,
    });
  } catch (error) {
    return refuse(error.message);
  }
}

const { positionals: names, values } = readArguments();
const unknown = names.find((name) => !allSteps.some((step) => step.name === name));
if (values.help) {
  console.log(USAGE);
} else if (values.list) {
  for (const step of allSteps) {
    const run = Object.keys(runs).find((name) => runs[name].includes(step));
    console.log(`${step.name.padEnd(28)}${run.padEnd(9)}${step.command}`);
  }
} else if (unknown !== undefined) {
  refuse(`There is no step "${unknown}". .ci/run --list prints them.`);
} else {
  const chosen = Object.keys(runs).filter((run) => values[run]);
  const isChosen = (step) =>
    names.length > 0
      ? names.includes(step.name)
      : (chosen.length > 0 ? chosen : ["gate"]).some((run) => runs[run].includes(step));
  const steps =
    shardOf(allSteps.filter(isChosen), values.shard ?? "1/1") ??
    refuse(`--shard takes a part and the number of parts, such as 2/6, not "${values.shard}".`);
  const results = new Results(".turbo/ci", treeHash());
  Object.assign(process.env, { CI: "true", NO_COLOR: "1", NO_UPDATE_NOTIFIER: "1" });
  await runSteps([setup], results);
  const isBuilt = results.hasPassed(setup.name);
  if (isBuilt) {
    // The other steps skip their set-up in this checkout.
    Object.assign(process.env, { MILLRACE_READY_CHECKOUT: process.cwd() });
    await runSteps(steps, results, { resumes: values.resume });
  }
  process.exitCode = printSummary([setup, ...(isBuilt ? steps : [])], results) === 0 ? 0 : 1;
}
