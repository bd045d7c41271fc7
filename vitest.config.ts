import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { globSync } from "tinyglobby";
import { defineConfig, mergeConfig, type Plugin, type ViteUserConfig } from "vitest/config";

const source = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const packages = [
  "runtime",
  "protocol",
  "kafka-protocol",
  "coordinator",
  "raft",
  "groups",
  "transactions",
  "schema-formats",
  "schema-registry",
  "storage",
  "client-core",
  "controller",
  "client-producer",
  "client-consumer",
  "client-admin",
  "client-schemas",
  "broker",
  "streams",
  "nestjs",
  "postgres",
  "dashboard",
  "cli",
  "testing",
  "simulation",
  "models",
];

export const allTests = [
  "{packages,apps}/*/src/**/*.test.ts",
  "tests/src/**/*.test.ts",
  "scripts/**/*.test.ts",
  "bench/peers/src/**/*.test.ts",
];

/**
 * `npm run test:long` runs these tests, which belong to the full run and not to the gate. They are storms,
 * crash points, thousands of drawn cases, and real loads. Their subjects also have cheaper tests.
 */
const longTests = [
  "packages/broker/src/features/queues/delivery/model.test.ts",
  "packages/client-producer/src/delivery-model.test.ts",
  "packages/controller/src/quorum/quorum-storm.test.ts",
  "packages/simulation/src/storm.test.ts",
  "packages/storage/src/**/{commit-journal,compaction-crash,crash-points}.test.ts",
  "packages/storage/src/**/{compaction-property,name-index-model}.test.ts",
  "tests/src/harnesses/exhaustive/**/*.test.ts",
  "tests/src/harnesses/sim/{backups,crowds,formation,http}.test.ts",
  "tests/src/harnesses/sim/liveness/long-faults.test.ts",
  "tests/src/integration/backups/erasure.test.ts",
  "tests/src/integration/bad-input/{data-directory,long-lists}.test.ts",
  "tests/src/integration/bullmq/**/*.test.ts",
  "tests/src/integration/steps/crash-points.test.ts",
  "tests/src/integration/cli/demo.test.ts",
  "tests/src/integration/cluster/{rolling-upgrade,secret-rotation}.test.ts",
  "tests/src/integration/durability/{corruption,kills}.test.ts",
  "tests/src/integration/operating/{capacity,remedies}.test.ts",
  "tests/src/integration/properties/**/*.test.ts",
  "tests/src/integration/queues/{large-backlog,many-callers,one-service}.test.ts",
  "tests/src/integration/releases/commands.test.ts",
  "tests/src/integration/security/moving.test.ts",
  "tests/src/integration/sizes/features.test.ts",
  "tests/src/integration/tables/costs.test.ts",
];

/**
 * `npm run test:system` runs those of these tests that are not long, and `npm test` runs all others.
 * They start processes or whole clusters. A package's own command runs all three kinds.
 */
const systemTests = [
  "tests/src/harnesses/{kafka-oracle,sim,streams-oracle}/**/*.test.ts",
  "tests/src/integration/{backups,bad-input,balancing,cli,cluster,durability}/**/*.test.ts",
  "tests/src/integration/{examples,fairness,groups,handlers,history,http,keys}/**/*.test.ts",
  "tests/src/integration/{mirrors,operating,postgres,queues,record-ids,releases,schedules}/**/*.test.ts",
  "tests/src/integration/{security,settings,sizes,steps,streams,tables,tiering}/**/*.test.ts",
  "tests/src/integration/kafka/transactions.test.ts",
  "tests/src/integration/sdk/{any-fault,bounded-read,crowds,frozen-process,restraint,slow-lines}.test.ts",
  "apps/broker/src/membership.test.ts",
  "apps/sdk/src/guides.test.ts",
  "packages/runtime/src/**/hostile-client.test.ts",
  "packages/storage/src/**/timestamp-search.test.ts",
  "packages/testing/src/test-cluster.test.ts",
];

/**
 * Loading the sources takes longer than most test files run, so the files share a process and its
 * modules. A file gets a process of its own if its text matches one of these patterns.
 */
const needsOwnProcess = [
  // It replaces a module, the clock or the environment. vitest itself removes spies after a file.
  /\bvi\s*\.(mock|doMock|stub|useFakeTimers)/,
  // It uses or measures the state of the whole process.
  /globalThis|process\.(memoryUsage|chdir|on)|"node:v8"|"@opentelemetry\//,
];

/** These tests break real sockets on purpose, and some depend on the state of the event loop. */
const platformTests = /^packages\/runtime\/src\/(node|browser)\//;

const textOf = (path: string): string => readFileSync(source(path), "utf8");

const isIsolated = (path: string): boolean =>
  platformTests.test(path) || needsOwnProcess.some((pattern) => pattern.test(textOf(path)));

/** The tests across packages import the build, unless they name a package's source file. */
const importsBuild = (path: string): boolean =>
  path.startsWith("tests/") && !/\.\.\/packages\/[\w-]+\/src\//.test(textOf(path));

