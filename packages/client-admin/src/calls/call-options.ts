// Reads the options of an admin call. Warnings about unknown options go to the client's log.

import {
  type ConfigOf,
  type OptionHints,
  readOptions,
  refusal,
  type Warn,
  warnerOf,
} from "@millrace/client-core";
import type { AdminContext, StepOptions } from "./call.js";

export const warnIn = ({ client }: AdminContext): Warn => warnerOf(client.runtime.logger);

/** Replaces the warning where an ignored name would widen a grant or a limit to everything. */
export const refuseUnknown: Warn = (message) => {
  throw refusal(message);
};

export type CallTable = Parameters<typeof readOptions>[1];
export type CallConfig<Table extends CallTable> = ConfigOf<Table> & Pick<StepOptions, "deadlineMs">;

/**
 * Checks the options, and starts the call's `timeoutMs`.
 * @throws MillraceError `INVALID_CONFIG_VALUE`
 */
export function readCallOptions<Table extends CallTable>(
  context: AdminContext,
  options: object,
  table: Table,
  hints?: OptionHints,
): CallConfig<Table> {
  const given: ConfigOf<Table> = readOptions(options, table, hints, warnIn(context));
  const { timeoutMs } = given as { readonly timeoutMs?: number };
  const { clock } = context.client.runtime;
  return timeoutMs === undefined
    ? given
    : { ...given, deadlineMs: clock.monotonicMs() + timeoutMs };
}
