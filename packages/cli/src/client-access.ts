// How commands that are clients reach a broker: a quiet runtime that trusts whom the command line
// or the profile names, and the user to log in as.

import type { Auth } from "@millrace/client-core";
import { type ClientRuntime, type Logger, printable, silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { usageError } from "./cli-error.js";
import type { CommandContext } from "./context.js";

const WARNING_LENGTH_MAX = 1_000;

export interface ClientAccess {
  readonly runtime: ClientRuntime;
  readonly auth: Auth | undefined;
}

/** Commands report their own failures, so only warnings about the user's records are printed. */
function recordWarnings(terminal: CommandContext["terminal"]): Logger {
  const logger: Logger = {
    ...silentLogger,
    warn({ source }, message) {
      if (source === "broker" || source === "schema") {
        terminal.note(`warning: ${printable(message, WARNING_LENGTH_MAX)}`);
      }
    },
    info(fields, message) {
      // The backlog of a new group.
      if ("group" in fields && "records" in fields) {
        terminal.note(terminal.noteColors.dim(`Note: ${message}.`));
      }
    },
    child: () => logger,
  };
  return logger;
}

/** @throws CliError when the certificates and keys that were named do not belong together */
export function clientAccess({
  defaults,
  terminal,
}: Pick<CommandContext, "defaults" | "terminal">): ClientAccess {
  try {
    const runtime =
      defaults.runtime ??
      createNodeRuntime({ logger: recordWarnings(terminal), tls: defaults.tls });
    return { runtime, auth: defaults.auth };
  } catch (error) {
    throw usageError(
      error instanceof Error ? error.message : String(error),
      "--ca names the certificate authority that signed the broker's certificate; --cert and --cert-key are the client's own.",
    );
  }
}
