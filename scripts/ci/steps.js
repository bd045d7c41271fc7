// The steps of each run. A new check goes into the nightly run, and into the rows of
// ../test-owners.json whose sources call for it. It joins the gate only in place of as much other work.

/**
 * @typedef {object} Step
 * @property {string} name
 * @property {string} command a line for bash
 * @property {string[]} [tools] the programs of tools.js that it needs
 * @property {boolean} [isVitest] its tests are counted
 * @property {boolean} [runsAlone] it uses all cores, or its limits of time need them
 */

/** @type {(name: string, script: string, ...tools: string[]) => Step} */
const npm = (name, script, ...tools) => ({ name, command: `npm run --silent ${script}`, tools });

/** @type {(name: string, harness: string, ...tools: string[]) => Step} */
const verify = (name, harness, ...tools) => npm(name, `verify -- ${harness}`, ...tools);

/** @type {(name: string, command: string, ...tools: string[]) => Step} */
const vitest = (name, command, ...tools) => ({
  name,
  command,
  tools,
  isVitest: true,
  runsAlone: true,
});

/** The number of seeds in which the weekly run looks for the faults that a simulation claims to inject. */
export const seedCounts = {
  everything: 4,
  "everything-short": 4,
  liveness: 12,
  disks: 60,
  broker: 40,
  storage: 150,
  "storage-windows": 100,
  groups: 150,
  replication: 300,
  raft: 250,
  cluster: 16,
  transactions: 12,
  "transaction-rules": 30,
  queues: 8,
  jobs: 8,
  "job-answers": 14,
  handlers: 100,
  streams: 8,
  operator: 10,
  services: 300,
  holds: 12,
  steps: 10,
  twins: 4,
  positions: 160,
};

export const setup = npm("setup", "setup");

/** @type {readonly Step[]} */
export const gateSteps = [
  npm("lint", "lint"),
  npm("types", "types"),
  npm("tidy", "tidy"),
  vitest("test", "npm test", "helm"),
  vitest(
    "test-system",
    "npm run test:system",
    "gcc",
    "nginx",
    "python",
    "strace",
    "postgresql",
    "pgbouncer",
  ),
  verify("install", "installs npm tarballs sdk"),
  verify("browser-page", "browser --quick", "chromium"),
  verify("kafka-java", "kafka-clients --only java@4.4.0", "maven"),
  npm("loading", "check:loading"),
  { name: "round-bytes", command: "node bench/dist/round-guard.js" },
  verify("service", "outbox --only services --services 1 --deeds 6 --seed 3", "postgresql"),
  verify("kill", "crash --rounds 10"),
  verify("power-cut", "crash --rounds 10 --power-cut", "gcc"),
];

const suites = Object.keys(seedCounts);
const sim = "npm run --silent verify -- sim";

/** The steps that have found the most faults come first. @type {readonly Step[]} */
const nightlySteps = [
  vitest("test-long", "npm run test:long", "gcc", "redis"),
  { ...verify("limits", "limits --percents 1,10"), runsAlone: true },
  npm("mixed-releases", "test:mixed"),
  verify("year", "year"),
  ...suites.map((suite) => ({
    name: `sim-${suite}`,
    command: `${sim} --suite ${suite} --kept && ${sim} --suite ${suite} --minutes 0.5`,
  })),
  { ...verify("old-cluster", "failover --scenario old-cluster"), runsAlone: true },
  npm("chart", "chart -- --check", "helm"),
  npm("packages", "check:packages"),
  npm("docs", "docs:api"),
  npm("docs-run", "docs:run", "helm", "python"),
  npm("site", "docs -- --check", "chromium"),
  verify("browser", "browser", "chromium"),
  verify("kafka-clients", "kafka-clients --only java@3.4.1,kafka-go", "maven", "go"),
  verify("fuzz", "fuzz"),
  verify("kill-compacted", "crash --rounds 5 --compacted"),
  verify("power-cut-compacted", "crash --rounds 5 --compacted --power-cut", "gcc"),
  verify("exactly-once", "exactly-once --rounds 5", "gcc"),
  verify("streams-kill", "streams-kill --rounds 5"),
  verify("streams-restore", "streams-disaster --way restore --rounds 1 --flights 20000"),
  verify("streams-promote", "streams-disaster --way promote --rounds 1 --flights 20000"),
  verify("outbox", "outbox", "postgresql", "pgbouncer"),
  verify("chaos", "chaos --minutes 0.5 --seed 2704", "iproute", "gcc"),
  verify("linearizable", "linearizable --rounds 1", "go", "iproute", "gcc"),
  verify("deploys", "deploys"),
  verify("churn", "churn --seconds 15 --workers 5 --partitions 20 --rate 200"),
  verify("pauses", "pauses --seconds 15", "iproute", "gcc"),
  verify("fitness", "fitness --minutes 1", "gcc"),
  verify("disks", "disks"),
  verify("alerts", "alerts", "prometheus"),
  verify("memory", "memory"),
  npm("previous-behaviour", "test:behaviour"),
  npm("previous-manual", "docs:run -- --previous", "helm", "python"),
];

/** Little of the code decides these, so they run when it changes, and for a release. @type {readonly Step[]} */
const platformSteps = [
  verify("other-browsers", "browser --others", "firefox", "geckodriver", "webkit", "xvfb"),
  verify("proxies", "browser --proxies", "caddy", "chromium", "curl", "nginx"),
  verify("oldest-node", "runtime node releases/programs.test.ts"),
  verify("deno", "runtime deno apps/sdk/"),
  verify("bun", "runtime bun apps/sdk/"),
  verify("windows", "windows", "wine"),
  verify("s3", "s3", "seaweedfs"),
  verify(
    "browser-s3",
    "s3 tests/dist/harnesses/browser/main.js --only S3",
    "chromium",
    "seaweedfs",
  ),
  { ...verify("kubernetes", "kubernetes", "helm", "iproute"), runsAlone: true },
  verify("first-five-minutes", "first-five-minutes", "chromium"),
  verify("package-managers", "installs"),
];

/** These test the simulations, and not the product. @type {readonly Step[]} */
const weeklySteps = Object.entries(seedCounts).map(([suite, count]) => ({
  name: `planted-${suite}`,
  command: `${sim} --suite ${suite} --planted && ${sim} --suite ${suite} --seeds ${count} --from 101`,
}));

/** The steps of each run, by its option of .ci/run. @type {Record<string, readonly Step[]>} */
export const runs = {
  gate: gateSteps,
  nightly: [...gateSteps, ...nightlySteps],
  full: [...gateSteps, ...nightlySteps, ...platformSteps],
  weekly: weeklySteps,
};

/** @type {readonly Step[]} */
export const allSteps = [...runs.full, ...runs.weekly];

/**
 * Returns every nth step, so that machines can share a run.
 * @param {readonly Step[]} steps
 * @param {string} shard such as "2/6"
 * @returns {Step[] | undefined} undefined for another text
 */
export function shardOf(steps, shard) {
  const [, number, count] = (/^(\d+)\/(\d+)$/.exec(shard) ?? []).map(Number);
  return number >= 1 && number <= count
    ? steps.filter((_, index) => index % count === number - 1)
    : undefined;
}
