// `millrace groups delete NAME`: the group forgets where it is.

import type { Admin } from "@millrace/client-admin";
import { pasteable } from "@millrace/protocol";
import { CliError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { dependentsOf } from "../queues/topic-dependents.js";

interface DeleteOptions extends ClientOptions {
  readonly yes?: boolean;
  readonly keepTopic?: boolean;
  readonly topic?: string;
}

const RUNS_AGAIN = "a later worker runs all jobs that its topic still has, the finished ones again";

/** Refuses the group of a defined queue. Unlike the broker's refusal, this one knows the topic's other groups. */
async function protectQueue(admin: Admin, name: string, signal: AbortSignal): Promise<void> {
  const partitions = await admin.describeQueue(name, { signal }).catch(() => []);
  if (!partitions.some(({ topic }) => topic === name)) {
    return;
  }
  const { otherGroups } = await dependentsOf(admin, name, signal);
  const keeping = `To delete only the group: ${pasteable`millrace groups delete ${name} --keep-topic`}`;
  const isAlone = otherGroups?.length === 0 && partitions.every(({ topic }) => topic === name);
  throw new CliError(`${escapeControls(name)} is a queue. Without its group, ${RUNS_AGAIN}.`, {
    hint: isAlone
      ? `To delete it with its jobs: ${pasteable`millrace queues delete ${name}`}\n  ${keeping}`
      : keeping,
  });
}

async function deleteOffsets(
  context: CommandContext,
  name: string,
  options: DeleteOptions & { readonly topic: string },
): Promise<void> {
  const { signal, terminal } = context;
  const { topic } = options;
  const question = `Forget how far the group ${name} is in ${topic}, and let retention delete what it has not read?`;
  await withAdmin(context, options, async (admin, client) => {
    // The deletion reports a group that is missing or forbidden.
    const offsets = await admin.listGroupOffsets(name, { signal }).catch(() => undefined);
    const hasOffsets = offsets?.some((each) => each.topic === topic);
    if (hasOffsets) {
      await showRemoval(context, client, { kind: "deleteGroup", group: name, topic });
    }
    if (await isConfirmed(context, options, question, "deleted")) {
      await admin.deleteGroupOffsets(name, topic, { signal });
      const done =
        hasOffsets === false
          ? `The group ${name} had no offsets in ${topic}. To see its topics: ${pasteable`millrace groups describe ${name}`}`
          : `Deleted the offsets of group ${name} in ${topic}.`;
      terminal.out(options.json ? jsonText({ groupId: name, topic }) : done);
    }
  });
}

async function deleteGroup(
  context: CommandContext,
  name: string,
  options: DeleteOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { keepTopic, topic } = options;
  if (topic !== undefined) {
    return await deleteOffsets(context, name, { ...options, topic });
  }
  const question = `Delete the group ${name}, and forget how far it is?`;
  const isDeleted = await withAdmin(context, options, async (admin, client) => {
    // The deletion reports a group that is missing or forbidden.
    const group = await admin.describeGroup(name, { signal }).catch(() => undefined);
    if (group?.type === "share" && group.members.length === 0) {
      if (!keepTopic) {
        await protectQueue(admin, name, signal);
      }
      terminal.note(`This group is a queue: ${RUNS_AGAIN}.`);
    }
    if (group !== undefined) {
      await showRemoval(context, client, { kind: "deleteGroup", group: name });
    }
    if (!(await isConfirmed(context, options, question, "deleted"))) {
      return false;
    }
    await admin.deleteGroup(name, { keepTopic, signal });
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
    .option("--topic <name>", "delete only its offsets in this topic, which no member may read")
    .option("--keep-topic", "delete a queue's group, although its topic and jobs stay")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples([
      "millrace groups delete billing --yes",
      "millrace groups delete billing --topic refunds",
    ])
    .runs(deleteGroup);
