// npm run record-release -- NAME [CHECKOUT] [--data-only | --program-only | --commands-only]
//
// Records a release in tests/releases/NAME: the report of its public API, its
// manual's examples, data directories that it wrote, and the output of its commands and of the
// program.mjs that is there. CHECKOUT is a built checkout of the release; the default is this one.

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { createNodeRuntime } from "@millrace/runtime/node";
import { apiOf, formatReport } from "./api-report.js";
import { load, ownRoot, recordsFolder } from "./checkout.js";
import { recordCommands } from "./command-outputs.js";
import { runFrozenProgram } from "./frozen-program.js";
import { examplesOf } from "./manual-examples.js";
import { loadCode } from "./sample-cluster.js";
import { covers, type Scope } from "./sample-facts.js";
import { saveSample, writeSample } from "./samples.js";

function scopeOf(): Scope {
  if ("STEPS_LOST" in code.protocol.clientErrors) {
    return "steps";
  }
  if ("listLosses" in code.protocol.apis) {
    return "unfinished";
  }
  if ("runBatches" in code.sdk.Consumer.prototype) {
    return "priorities";
  }
  if (Object.hasOwn(code.sdk, "checkedText")) {
    return "repeats";
  }
  if ("key" in code.sdk.Millrace.prototype) {
    return "keys";
  }
  if ("JOB_FAILED" in code.protocol.clientErrors) {
    return "control";
  }
  if ("queue" in code.sdk.Millrace.prototype) {
    return "parking";
  }
  if ("describeBalance" in code.sdk.Admin.prototype) {
    return "jobs";
  }
  if ("describeQueue" in code.sdk.Admin.prototype) {
    return "queues";
  }
  if ("transaction" in code.sdk.Millrace.prototype) {
    return "everything";
  }
  return hasCluster ? "groups" : "topics";
}

/** The registry imports a format at its first use, and a simulation cannot wait for an import. */
async function loadAvro(): Promise<void> {
  const { answerWithoutLog } = await load(root, "packages/schema-registry");
  const body = JSON.stringify({ schema: '"string"' });
  const request = { operation: "register", subject: "any", body, parameters: new Map() };
  await answerWithoutLog({ ...request, may: () => true }, createNodeRuntime());
}

/** A broker saves its index of delayed records only when it has many, so that budget is lowered. */
async function withSavedIndex<T>(work: () => Promise<T>): Promise<T> {
  const entry = pathToFileURL(join(root, "packages/runtime/dist/index.mjs"));
  const { withBudgets }: typeof import("@millrace/runtime") = await import(entry.href);
  return withBudgets(
    ({ defaultLimit, name }) => (name === "delay.save.records" ? 1 : defaultLimit),
    work,
  );
}

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    "data-only": { type: "boolean" },
    "program-only": { type: "boolean" },
    "commands-only": { type: "boolean" },
  },
});
const [name, checkout = ownRoot] = positionals;
const folder = join(recordsFolder, name ?? "");
const lastFile =
  (values["program-only"] && "program.out") ||
  (values["commands-only"] && "commands.json") ||
  "broker-stopped.json";
if (name === undefined || existsSync(join(folder, lastFile))) {
  console.error("cannot record the release: give a NAME that tests/releases has no record of");
  process.exit(64);
}

const root = resolve(checkout);
if (values["commands-only"] === true) {
  writeFileSync(join(folder, "commands.json"), await recordCommands(root));
  process.exit(0);
}
if (values["data-only"] !== true) {
  if (!existsSync(join(folder, "program.mjs"))) {
    console.error(`cannot record the release: write ${folder}/program.mjs first`);
    process.exit(64);
  }
  writeFileSync(join(folder, "program.out"), await runFrozenProgram(name, root));
}
if (values["program-only"] === true) {
  process.exit(0);
}
const code = await loadCode(root);
const hasCluster = code.server.serverOptions.some((option) => option.name === "join");
const scope = scopeOf();
if (covers(scope, "queues")) {
  await loadAvro();
}
const samples = [];
for (const brokers of hasCluster ? [1, 3] : [1]) {
  for (const ending of ["stopped", "killed"] as const) {
    const write = () => writeSample(code, { brokers, scope, ending });
    samples.push(await (covers(scope, "unfinished") ? withSavedIndex(write) : write()));
  }
}
if (values["data-only"] !== true) {
  writeFileSync(join(folder, "commands.json"), await recordCommands(root));
}
const api = values["data-only"] === true ? undefined : await apiOf(root);
const report = api && formatReport(api.paths());

mkdirSync(folder, { recursive: true });
for (const sample of samples) {
  saveSample(
    join(folder, `${sample.brokers === 1 ? "broker" : "cluster"}-${sample.ending}`),
    sample,
  );
}
if (report !== undefined) {
  writeFileSync(join(folder, "api.txt"), report);
  writeFileSync(join(folder, "examples.json"), `${JSON.stringify(examplesOf(root), null, 2)}\n`);
}
console.log(`Recorded ${name} in ${folder}.`);
