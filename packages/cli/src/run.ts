// Runs the program inside a process: signals, closed pipes, errors and exit codes. The commands
// below it know nothing of a process.

import { onHangUp, onStopRequest } from "@millrace/server/internal";
import { CliError } from "./cli-error.js";
import { printError, runCommandLine } from "./command-line.js";
import type { CommandContext } from "./context.js";
import { type ExitCode, exitCodes } from "./exit-codes.js";
import { Terminal } from "./terminal/terminal.js";

/** A full disk (`> file`), told like any other error. @returns the exit code */
async function printOutputError(context: CommandContext, error: Error): Promise<ExitCode> {
  const { describeError } = await import("./describe-error.js");
  const { code, exitCode, hint, message } = describeError(error);
  const text = `the output cannot be written: ${message}`;
  const told = new CliError(text, { code, exitCode, hint, cause: error });
  return printError(context, told, context.defaults.json === true);
}

/** A reader that goes away (`| head`) is no error: there is just nothing more to say. */
function leaveWhenOutputFails(target: NodeJS.Process, context: CommandContext): void {
  target.stderr.on("error", () => target.exit(exitCodes.FAILURE));
  let hasFailed = false;
  target.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code === "EPIPE") {
      target.exit(exitCodes.OK);
    }
    if (!hasFailed) {
      hasFailed = true;
      void printOutputError(context, error).then((code) => target.exit(code));
    }
  });
}

/** The first signal asks the command to end; the second ends the process. */
function interruptOn(target: NodeJS.Process, controller: AbortController): void {
  const interrupt = (): void => {
    if (controller.signal.aborted) {
      target.exit(exitCodes.INTERRUPTED);
    }
    controller.abort(new Error("interrupted"));
  };
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    target.on(signal, interrupt);
  }
  onHangUp(target, interrupt);
  onStopRequest(target, interrupt);
  if (target.channel != null) {
    // Started by another `millrace`, which is gone.
    target.once("disconnect", () => controller.abort(new Error("interrupted")));
    target.channel.unref();
  }
}

/** Runs the command line of `target` and leaves its exit code there. */
export async function run(target: NodeJS.Process): Promise<void> {
  const controller = new AbortController();
  interruptOn(target, controller);
  const argv = target.argv.slice(2);
  const terminal = new Terminal(target, target.env);
  const base = { terminal, env: target.env, signal: controller.signal, exitCode: exitCodes.OK };
  leaveWhenOutputFails(target, { ...base, defaults: { json: argv.includes("--json") } });
  target.exitCode = await runCommandLine(argv, base);
  // Standard input may keep the process alive when a command stopped reading it.
  target.stdin.unref?.();
}
