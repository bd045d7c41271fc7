// Asks for confirmation before an irreversible change.

import { createInterface } from "node:readline/promises";
import { usageError } from "../cli-error.js";
import type { CommandContext } from "../context.js";
import { exitCodes } from "../exit-codes.js";
import { printable } from "./terminal.js";

/** @throws CliError without `--yes` and without a terminal to ask at */
export function assertConfirmable(
  { terminal }: CommandContext,
  { yes }: { readonly yes?: boolean },
): void {
  if (yes !== true && !terminal.isInteractive) {
    throw usageError("This needs a confirmation.", "Add --yes to do it without being asked.");
  }
}

/**
 * True when the person at the keyboard typed y or yes. Else the command's exit code is set: 1 for
 * no, 130 for Ctrl-C.
 * @throws CliError without a terminal to ask at
 */
export async function confirm(context: CommandContext, question: string): Promise<boolean> {
  const { terminal, signal } = context;
  assertConfirmable(context, {});
  const prompt = createInterface({
    input: terminal.streams.stdin,
    output: terminal.streams.stderr,
  });
  const interrupt = new AbortController();
  // readline takes Ctrl-C for itself while it asks.
  context.exitCode = exitCodes.FAILURE;
  prompt.once("SIGINT", () => {
    context.exitCode = exitCodes.INTERRUPTED;
    interrupt.abort();
  });
  prompt.once("close", () => interrupt.abort());
  try {
    const answer = await prompt.question(`${printable(question, terminal.noteColors)} [y/N] `, {
      signal: AbortSignal.any([signal, interrupt.signal]),
    });
    const isYes = /^y(?:es)?$/i.test(answer.trim());
    context.exitCode = isYes ? exitCodes.OK : exitCodes.FAILURE;
    return isYes;
  } catch (error) {
    if (interrupt.signal.aborted || signal.aborted) {
      terminal.note("");
      return false;
    }
    throw error;
  } finally {
    prompt.close();
  }
}

/** Returns true with `--yes`, and otherwise asks. A no gets a note, which ends with `verb`. */
export async function isConfirmed(
  context: CommandContext,
  { yes }: { readonly yes?: boolean },
  question: string,
  verb: "changed" | "deleted" | "dropped" | "sent",
): Promise<boolean> {
  if (yes === true || (await confirm(context, question))) {
    return true;
  }
  context.terminal.note(`Nothing was ${verb}.`);
  return false;
}
