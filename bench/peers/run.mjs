// npm run bench:peers -- ...
//
// Installs what the benchmark itself needs into its own folder, compiles it, and starts it.
// Each step is skipped when nothing changed.

import { spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const here = dirname(fileURLToPath(import.meta.url));
const root = join(here, "..", "..");

function run(command, parameters, options = {}) {
  const result = spawnSync(command, parameters, { cwd: here, stdio: "inherit", ...options });
  if (result.status !== 0) {
    process.stderr.write(`bench:peers: "${command} ${parameters.join(" ")}" failed\n`);
    process.exit(result.status ?? 1);
  }
}

/** Up to date when installed from this very lock file. Install scripts are not needed, so they do not run. */
function install() {
  const wanted = createHash("sha256")
    .update(readFileSync(join(here, "package-lock.json")))
    .digest("hex");
  const stamp = join(here, "node_modules", ".bench-peers-setup");
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === wanted) {
    return;
  }
  process.stderr.write("bench:peers: installing the peers' clients\n");
  const quiet = ["--no-audit", "--no-fund", "--ignore-scripts", "--loglevel", "error"];
  run("npm", ["ci", ...quiet], { stdio: ["ignore", "ignore", "inherit"] });
  writeFileSync(stamp, wanted);
}

/** Each comparison has a program of its own in src/, named like its option. */
const comparisons = new Map([
  ["gaps", "every feature beside its baseline, sorted by the gap"],
  ["shapes", "the shapes of a Node application, beside Kafka's Node clients and NATS"],
  ["sustained", "a service's load beside a warm Kafka, NATS and the floor"],
  ["consume-produce", "a service that copies a topic, beside Kafka's Java client"],
  ["streams", "a windowed count, exactly once, beside Kafka Streams"],
  ["queues", "a job queue beside BullMQ"],
  ["postgres", "jobs that are added in transactions of PostgreSQL, beside pg-boss"],
  ["steps", "jobs with steps, beside DBOS on PostgreSQL"],
  ["waiting-jobs", "100,000 jobs that wait for a notification, also through a failover"],
  ["idle", "many queues that are idle or lightly used, beside BullMQ"],
  ["urgent-job", "an urgent job behind 500,000 others, also after a failover"],
  ["keys", "keys as logs, beside PostgreSQL and NATS JetStream"],
  ["fan-out", "1,000 live readers of one topic, beside NATS JetStream"],
  ["mirrors", "a mirror beside MirrorMaker 2"],
  ["first-record", "the time from `vitest run` to the first record, beside Kafka"],
  ["codecs", "Millrace's codecs beside native ones"],
  ["delayed", "a million delayed records: memory, start and lateness"],
]);

const chosen = [...comparisons.keys()].find((name) => process.argv.includes(`--${name}`));
if (chosen === undefined) {
  const lines = Array.from(comparisons, ([name, purpose]) => `  --${name.padEnd(17)}${purpose}`);
  process.stderr.write(`npm run bench:peers -- COMPARISON [options]\n\n${lines.join("\n")}\n`);
  process.exit(process.argv.includes("--help") ? 0 : 64);
}

install();
run(process.execPath, [join(root, "node_modules", "native-typescript", "bin", "tsc"), "-p", here]);
const program = join(here, "dist", `${chosen}.js`);
const harness = spawn(process.execPath, [program, ...process.argv.slice(2)], {
  stdio: "inherit",
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
  // The harness stops what it started; this waits for it.
  process.on(signal, () => harness.kill(signal));
}
harness.once("exit", (code) => {
  process.exitCode = code ?? 130;
});
