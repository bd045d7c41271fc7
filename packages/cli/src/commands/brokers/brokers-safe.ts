// `millrace brokers safe-to-stop NODE...` and `safe-to-remove`: the exit code is 0 only for yes.

import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { parseCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { waitUntilSafe } from "./wait-until-safe.js";

interface SafeOptions extends ClientOptions {
  readonly wait?: boolean;
}

interface SafetyQuery {
  readonly goal: "stop" | "remove";
  readonly nodeIds: readonly number[];
}

async function answer(
  context: CommandContext,
  { goal, nodeIds }: SafetyQuery,
  options: SafeOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { isSafe, obstacles } = await withAdmin(context, options, (admin, client) => {
    const ask = () =>
      goal === "stop"
        ? admin.safeToStop(nodeIds, { signal })
        : admin.safeToRemove(nodeIds, { signal });
    return options.wait === true ? waitUntilSafe(context, client, ask) : ask();
  });
  context.exitCode = isSafe ? exitCodes.OK : exitCodes.FAILURE;
  if (options.json) {
    terminal.out(jsonText({ nodeIds, isSafe, obstacles }));
    return;
  }
  const brokers = `broker${nodeIds.length === 1 ? "" : "s"} ${nodeIds.join(", ")}`;
  terminal.out(
    isSafe ? `It is safe to ${goal} ${brokers}.` : `It is not safe to ${goal} ${brokers}:`,
  );
  for (const { message } of obstacles) {
    terminal.out(`  ${escapeControls(message)}`);
  }
}

function safeCommand(goal: SafetyQuery["goal"]): Definition {
  const name = `safe-to-${goal}`;
  return (command) =>
    command
      .argument("<node...>", "the brokers' numbers", (text, earlier: readonly number[] = []) => [
        ...earlier,
        parseCount(text),
      ])
      .option("--wait", "until it is safe")
      .clientOptions()
      .examples([`millrace brokers ${name} 3`, `millrace brokers ${name} 3 4 --wait`])
      .runs((context, nodeIds: number[], options: SafeOptions) =>
        answer(context, { goal, nodeIds }, options),
      );
}

export const brokersSafeToStopCommand: Definition = safeCommand("stop");
export const brokersSafeToRemoveCommand: Definition = safeCommand("remove");
