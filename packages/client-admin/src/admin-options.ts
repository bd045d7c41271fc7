// The options of an `Admin`.

import {
  type ClusterClientOptions,
  type Duration,
  type OptionTable,
  withDefault,
} from "@millrace/client-core";
import * as takes from "./arguments.js";
import type { ClusterPort } from "./cluster-port.js";

/** The options that all calls of one admin client share. */
export interface AdminOptions {
  /** The timeout of each step of a call without its own `timeoutMs`, including retries. Default 60 s. */
  readonly timeoutMs?: Duration | undefined;
}

/**
 * With a client that others use too (`client`), or with one of its own (`runtime` and `bootstrap`).
 */
export type AdminConstructorOptions = AdminOptions &
  ({ readonly client: ClusterPort } | ClusterClientOptions);

export const adminOptions = {
  timeoutMs: withDefault(takes.timeout, 60_000),
} satisfies OptionTable<AdminOptions>;
