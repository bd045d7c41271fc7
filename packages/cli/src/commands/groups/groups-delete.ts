// `millrace groups delete NAME`: the group forgets where it is.

import { pasteable } from "@millrace/protocol/internal";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";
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
  const isDeleted = await withAdmin(context, options, async (admin, client) => {
    // The deletion reports a group that is missing or forbidden.
    const group = await admin.describeGroup(name, { signal }).catch(() => undefined);
    if (group?.type === "share" && group.members.length === 0) {
      terminal.note(
        `This group is a queue. A later worker runs all jobs that its topic still has, the finished ones again. To delete the jobs too: ${pasteable`millrace queues delete ${name}`}`,
      );
    }
    if (group !== undefined) {
      await showRemoval(context, client, { kind: "deleteGroup", group: name });
    }
    if (!(await isConfirmed(context, options, question, "deleted"))) {
      return false;
    }
    await admin.deleteGroup(name, { signal });
    return true;
  });
  if (!isDeleted) {
    return;
  }
  terminal.out(options.json ? jsonText({ groupId: name }) : `Deleted group ${name}.`);
}

export const groupsDeleteCommand: Definition = (command) =>
  command
    .argument("<name>", "a consumer group")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace groups delete billing --yes"])
    .runs(deleteGroup);
