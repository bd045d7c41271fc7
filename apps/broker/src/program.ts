// The command line of `millrace-server`. Loaded by main.ts once the environment is set.

import { Command } from "commander";
import { serverExitCodes } from "./exit-codes.js";
import { SUPERVISED_ARGUMENT } from "./host/messages.js";
import { onHangUp } from "./internal/hang-up.js";
import { onStopRequest } from "./internal/stop-child.js";
import { runServer } from "./run-server.js";
import { addServerOptions, serverFlags } from "./settings/command-line.js";
import { softwareVersion } from "./software-version.js";

/** Parses the arguments and runs the server; resolves with the exit code. */
export async function runProgram(argv: readonly string[]): Promise<number> {
  if (argv[2] === SUPERVISED_ARGUMENT) {
    return await (await import("./host/supervised-program.js")).runSupervised();
  }
  const command = new Command("millrace-server")
    .description("A Millrace broker.")
    .version(softwareVersion())
    .option("--json", 'print {"event":"listening",...} on standard output when it serves')
    .exitOverride();
  addServerOptions(command);
  try {
    command.parse([...argv]);
  } catch (error) {
    const isHelp = (error as { exitCode?: unknown }).exitCode === 0;
    return isHelp ? serverExitCodes.OK : serverExitCodes.USAGE;
  }
  return runServer({
    flags: { ...serverFlags(command.opts()), json: command.opts()["json"] === true },
    environment: process.env,
    writeOutput: (text) => void process.stdout.write(text),
    writeError: (text) => void process.stderr.write(text),
    onSignal: (callback) => {
      onHangUp(process, callback);
      onStopRequest(process, () => callback("the parent's request"));
      process.on("SIGINT", callback).on("SIGTERM", callback);
      return () => void process.off("SIGINT", callback).off("SIGTERM", callback);
    },
    exitNow: (code) => process.exit(code),
  });
}
