// Options that programs pass. A near miss of a known name throws; another unknown name warns once.

import { checkUnknown, mismatch, warnerOf } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";

/**
 * Checks the names of `options`. Warnings go to `options.logger`, else to the console. An item of a
 * list (`isItem`) may carry further fields without a warning.
 * @throws MillraceError `INVALID_CONFIG_VALUE` when it is no object, or has a near miss of a name
 */
export function refuseUnknown(
  options: object,
  known: readonly string[],
  { isItem = false }: { readonly isItem?: boolean } = {},
): void {
  if (typeof options !== "object" || options === null) {
    throw new MillraceError("INVALID_CONFIG_VALUE", mismatch("options", "an object", options));
  }
  const { logger } = options as { readonly logger?: Logger | undefined };
  const warn = warnerOf(typeof logger?.warn === "function" ? logger : undefined);
  for (const warning of checkUnknown(options, { names: known, isItem })) {
    warn(warning);
  }
}