/** A package's tests run against the sources, so that it can be tested without a build. */
export const common = {
  resolve: {
    alias: [
      {
        find: new RegExp(`^@millrace/(${packages.join("|")})/(\\w+)$`),
        replacement: source("./packages/$1/src/$2/index.ts"),
      },
      ...packages.map((name) => ({
        find: new RegExp(`^@millrace/${name}$`),
        replacement: source(`./packages/${name}/src/index.ts`),
      })),
      { find: /^@millrace\/server$/, replacement: source("./apps/broker/src/index.ts") },
      {
        find: /^@millrace\/server\/internal$/,
        replacement: source("./apps/broker/src/internal/index.ts"),
      },
      { find: /^millrace\/internal$/, replacement: source("./apps/sdk/src/internal/index.ts") },
      { find: /^millrace\/(avro|protobuf|reader)$/, replacement: source("./apps/sdk/src/$1.ts") },
      { find: /^millrace$/, replacement: source("./apps/sdk/src/index.ts") },
    ],
  },
  test: {
    exclude: ["**/node_modules/**", "**/dist/**"],
    setupFiles: [source("./vitest.setup.ts")],
    // Transforming the broker's sources takes longer than most of its test files run. CI starts
    // from a fresh clone, where a cache would only be written.
    fsModuleCache: process.env["CI"] !== "true",
    // No measure of speed: a machine may be busy. It only ends what hangs.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
  },
} satisfies ViteUserConfig;

/** `npm run test:behaviour` names a built checkout. Its SDK then meets its own broker. */
// biome-ignore lint/suspicious/noUndeclaredEnvVars: turbo does not run these tests.
const checkout = process.env["MILLRACE_TABLES_SDK"];
const brokerOfCheckout = [
  "@millrace/server",
  "@millrace/testing",
  // A broker recognizes the errors of its own release's object store only.
  "@millrace/simulation",
  // Through these two, the tables also load the broker's lazy modules before virtual time runs.
  "@millrace/broker",
  "@millrace/schema-registry",
];

/** Gives the tests those packages of the checkout. */
function packagesOf(root: string): Plugin {
  const require = createRequire(`${root}/`);
  // In 0.11.0, the simulation is an entry of the runtime.
  const isInRuntime = !existsSync(`${root}/packages/simulation/package.json`);
  const resolve = (name: string): string =>
    require.resolve(
      name === "@millrace/simulation" && isInRuntime ? "@millrace/runtime/sim" : name,
    );
  return {
    name: "packages-of-checkout",
    enforce: "pre",
    resolveId: (id) => (brokerOfCheckout.includes(id) ? `\0${id}` : undefined),
    load: (id) =>
      brokerOfCheckout.includes(id.slice(1))
        ? `export * from ${JSON.stringify(resolve(id.slice(1)))};`
        : undefined,
  };
}

/** Node loads the build itself, which is faster than vitest's modules and is what users get. */
const built = {
  plugins: checkout === undefined ? [] : [packagesOf(checkout)],
  test: { server: { deps: { external: [/\/(packages|apps)\/[\w-]+\/dist\//] } }, ...common.test },
} satisfies ViteUserConfig;

/** Saves garbage collections. A simulation's buffers would start a full one after every 64 MiB. */
const roomyHeap = [
  "--min-semi-space-size=32",
  "--max-semi-space-size=32",
  "--initial-old-space-size=512",
  // Deno refuses a flag that its V8 lacks.
  ...("deno" in process.versions ? [] : ["--external-memory-accounted-in-global-limit"]),
];

interface Group {
  readonly name: string;
  readonly include: string[];
  readonly exclude?: string[];
  readonly isolate: boolean;
}

/** Splits a group of test files into a project on the sources and one on the build. */
function projects({ name, include, exclude = [], isolate }: Group): ViteUserConfig[] {
  const onBuild = globSync(include, { cwd: source("."), ignore: exclude }).filter(importsBuild);
  // Tests of memory have their own process, with the default heap.
  const execArgv = isolate ? [] : roomyHeap;
  return [
    mergeConfig(common, {
      test: { name, include, exclude: [...exclude, ...onBuild], isolate, execArgv },
    }),
    mergeConfig(built, { test: { name: `${name}-built`, include: onBuild, isolate, execArgv } }),
  ];
}

/** Returns the projects of one command: for files that share a process, and for those that do not. */
function tier(prefix: string, include: string[], exclude: string[]): ViteUserConfig[] {
  const isolated = globSync(include, { cwd: source("."), ignore: exclude }).filter(isIsolated);
  return [
    ...projects({
      name: `${prefix}shared`,
      include,
      exclude: [...exclude, ...isolated],
      isolate: false,
    }),
    ...projects({ name: `${prefix}isolated`, include: isolated, isolate: true }),
  ];
}

export default defineConfig({
  test: {
    // Many tests wait for timers, syncs and child processes, so three workers fit two cores.
    maxWorkers: 3,
    // A green run prints only its totals. `--reporter=default` lists every file.
    reporters: ["minimal"],
    silent: "passed-only",
    projects: [
      ...tier("", allTests, [...systemTests, ...longTests]),
      ...tier("system-", systemTests, longTests),
      ...tier("long-", longTests, []),
    ],
  },
});
