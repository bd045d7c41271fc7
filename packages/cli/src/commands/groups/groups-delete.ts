// `millrace groups delete NAME`: the group forgets where it is.

import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";

interface DeleteOptions extends ClientOptions {
  readonly yes?: boolean;
}

async function deleteGroup(
  context: CommandContext,
  name: string,
  options: DeleteOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const question = `Delete the group ${name}, and forget how far it is?`;
  if (!(await isConfirmed(context, options, question, "deleted"))) {
    return;
  }
  await withAdmin(context, options, (admin) => admin.deleteGroup(name, { signal }));
  terminal.out(options.json ? jsonText({ groupId: name }) : `Deleted group ${name}.`);
}

export const groupsDeleteCommand: Definition = (command) =>
  command
    .argument("<name>", "a consumer group")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace groups delete billing --yes"])
    .runs(deleteGroup);
