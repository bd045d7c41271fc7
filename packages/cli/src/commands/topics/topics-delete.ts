// `millrace topics delete NAME...`: the deletion is permanent, so it asks on a terminal and
// requires `--yes` elsewhere.

import { Admin } from "@millrace/client-admin";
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
import { throwFirstFailure } from "./item-failures.js";

interface DeleteOptions extends ClientOptions, OutputOptions {
  readonly yes?: boolean;
}

async function deleteTopics(
  context: CommandContext,
  names: readonly string[],
  options: DeleteOptions,
): Promise<void> {
  const { terminal, signal } = context;
  if (
    options.yes !== true &&
    !(await confirm(context, `Permanently delete ${names.join(", ")}?`))
  ) {
    terminal.note("Nothing was deleted.");
    return;
  }
  await withClient(context, options, async (client) => {
    const results = await new Admin({ client }).deleteTopics(names, { signal });
    const deleted = results.filter((item) => item.ok);
    if (options.json) {
      terminal.out(jsonText(deleted.map(({ ok: _ok, ...topic }) => topic)));
    } else {
      for (const topic of deleted) {
        terminal.out(`Deleted topic ${topic.name}.`);
      }
    }
    await throwFirstFailure(context, client, results);
  });
}

export function topicsDeleteCommand(context: CommandContext): Command {
  const command = new Command("delete")
    .description("permanently delete topics and all their records")
    .addArgument(new Argument("<name...>", "names of the topics"))
    .option("-y, --yes", "do not ask")
    .action((names: string[], options: DeleteOptions) => deleteTopics(context, names, options));
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace topics delete orders",
    "millrace topics delete orders --yes",
  ]);
}
