// `millrace groups delete NAME`: the group forgets where it is.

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

interface DeleteOptions extends ClientOptions, OutputOptions {
  readonly yes?: boolean;
}

async function deleteGroup(
  context: CommandContext,
  name: string,
  options: DeleteOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const question = `Delete the group ${name}, and forget how far it is?`;
  if (options.yes !== true && !(await confirm(context, question))) {
    terminal.note("Nothing was deleted.");
    return;
  }
  await withClient(context, options, (client) =>
    new Admin({ client }).deleteGroup(name, { signal }),
  );
  terminal.out(options.json ? jsonText({ groupId: name }) : `Deleted group ${name}.`);
}

export function groupsDeleteCommand(context: CommandContext): Command {
  const command = new Command("delete")
    .description("delete a group without members, and its offsets")
    .addArgument(new Argument("<name>", "a consumer group"))
    .option("-y, --yes", "do not ask")
    .action((name: string, options: DeleteOptions) => deleteGroup(context, name, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace groups delete billing --yes"]);
}
