// npm run verify -- NAME [options]
//
// Runs one of the long harnesses of docs/internals/verification.md. Without a
// name it lists them.

import { fileURLToPath } from "node:url";

/** Each harness's program, relative to `tests/dist/harnesses/`, and its purpose. */
const harnesses = new Map([
  ["sim", ["sim/main.js", "simulates faults in virtual time, from a seed"]],
  ["exhaustive", ["exhaustive/main.js", "damages a log in every possible way"]],
  ["raft-search", ["raft-search/main.js", "visits every state of three Raft nodes"]],
  ["crash", ["crash/main.js", "kills a broker under load, or cuts its power"]],
  ["exactly-once", ["exactly-once/main.js", "kills a transactional service"]],
  [
    "outbox",
    [
      "outbox/main.js",
      "kills relays and handlers around their commits, and draws whole services on PostgreSQL",
    ],
  ],
  ["streams-kill", ["streams/kill-rounds.js", "kills stream workers and their broker"]],
  ["streams-disaster", ["streams/disasters.js", "removes all disks under a stream"]],
  ["churn", ["churn/main.js", "kills, freezes and restarts group members"]],
  [
    "deploys",
    ["deploys/main.js", "replaces the processes of a service whose handlers use their signal"],
  ],
  ["upgrade", ["upgrade/main.js", "upgrades a loaded cluster of an earlier release"]],
  ["failover", ["failover/main.js", "times each kind of failover"]],
  ["pauses", ["pauses/main.js", "times the pauses beside a broker that half works"]],
  ["fitness", ["fitness/main.js", "fills the volumes of real brokers, and saturates them"]],
  ["disks", ["disks/main.js", "damages the files of one of three real brokers"]],
  ["alerts", ["alerts/main.js", "tests each shipped alert in Prometheus"]],
  ["kubernetes", ["containers/kubernetes.js", "operates the pods of the Helm chart under load"]],
  ["memory", ["containers/memory.js", "loads a broker that has a memory limit"]],
  ["limits", ["limits/main.js", "fills brokers to the limits of the manual"]],
  ["balance", ["balance/main.js", "grows, shrinks and repairs a loaded cluster"]],
  ["chaos", ["chaos/main.js", "injects random faults into a real cluster"]],
  ["linearizable", ["linearizable/main.js", "lets Porcupine judge the calls of keys under faults"]],
  ["soak", ["soak/main.js", "looks for leaks under a long load"]],
  ["year", ["soak/year.js", "gives the soak's visitors a year, in jumps of the clocks"]],
  ["fuzz", ["fuzz/main.js", "sends mutated requests to a broker"]],
  ["tour", ["../../../scripts/platforms/tour.mjs", "uses what depends on the operating system"]],
  ["windows", ["../../../scripts/platforms/windows.mjs", "takes that tour under Wine"]],
  ["installs", ["../../../scripts/platforms/installs.mjs", "installs with npm, pnpm and Yarn"]],
  [
    "first-five-minutes",
    ["../../../scripts/first-five-minutes.mjs", "follows each documented install"],
  ],
  ["runtime", ["../../../scripts/test-runtimes.mjs", "tests the clients under node, bun or deno"]],
  ["browser", ["../../../scripts/test-browser.mjs", "tests the SDK and the dashboard in Chromium"]],
  ["s3", ["../../../scripts/test-s3.mjs", "tests backups and tiering on a real S3 server"]],
  ["kafka", ["kafka-oracle/main.js", "compares the broker's responses with Apache Kafka's"]],
  ["kafka-clients", ["kafka-matrix/main.js", "runs Kafka's clients and tools against a broker"]],
  ["kafka-mirror", ["kafka-mirror/main.js", "mirrors from and to Apache Kafka"]],
  ["kafka-streams", ["streams-oracle/main.js", "compares stream results with Kafka Streams'"]],
  ["kafka-streams-load", ["streams-load/main.js", "the same with bursts, backlogs and restarts"]],
  ["kafkajs-suite", ["../../../scripts/kafkajs-suite.mjs", "runs the tests of a kafkajs checkout"]],
]);

const usage = [
  "npm run verify -- NAME [options]",
  "",
  ...Array.from(harnesses, ([name, [, purpose]]) => `  ${name.padEnd(20)}${purpose}`),
  "",
  "npm run verify -- NAME --help lists the options of a harness.",
].join("\n");

const name = process.argv[2] ?? "--help";
const [path] = harnesses.get(name) ?? [];
if (name === "--help") {
  console.log(usage);
} else if (path === undefined) {
  console.error(`There is no harness "${name}". The name comes before the options:\n\n${usage}`);
  process.exitCode = 1;
} else {
  // The harness runs in this process, so it receives signals and sets the exit code itself.
  const program = new URL(`../tests/dist/harnesses/${path}`, import.meta.url);
  process.argv.splice(1, 2, fileURLToPath(program));
  await import(program.href);
}
