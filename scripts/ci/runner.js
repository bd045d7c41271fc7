// Runs steps in their order, two at a time, and prints each one when it ends.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, closeSync, openSync } from "node:fs";
import { delimiter } from "node:path";
import { text } from "node:stream/consumers";
import { provide } from "./tools.js";

/** @typedef {import("./steps.js").Step} Step */
/** @typedef {import("./results.js").Results} Results */

const CONCURRENCY = 2;
const PASSED_LINES = 6;
const FAILED_LINES = 150;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"];

/** The process groups of the running steps. @type {Set<number>} */
const groups = new Set();

/** Ends the running steps with all that they have started. They get no outcome. */
function interrupt() {
  for (const group of groups) {
    process.kill(-group, "SIGTERM");
  }
  console.error("\ninterrupted; add --resume to go on");
  process.exit(130);
}

/**
 * @param {readonly Step[]} steps
 * @param {Results} results
 * @param {{ resumes?: boolean }} options
 */
export async function runSteps(steps, results, { resumes = false } = {}) {
  const running = new Set();
  for (const signal of SIGNALS) {
    process.on(signal, interrupt);
  }
  for (const step of steps) {
    if (resumes && results.hasPassed(step.name)) {
      console.log(`==> ${step.name} has passed already`);
      continue;
    }
    while (running.size >= (step.runsAlone ? 1 : CONCURRENCY)) {
      await Promise.race(running);
    }
    const work = runStep(step, results).finally(() => running.delete(work));
    running.add(work);
    if (step.runsAlone) {
      await work;
    }
  }
  await Promise.all(running);
  for (const signal of SIGNALS) {
    process.off(signal, interrupt);
  }
}

/** @param {Step} step @param {Results} results */
async function runStep(step, results) {
  const { name } = step;
  const startMs = performance.now();
  results.forget(name);
  const { cpuSeconds, hasPassed } = await execute(step, results).catch((error) => {
    appendFileSync(results.pathOf(name, "log"), `${error.message}\n`);
    return { hasPassed: false, cpuSeconds: 0 };
  });
  const seconds = (performance.now() - startMs) / 1000;
  results.store(name, { hasPassed, seconds, cpuSeconds });
  const lines = results.read(name, "log").trimEnd().split("\n");
  const output = lines.slice(hasPassed ? -PASSED_LINES : -FAILED_LINES).join("\n");
  const verdict = hasPassed ? "passed" : "failed";
  console.log(`==> ${name}\n${output}\n    ${verdict} after ${seconds.toFixed(0)} s`);
}

/** @param {Step} step @param {Results} results */
async function execute({ command, isVitest, name, tools = [] }, results) {
  const folders = await provide(tools);
  const { PATH } = process.env;
  const env = { ...process.env, PATH: [...folders, PATH].join(delimiter) };
  const reporting = ["--", "--reporter=default", "--reporter=json"];
  const parameters = isVitest
    ? [...reporting, `--outputFile.json=${results.pathOf(name, "report")}`]
    : [];
  // Node cannot tell the CPU time of a child. The shell's `times` prints it on a descriptor of its own.
  const script = `${command} "$@" 3>&-; code=$?; times >&3; exit $code`;
  const log = openSync(results.pathOf(name, "log"), "a");
  const child = spawn("bash", ["-c", script, name, ...parameters], {
    env: isVitest ? { ...env, MILLRACE_CPU_LOG: results.pathOf(name, "files") } : env,
    stdio: ["ignore", log, log, "pipe"],
    detached: true,
  });
  closeSync(log);
  groups.add(child.pid);
  const exited = once(child, "exit").finally(() => groups.delete(child.pid));
  const [times, [code]] = await Promise.all([text(child.stdio[3]), exited]);
  let cpuSeconds = 0;
  for (const [, minutes, whole, fraction] of times.matchAll(/(\d+)m(\d+)[.,](\d+)s/g)) {
    cpuSeconds += 60 * Number(minutes) + Number(`${whole}.${fraction}`);
  }
  return { hasPassed: code === 0, cpuSeconds };
}
