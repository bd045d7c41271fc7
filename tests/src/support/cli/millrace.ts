// The `millrace` command for tests. Starting Node costs half a second of CPU, so `millrace` runs a
// command in the test's process. `millraceProcess` starts the built command.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { runCommandLine } from "@millrace/cli/internal";
import { captureTerminal } from "./in-process.js";

export const main = fileURLToPath(
  new URL("../../../../packages/cli/dist/main.cjs", import.meta.url),
);

export interface Result {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  /** Standard input; it ends behind it. */
  readonly input?: string | Uint8Array;
  readonly env?: Readonly<Record<string, string>>;
}

export interface ProcessOptions extends RunOptions {
  readonly onStart?: (child: ChildProcessWithoutNullStreams) => void;
  /** Called with everything written to standard output so far. */
  readonly onOutput?: (stdout: string, child: ChildProcessWithoutNullStreams) => void;
  /** Called with everything written to standard error so far. */
  readonly onNote?: (stderr: string, child: ChildProcessWithoutNullStreams) => void;
}

/** Returns the test's environment with `env`, and without the developer's broker and profiles. */
function environmentWith(env: RunOptions["env"]): NodeJS.ProcessEnv {
  const { MILLRACE_BOOTSTRAP: _own, MILLRACE_PROFILE: _profile, ...inherited } = process.env;
  return { ...inherited, XDG_CONFIG_HOME: "/nonexistent", ...env };
}

/** Runs `millrace PARAMETERS` to its end in the test's process. */
export async function millrace(
  parameters: readonly string[],
  options: RunOptions & { readonly signal?: AbortSignal; readonly isTerminal?: boolean } = {},
): Promise<Result> {
  const env = environmentWith(options.env);
  const { terminal, written } = captureTerminal(
    options.input === undefined ? [] : [options.input],
    env,
    options.isTerminal,
  );
  const { signal = new AbortController().signal } = options;
  const code = await runCommandLine(parameters, { terminal, env, signal });
  return { code, ...written };
}

function launch(
  parameters: readonly string[],
  env?: RunOptions["env"],
): ChildProcessWithoutNullStreams {
  if (!existsSync(main)) {
    throw new Error(`${main} is missing: run \`npm run build\` first`);
  }
  return spawn(process.execPath, [main, ...parameters], { env: environmentWith(env) });
}

/**
 * Runs `millrace PARAMETERS` to its end as a process: for signals, pipes, the process's exit code,
 * and commands that start brokers.
 */
export function millraceProcess(
  parameters: readonly string[],
  options: ProcessOptions = {},
): Promise<Result> {
  const child = launch(parameters, options.env);
  options.onStart?.(child);
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
    options.onOutput?.(stdout, child);
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
    options.onNote?.(stderr, child);
  });
  child.stdin.end(options.input ?? "");
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => resolve({ code, stdout, stderr }));
  });
}
