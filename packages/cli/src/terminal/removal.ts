// Shows what a command would remove, before it acts.

import { planRemoval, type Removal, type RemovalPlan } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import type { CommandContext } from "../context.js";
import { isConfirmed } from "./confirm.js";
import { escapeControls } from "./text.js";

/** Writes the plan to standard error. */
export async function showRemoval(
  { signal, terminal }: CommandContext,
  client: ClusterClient,
  removal: Removal,
): Promise<RemovalPlan> {
  const plan = await planRemoval(client, removal, signal);
  for (const line of plan.lines) {
    terminal.note(escapeControls(line));
  }
  return plan;
}

/** Shows the plan, and asks if records would go and a person sees the question. A script needs `--yes` only to release held records. */
export async function isRemovalAccepted(
  context: CommandContext,
  client: ClusterClient,
  removal: Removal,
  options: { readonly yes?: boolean; readonly dryRun?: boolean; readonly json?: boolean },
): Promise<boolean> {
  const { losesRecords, releasesHeld = false } = await showRemoval(context, client, removal);
  const { isInteractive, streams } = context.terminal;
  const isAttended = isInteractive && streams.stderr.isTTY === true && options.json !== true;
  const asks = (releasesHeld || (losesRecords && isAttended)) && options.dryRun !== true;
  return !asks || (await isConfirmed(context, options, "Continue?", "changed"));
}
