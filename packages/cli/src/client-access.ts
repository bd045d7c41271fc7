// How commands that are clients reach a broker: a silent runtime that trusts whom the command line
// or the profile names, and the user to log in as.

import type { Auth } from "@millrace/client-core";
import { type ClientRuntime, silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { usageError } from "./cli-error.js";
import type { CommandContext } from "./context.js";

export interface ClientAccess {
  readonly runtime: ClientRuntime;
  readonly auth: Auth | undefined;
}

/** @throws CliError when the certificates and keys that were named do not belong together */
export function clientAccess({ defaults }: Pick<CommandContext, "defaults">): ClientAccess {
  try {
    const runtime = createNodeRuntime({ logger: silentLogger, tls: defaults.tls });
    return { runtime, auth: defaults.auth };
  } catch (error) {
    throw usageError(
      error instanceof Error ? error.message : String(error),
      "--ca names the certificate authority that signed the broker's certificate; --cert and --cert-key are the client's own.",
    );
  }
}
