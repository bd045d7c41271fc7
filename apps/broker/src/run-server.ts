// A server as the foreground of a process: starts it, reports on standard output that it listens
// (`--json`), waits for a signal or a failure, stops it, and gives the exit code. The caller exits.

import { reasonOf } from "@millrace/protocol";
import { type ServerExitCode, serverExitCodeOf, serverExitCodes } from "./exit-codes.js";
import { claimProcess } from "./internal/own-process.js";
import { leaveFirstUser } from "./security/first-user.js";
import { loggerOf, startServer } from "./server.js";
import { readServerSettings, type ServerFlags } from "./settings/command-line.js";

export interface RunServerOptions {
  readonly flags: ServerFlags & { readonly json?: boolean };
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly writeOutput: (text: string) => void;
  readonly writeError: (text: string) => void;
  /** Calls back with each signal that asks for a stop; returns the unsubscribe function. */
  readonly onSignal: (callback: (signal: string) => void) => () => void;
  /** Ends the process at once: a second signal. */
  readonly exitNow: (code: ServerExitCode) => void;
}

/** Runs until the server stops. Never rejects: a failure is written and becomes an exit code. */
export async function runServer(options: RunServerOptions): Promise<ServerExitCode> {
  try {
    return await serve(options);
  } catch (error) {
    options.writeError(`millrace: ${reasonOf(error)}\n`);
    return serverExitCodeOf(error);
  }
}

async function serve(options: RunServerOptions): Promise<ServerExitCode> {
  const warnings: string[] = [];
  const settings = await readServerSettings(options.flags, options.environment, (warning) => {
    warnings.push(warning);
  });
  const logger = loggerOf(settings);
  for (const warning of warnings) {
    logger.warn({}, warning);
  }
  const stop = awaitSignal(options);
  try {
    claimProcess();
    const server = await startServer({ ...settings, logger, signal: stop.signal });
    await leaveFirstUser(server, logger);
    if (options.flags.json === true) {
      const { url, host, port, clusterId, nodeId, dataDirectory } = server;
      const event = { event: "listening", url, host, port, clusterId, nodeId, dataDirectory };
      options.writeOutput(`${JSON.stringify({ ...event, pid: process.pid })}\n`);
    }
    const ended = await Promise.race([stop.signalled, server.failed]);
    if (ended instanceof Error) {
      throw ended;
    }
    logger.info({ signal: ended }, "stopping");
    await server.stop();
    logger.info({}, "stopped");
    return serverExitCodes.OK;
  } catch (error) {
    if (stop.signal.aborted) {
      // It still waited for other nodes.
      return serverExitCodes.OK;
    }
    throw error;
  } finally {
    stop.unsubscribe();
  }
}

/** The first signal asks to stop; the second ends the process at once. */
function awaitSignal({ onSignal, exitNow }: RunServerOptions): {
  signalled: Promise<string>;
  signal: AbortSignal;
  unsubscribe: () => void;
} {
  let unsubscribe = (): void => {};
  const stopping = new AbortController();
  const signalled = new Promise<string>((resolve) => {
    let count = 0;
    unsubscribe = onSignal((signal) => {
      count += 1;
      if (count > 1) {
        exitNow(serverExitCodes.INTERRUPTED);
      }
      stopping.abort();
      resolve(signal);
    });
  });
  return { signalled, signal: stopping.signal, unsubscribe };
}
