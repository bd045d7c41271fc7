// The context of every command: the terminal, the environment, the defaults, and the signal that
// Ctrl-C raises.

import type { Auth } from "@millrace/client-core";
import type { ClientRuntime } from "@millrace/runtime";
import type { TlsTrust } from "@millrace/runtime/node";
import type { Terminal } from "./terminal/terminal.js";

export interface DefaultBootstrap {
  readonly url: string;
  /** Where it comes from, for `--help`. */
  readonly source: string;
  /** Named for this command (environment, `--profile`), not by a profile chosen long ago. */
  readonly isDeliberate: boolean;
}

/** The defaults of options that are not given, from the profile; see profile.ts. */
export interface CommandDefaults {
  readonly bootstrap?: DefaultBootstrap | undefined;
  /** `--json` without being asked. */
  readonly json?: boolean | undefined;
  /** The certificates to trust when a broker speaks TLS. */
  readonly tls?: TlsTrust | undefined;
  /** Returns `tls` as its files have it now. */
  readonly currentTls?: (() => TlsTrust) | undefined;
  /** The user to log in as. */
  readonly auth?: Auth | undefined;
  /** @internal The runtime of a simulation, in place of Node's. */
  readonly runtime?: ClientRuntime | undefined;
}

export interface CommandContext {
  readonly terminal: Terminal;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly defaults: CommandDefaults;
  /** Aborted by the first Ctrl-C or SIGTERM; the second ends the process. */
  readonly signal: AbortSignal;
  /** A command sets this when it ran through but the response is "no" (damage found). */
  exitCode: number;
}
