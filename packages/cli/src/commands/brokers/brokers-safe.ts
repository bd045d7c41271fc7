// `millrace brokers safe-to-stop NODE...` and `safe-to-remove`: the exit code is 0 only for yes.

import { Admin } from "@millrace/client-admin";
import { Argument, Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { parseCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { waitUntilSafe } from "./wait-until-safe.js";

interface SafeOptions extends ClientOptions, OutputOptions {
  readonly wait?: boolean;
}

interface Question {
  readonly goal: "stop" | "remove";
  readonly nodeIds: readonly number[];
}

async function answer(
  context: CommandContext,
  { goal, nodeIds }: Question,
  options: SafeOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { isSafe, obstacles } = await withClient(context, options, (client) => {
    const admin = new Admin({ client });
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

function safeCommand(context: CommandContext, goal: Question["goal"], summary: string): Command {
  const nodes = new Argument("<node...>", "the brokers' numbers").argParser(
    (text, earlier: readonly number[] = []) => [...earlier, parseCount(text)],
  );
  const name = `safe-to-${goal}`;
  const command = new Command(name)
    .description(summary)
    .addArgument(nodes)
    .option("--wait", "until it is safe")
    .action((nodeIds: number[], options: SafeOptions) =>
      answer(context, { goal, nodeIds }, options),
    );
  addClientOptions(command, context);
  return addExamples(command, [
    `millrace brokers ${name} 3`,
    `millrace brokers ${name} 3 4 --wait`,
  ]);
}

export const brokersSafeToStopCommand = (context: CommandContext): Command =>
  safeCommand(context, "stop", "check that the cluster keeps working while these brokers are down");

export const brokersSafeToRemoveCommand = (context: CommandContext): Command =>
  safeCommand(
    context,
    "remove",
    "check that the cluster needs no replica or vote of these brokers",
  );
