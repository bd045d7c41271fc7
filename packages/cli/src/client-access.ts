// How commands that are clients reach a broker: a quiet runtime that trusts whom the command line
// or the profile names, and the user to log in as.

import type { Auth } from "@millrace/client-core";
import { OPERATOR_QUERY } from "@millrace/protocol";
import {
  type ClientRuntime,
  DialError,
  type Logger,
  type Network,
  printable,
  silentLogger,
} from "@millrace/runtime";
import { assertUsable, createNodeRuntime } from "@millrace/runtime/node";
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

/** Returns whether a broker has refused the connection because it has no slot for it. */
export const isFull = (error: unknown): boolean =>
  error instanceof DialError &&
  error.status === 503 &&
  error.message.includes("too many connections");

/** Lets a short command into a full broker, through the slots that it keeps for operators. */
export function asOperator({ auth, runtime }: ClientAccess): ClientAccess {
  const dial: Network["dial"] = (url, ...rest) =>
    runtime.network.dial(url, ...rest).catch((error: unknown) => {
      if (!isFull(error)) {
        throw error;
      }
      return runtime.network.dial(`${new URL(url).href}${OPERATOR_QUERY}`, ...rest);
    });
  return { auth, runtime: { ...runtime, network: { dial } } };
}

/** @throws CliError when the certificates and keys that were named do not belong together */
export function clientAccess({
  defaults,
  terminal,
}: Pick<CommandContext, "defaults" | "terminal">): ClientAccess {
  try {
    const { currentTls, tls } = defaults;
    if (tls !== undefined) {
      assertUsable(tls);
    }
    const runtime =
      defaults.runtime ??
      createNodeRuntime({ logger: recordWarnings(terminal), tls: currentTls ?? tls });
    return { runtime, auth: defaults.auth };
  } catch (error) {
    throw usageError(
      error instanceof Error ? error.message : String(error),
      "--ca names the certificate authority that signed the broker's certificate; --cert and --cert-key are the client's own.",
    );
  }
}
