// Commands about several things: reports every failure, and ends with the first one's exit code.

import type { ItemResult } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { withSuggestion } from "../../client.js";
import type { CommandContext } from "../../context.js";
import { describeError } from "../../describe-error.js";

/**
 * The first failure is thrown, and told by the one who runs the command; the others are told here.
 */
export async function throwFirstFailure<Value>(
  { terminal }: CommandContext,
  client: ClusterClient,
  results: readonly ItemResult<Value>[],
): Promise<void> {
  const errors = results.flatMap((item) => (item.ok ? [] : [item.error]));
  for (const error of errors.slice(1)) {
    const { message } = describeError(await withSuggestion(client, error));
    terminal.note(`${terminal.noteColors.red("error:")} ${message}`);
  }
  if (errors[0] !== undefined) {
    throw errors[0];
  }
}
