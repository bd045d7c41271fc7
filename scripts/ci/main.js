// The program behind .ci/run. It uses nothing but Node, because its first step installs the rest.

import { parseArgs } from "node:util";
import { Results, treeHash } from "./results.js";
import { runSteps } from "./runner.js";
import { fullSteps, gateSteps, setup } from "./steps.js";
import { printSummary } from "./summary.js";

const USAGE = `usage: .ci/run [--full] [--resume] [STEP...]

Without arguments it runs the gate, which every commit on main must pass.

  --full     runs every step, as a release needs; --nightly is an alias
  --resume   skips the steps that have passed with the same files
  --list     prints the steps and their commands
  STEP...    runs only these steps, of the gate or the full run`;

/** @param {string} message @returns {never} */
function refuse(message) {
  console.error(`${message}\n\n${USAGE}`);
  process.exit(2);
}

function readArguments() {
  const flags = ["full", "nightly", "resume", "list", "help"];
  const options = Object.fromEntries(flags.map((name) => [name, { type: "boolean" }]));
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return refuse(error.message);
  }
}

const { positionals: names, values } = readArguments();
const unknown = names.find((name) => !fullSteps.some((step) => step.name === name));
if (values.help) {
  console.log(USAGE);
} else if (values.list) {
  for (const step of fullSteps) {
    const tier = gateSteps.includes(step) ? "gate" : "full";
    console.log(`${step.name.padEnd(28)}${tier}  ${step.command}`);
  }
} else if (unknown !== undefined) {
  refuse(`There is no step "${unknown}". .ci/run --list prints them.`);
} else {
  const all = values.full || values.nightly ? fullSteps : gateSteps;
  const steps = names.length > 0 ? fullSteps.filter(({ name }) => names.includes(name)) : all;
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
