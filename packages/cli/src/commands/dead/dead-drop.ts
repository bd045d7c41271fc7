// `millrace dead drop TOPIC`: those records are done with. They stay in the topic until retention
// removes them.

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
import { counted } from "../../terminal/numbers.js";
import { addFilterOptions, type LetterFilter, noteSince, readLetters } from "./letter-filter.js";

interface DropOptions extends ClientOptions, OutputOptions, LetterFilter {
  readonly yes?: boolean;
}

async function drop(context: CommandContext, topic: string, options: DropOptions): Promise<void> {
  const { signal, terminal } = context;
  await withClient(context, options, async (client) => {
    const pages = await readLetters(client, topic, options, signal);
    noteSince(context, options);
    let count = 0;
    for await (const { chosen, letters } of pages) {
      letters.checkFinish(chosen);
      count += chosen.length;
    }
    const question = `Drop ${counted(count, "record")} of ${topic}?`;
    if (count > 0 && options.yes !== true && !(await confirm(context, question))) {
      terminal.note("Nothing was dropped.");
      return;
    }
    for await (const { chosen, letters } of pages) {
      await letters.finish(chosen);
    }
    terminal.out(
      options.json ? jsonText({ topic, dropped: count }) : `Dropped ${counted(count, "record")}.`,
    );
  });
}

export function deadDropCommand(context: CommandContext): Command {
  const command = new Command("drop")
    .description("mark dead letters as done, without sending them")
    .addArgument(new Argument("<topic>", "a dead-letter topic"))
    .option("-y, --yes", "do not ask")
    .action((topic: string, options: DropOptions) => drop(context, topic, options));
  addClientOptions(addFilterOptions(command), context);
  return addExamples(command, ["millrace dead drop payments-dead --since 1h --yes"]);
}
