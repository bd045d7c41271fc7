// `millrace streams reset NAME`

import { resetApplication } from "@millrace/streams/internal";
import { Argument, Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";

interface ResetOptions extends ClientOptions, OutputOptions {
  readonly keepOffsets?: boolean;
  readonly yes?: boolean;
}

async function reset(context: CommandContext, name: string, options: ResetOptions): Promise<void> {
  const { signal, terminal } = context;
  const { keepOffsets = false } = options;
  const outcome = keepOffsets
    ? "Its next start continues at its offsets, without the records that wait in its keyBy topics."
    : "Its next start reads all inputs again, and repeats its output.";
  if (
    options.yes !== true &&
    !(await confirm(context, `${outcome} Delete the state of ${name}?`))
  ) {
    terminal.note("Nothing was deleted.");
    return;
  }
  const deletedTopics = await withClient(context, options, (client) =>
    resetApplication(client, name, { keepOffsets, signal }),
  );
  terminal.out(
    options.json ? jsonText({ name, deletedTopics, keepOffsets }) : `Reset ${name}. ${outcome}`,
  );
}

export function streamsResetCommand(context: CommandContext): Command {
  const command = new Command("reset")
    .description("delete the state and the offsets of a stopped application")
    .addArgument(new Argument("<name>", "a stream application"))
    .option("--keep-offsets", "continue at the committed offsets of the streams, with empty state")
    .option("-y, --yes", "do not ask")
    .action((name: string, options: ResetOptions) => reset(context, name, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace streams reset revenue --yes"]);
}
