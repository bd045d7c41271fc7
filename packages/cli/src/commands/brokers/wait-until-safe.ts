// Asks the cluster again and again whether brokers may stop.

import type { StopSafety } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { CommandContext } from "../../context.js";
import { escapeControls } from "../../terminal/text.js";

const LOOK_EVERY_MS = 1000;
/** Only an operator ends these obstacles. */
const LASTING: readonly string[] = ["not-drained", "drain-stopped", "retention"];

/** Returns the first answer that waiting cannot improve, and prints each new obstacle meanwhile. */
export async function waitUntilSafe(
  { signal, terminal }: CommandContext,
  client: ClusterClient,
  ask: () => Promise<StopSafety>,
): Promise<StopSafety> {
  let shown: readonly string[] = [];
  for (;;) {
    const answer = await ask().catch(unlessPassing);
    if (answer.isSafe || answer.obstacles.some(({ code }) => LASTING.includes(code))) {
      return answer;
    }
    const messages = answer.obstacles.map(({ message }) => message);
    for (const message of messages.filter((each) => !shown.includes(each))) {
      terminal.note(escapeControls(message));
    }
    shown = messages;
    await client.runtime.clock.sleep(LOOK_EVERY_MS, signal);
  }
}

/** A cluster that cannot answer, as during an election, is one more reason to wait. */
function unlessPassing(error: unknown): StopSafety {
  if (!isMillraceError(error) || !error.retriable) {
    throw error;
  }
  return { isSafe: false, obstacles: [{ code: "no-answer", message: error.reason }] };
}
