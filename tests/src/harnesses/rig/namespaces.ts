// Runs a program as the root of namespaces of its own (user_namespaces(7)): it may lay networks and mount file systems without
// being root, and the kernel removes all of it when the program ends, however it ends.

import { spawn, spawnSync } from "node:child_process";
import { scratchFolder } from "../../support/command/scratch.js";

const unshare = [
  ...["--user", "--map-root-user", "--net", "--mount", "--pid", "--fork"],
  ...["--kill-child", "--mount-proc"],
];
const MARK = "MILLRACE_CHAOS_DIRECTORY";

/** The exit code on a system that cannot run the harness. */
const UNAVAILABLE = 69;
/** The exit code after Ctrl-C. */
export const ENDED_BY_HAND = 130;
/** Of the run, where this program is the one inside. */
export const directoryInside = process.env[MARK];
if (directoryInside !== undefined) {
  process.once("disconnect", () => process.exit(ENDED_BY_HAND));
}

/** Why there can be none here; undefined when there can. */
function namespacesProblem(): string | undefined {
  if (process.platform !== "linux") {
    return "this harness needs Linux: each broker gets a network of its own";
  }
  const missing = ["unshare", "nsenter", "ip", "ss", "tc"].filter(
    (command) => spawnSync(command, ["--version"]).error !== undefined,
  );
  if (missing.length > 0) {
    return `this harness needs ${missing.join(", ")} (apt-get install util-linux iproute2)`;
  }
  const { status, stderr } = spawnSync("unshare", [...unshare, "true"], { encoding: "utf8" });
  return status === 0
    ? undefined
    : `this harness needs namespaces, and this system refuses them: ${stderr.trim()}. In a container, allow them with --privileged`;
}

/** Ends the process if this system lacks namespaces, or if `furtherProblem` names another obstacle. */
export function requireNamespaces(furtherProblem?: () => string | undefined): void {
  const problem = furtherProblem?.() ?? namespacesProblem();
  if (problem !== undefined) {
    console.error(problem);
    process.exit(UNAVAILABLE);
  }
}

/** Runs `main` inside namespaces with a scratch folder, and ends the process with its exit code. */
export async function runIsolated(
  name: string,
  main: (directory: string) => Promise<number>,
  furtherProblem?: () => string | undefined,
): Promise<never> {
  if (directoryInside !== undefined) {
    process.exit(await main(directoryInside));
  }
  requireNamespaces(furtherProblem);
  process.exit(await runInNamespaces(scratchFolder(name), {}));
}

/** Runs this program again with the same arguments, inside. Resolves to its exit code, when nothing of it runs any more. */
export function runInNamespaces(
  directory: string,
  environment: Readonly<Record<string, string>>,
): Promise<number> {
  const child = spawn("unshare", [...unshare, process.execPath, ...process.argv.slice(1)], {
    // The channel carries nothing. It closes when this process ends, and then the one inside ends, too.
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    env: { ...process.env, ...environment, [MARK]: directory },
  });
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => child.connected && child.disconnect());
  }
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code) => resolve(code ?? 1));
  });
}
