// Prepares a checkout so that any command can run: the right Node, the dependencies, the build. Each step is
// skipped when nothing changed. Uses nothing but Node itself, because nothing else is installed yet.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { npmCommand } from "./programs.js";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const turbo = join(root, "node_modules", "turbo", "bin", "turbo");
const NODE_WANTED = 26;
// .ci/run names its checkout here after the first step has built it.
// biome-ignore lint/suspicious/noUndeclaredEnvVars: this script does not run through turbo.
const isReady = process.env.MILLRACE_READY_CHECKOUT === root;
/** The folder after `--package=`. */
const onlyPackage = process.argv.find((each) => each.startsWith("--package="))?.split("=")[1];

function fail(message) {
  process.stderr.write(`setup: ${message}\n`);
  process.exit(1);
}

function checkNode() {
  if (Number.parseInt(process.versions.node, 10) < NODE_WANTED) {
    fail(`Node ${NODE_WANTED} or later is needed; this is ${process.versions.node}.`);
  }
}

function run(command, args, why) {
  process.stderr.write(`setup: ${why}\n`);
  const started = performance.now();
  const result = spawnSync(command, args, {
    cwd: root,
    stdio: ["ignore", "pipe", "pipe"],
    encoding: "utf8",
    env: { ...process.env, TURBO_TELEMETRY_DISABLED: "1", DO_NOT_TRACK: "1" },
    maxBuffer: 64 * 1024 * 1024,
  });
  if (result.status !== 0) {
    process.stderr.write(`${result.stdout ?? ""}${result.stderr ?? ""}\n`);
    fail(
      `"${command} ${args.join(" ")}" failed${result.error ? `: ${result.error.message}` : "."}`,
    );
  }
  process.stderr.write(`setup: done in ${((performance.now() - started) / 1000).toFixed(1)} s\n`);
}

/** The dependencies are up to date when they were installed from this very lock file. */
function installDependencies() {
  const lock = readFileSync(join(root, "package-lock.json"));
  const wanted = createHash("sha256").update(lock).digest("hex");
  const stamp = join(root, "node_modules", ".millrace-setup");
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === wanted) {
    return;
  }
  run(
    ...npmCommand("ci", "--include=dev", "--no-audit", "--no-fund"),
    "installing dependencies (about half a minute)",
  );
  mkdirSync(dirname(stamp), { recursive: true });
  writeFileSync(stamp, wanted);
}

/** turbo knows what changed; asking it costs a fraction of a second. */
function build() {
  const quick = spawnSync(
    process.execPath,
    [turbo, "run", "build", "--output-logs=errors-only", "--dry-run=json"],
    {
      cwd: root,
      encoding: "utf8",
      env: { ...process.env, TURBO_TELEMETRY_DISABLED: "1" },
      maxBuffer: 64 * 1024 * 1024,
    },
  );
  const pending = pendingTasks(quick.stdout);
  if (pending === 0) {
    // Restores missing outputs from the cache; says nothing.
    spawnSync(process.execPath, [turbo, "run", "build", "--output-logs=none"], {
      cwd: root,
      stdio: "ignore",
      env: { ...process.env, TURBO_TELEMETRY_DISABLED: "1" },
    });
    return;
  }
  run(
    process.execPath,
    [turbo, "run", "build", "--output-logs=errors-only"],
    `building ${pending === undefined ? "the packages" : `${pending} package${pending === 1 ? "" : "s"}`}`,
  );
}

function pendingTasks(output) {
  try {
    const plan = JSON.parse(output);
    return plan.tasks.filter(
      (task) => task.command !== "<NONEXISTENT>" && task.cache.status !== "HIT",
    ).length;
  } catch {
    return undefined;
  }
}

/** npm links a command only when its file is there: before the first build it leaves out the checkout's own. */
function linkCommands() {
  for (const folder of ["packages/cli", "apps/broker"]) {
    chmodSync(join(root, folder, "dist", "main.cjs"), 0o755);
  }
  const links = ["millrace", "millrace-server"].map((name) =>
    join(root, "node_modules", ".bin", name),
  );
  if (!links.every((link) => existsSync(link))) {
    run(
      ...npmCommand("rebuild", "--ignore-scripts", "@millrace/cli", "@millrace/server"),
      "linking the commands",
    );
  }
}

checkNode();
// Copies left by packing the root would hide the workspaces from the commands in bundle/.
rmSync(join(root, "bundle", "node_modules"), { recursive: true, force: true });
if (process.argv.includes("--packages-only")) {
  // For a git URL, npm has usually installed the dependencies already.
  if (!existsSync(turbo)) {
    installDependencies();
  }
  run(
    process.execPath,
    [
      turbo,
      "run",
      "build",
      "--output-logs=errors-only",
      "--filter=./packages/*",
      "--filter=./apps/*",
    ],
    "building the packages",
  );
} else if (process.argv.includes("--install-only")) {
  installDependencies();
} else if (onlyPackage !== undefined) {
  installDependencies();
  run(
    process.execPath,
    [turbo, "run", "build", "--output-logs=errors-only", `--filter=./${onlyPackage}`],
    `building ${onlyPackage} and what it imports`,
  );
} else if (!isReady) {
  installDependencies();
  build();
  linkCommands();
}
