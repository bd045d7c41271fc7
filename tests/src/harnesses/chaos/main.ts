// npm run verify -- chaos
//
// Three or four brokers as processes, each on a machine of its own as far as the network is concerned; real clients; a storm of faults
// drawn from a seed; and a checker of what the clients saw. Rounds of a minute, each with a new cluster and the next seed, until the
// time is up. Exit code 1 when a promise was broken; all that is needed to understand it stays in the folder that is printed.
// `--control` breaks a promise on purpose, and fails when nobody notices.

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandLine, commandOptions } from "../../support/command/options.js";
import { buildShim, powerCutProblem } from "../../support/power-cut/real-disk.js";
import {
  directoryInside,
  ENDED_BY_HAND,
  requireNamespaces,
  runInNamespaces,
} from "../rig/namespaces.js";
import { addressOf, MachineNetwork } from "../rig/network.js";
import { controls, noControl } from "./controls.js";
import { chaosKinds, lastingKinds } from "./faults.js";
import { drawPlan } from "./plan.js";
import { Report } from "./report.js";
import { type RoundResult, runRound } from "./round.js";
import { tlsArguments, writeCertificates } from "./tls.js";

const about =
  "Three or four brokers, real clients, and a storm of faults. Rounds of a minute or two, each with a new cluster.";
const values = commandOptions("chaos", about, {
  minutes: { kind: "amount", default: 5, help: "no round begins after that" },
  seed: { kind: "seed", help: "the first round's schedule again; the timing is the machine's" },
  only: { kind: "list", of: chaosKinds, help: "some kinds of faults alone" },
  lasting: {
    kind: "text",
    of: lastingKinds,
    help: "this fault stays for each round's whole storm",
  },
  control: {
    kind: "text",
    of: Object.keys(controls),
    help: "breaks a promise on purpose, and fails when nobody notices",
  },
  "all-features": {
    kind: "flag",
    help: "adds a client of each feature, tiering, backups, restores, a mirror and moves",
  },
  tls: { kind: "flag", help: "encrypts all connections of clients and brokers" },
  keep: { kind: "flag", help: "leaves the data of rounds in which all was well, too" },
});
const STORM_MS_MAX = 60_000;
/** Three are enough for most rounds. */
const MACHINES = 4;
/** Of a round's time; the rest is for beginning and healing. */
const STORM_SHARE = 0.6;
/** In the folder of each round that stays. */
const FINDINGS = "findings.txt";
const CERTIFICATES = "certificates";

/** One that did not come to its end. */
const brokenRound = (error: unknown): RoundResult => ({
  acknowledged: 0,
  read: 0,
  faults: new Map(),
  features: new Map(),
  anomalies: [],
  problems: [error instanceof Error ? (error.stack ?? error.message) : String(error)],
});

async function main(directory: string): Promise<number> {
  const control = controls[values.control ?? ""];
  const kinds = control?.kinds ?? values.only;
  console.log(
    `${values.minutes} minutes, and until the last round is over. Each starts a cluster and clients, lets faults happen, and waits until all is well again.`,
  );
  const network = await MachineNetwork.create(MACHINES);
  const shim = buildShim();
  const report = new Report();
  const endMs = performance.now() + values.minutes * 60_000;
  const hasEnded = (): boolean =>
    performance.now() >= endMs || (control !== undefined && report.hasLoss);
  for (let seed = values.seed; !hasEnded(); seed++) {
    const folder = join(directory, `seed-${seed}`);
    const leftMs = Math.max(endMs - performance.now(), 10_000);
    const stormMs = Math.min(STORM_MS_MAX, leftMs * STORM_SHARE);
    const plan = drawPlan({ seed, stormMs, kinds, lasting: values.lasting });
    console.log(
      `seed ${seed}: ${plan.machines} brokers start, then up to ${plan.schedule.length} faults in ${Math.round(stormMs / 1_000)} s`,
    );
    const result = await runRound({
      plan,
      topicSettings: control ?? noControl,
      hasAllFeatures: values["all-features"],
      tlsArguments: values.tls ? tlsArguments(join(directory, CERTIFICATES)) : undefined,
      network,
      shim,
      directory: folder,
      say: (line) => console.log(line),
    }).catch(brokenRound);
    const findings = report.add(result);
    if (findings.length > 0) {
      const minutes = (stormMs / STORM_SHARE / 60_000).toFixed(2);
      const again = commandLine("chaos", { ...values, seed, minutes });
      console.log(`  ${findings.slice(0, 10).join("\n  ")}\n  once more: ${again}`);
    }
    const isExpected = findings.length === 0 || (control !== undefined && report.hasLoss);
    if (isExpected && !values.keep) {
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    } else {
      writeFileSync(join(folder, FINDINGS), `${findings.join("\n")}\n`);
      console.log(`  everything is in ${folder}`);
    }
  }
  console.log(report.text());
  if (control !== undefined) {
    const found = `the loss was found after ${report.minutes.toFixed(1)} minutes, as it should be`;
    console.log(report.hasLoss ? found : "nobody noticed a loss");
  }
  return (control === undefined ? report.isClean : report.hasLoss) ? 0 : 1;
}

/** Of a run that somebody ended, only rounds with findings stay. Out here no disk is mounted on the folder of the last one. */
async function runInside(): Promise<number> {
  requireNamespaces(powerCutProblem);
  const directory = mkdtempSync(join(tmpdir(), "millrace-chaos-"));
  const certificates = join(directory, CERTIFICATES);
  mkdirSync(certificates);
  const hosts = Array.from({ length: MACHINES }, (_, index) => addressOf(index + 1));
  const trust = values.tls ? writeCertificates(certificates, hosts) : {};
  const code = await runInNamespaces(directory, trust);
  rmSync(certificates, { recursive: true });
  for (const name of code === ENDED_BY_HAND ? readdirSync(directory) : []) {
    if (!existsSync(join(directory, name, FINDINGS))) {
      rmSync(join(directory, name), { recursive: true, force: true });
    }
  }
  if (readdirSync(directory).length === 0) {
    rmdirSync(directory);
  }
  return code;
}

process.exit(await (directoryInside === undefined ? runInside() : main(directoryInside)));
