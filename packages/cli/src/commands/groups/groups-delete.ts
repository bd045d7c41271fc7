// `millrace groups delete NAME...`: the groups forget where they are.

import type { Admin } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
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

/** Shows what the deletion releases. Resolves to the sentence that reports it. */
async function prepare(
  context: CommandContext,
  { admin, client }: { readonly admin: Admin; readonly client: ClusterClient },
  name: string,
  { keepTopic, topic }: DeleteOptions,
): Promise<string> {
  const { signal, terminal } = context;
  // The deletion reports a group that is missing or forbidden.
  if (topic !== undefined) {
    const offsets = await admin.listGroupOffsets(name, { signal }).catch(() => undefined);
    const hasOffsets = offsets?.some((each) => each.topic === topic);
    if (hasOffsets) {
      await showRemoval(context, client, { kind: "deleteGroup", group: name, topic });
    }
    return hasOffsets === false
      ? `The group ${name} had no offsets in ${topic}. To see its topics: ${pasteable`millrace groups describe ${name}`}`
      : `Deleted the offsets of group ${name} in ${topic}.`;
  }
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
  return `Deleted group ${name}.`;
}

function questionOf(names: readonly string[], topic: string | undefined): string {
  const [groups, are, they, have] =
    names.length === 1
      ? [`the group ${names[0]}`, "is", "it", "has"]
      : [`the groups ${names.join(", ")}`, "are", "they", "have"];
  return topic === undefined
    ? `Delete ${groups}, and forget how far ${they} ${are}?`
    : `Forget how far ${groups} ${are} in ${topic}, and let retention delete what ${they} ${have} not read?`;
}

/** The first refusal ends the command. With `--json`, each group has its own object. */
async function deleteGroups(
  context: CommandContext,
  given: readonly string[],
  options: DeleteOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { keepTopic, topic } = options;
  const names = [...new Set(given)];
  await withAdmin(context, options, async (admin, client) => {
    const reports = new Map<string, string>();
    for (const name of names) {
      reports.set(name, await prepare(context, { admin, client }, name, options));
    }
    if (!(await isConfirmed(context, options, questionOf(names, topic), "deleted"))) {
      return;
    }
    for (const [groupId, report] of reports) {
      try {
        await (topic === undefined
          ? admin.deleteGroup(groupId, { keepTopic, signal })
          : admin.deleteGroupOffsets(groupId, topic, { signal }));
      } catch (error) {
        const rest = names.slice(names.indexOf(groupId) + 1).join(", ");
        if (rest !== "") {
          terminal.note(
            escapeControls(`The command stops at ${groupId}, and does not change ${rest}.`),
          );
        }
        throw error;
      }
      terminal.out(options.json ? jsonText({ groupId, topic }) : report);
    }
  });
}

export const groupsDeleteCommand: Definition = (command) =>
  command
    .argument("<name...>", "consumer groups")
    .option("--topic <name>", "delete only its offsets in this topic, which no member may read")
    .option("--keep-topic", "delete a queue's group, although its topic and jobs stay")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples([
      "millrace groups delete billing --yes",
      "millrace groups delete billing --topic refunds",
      "millrace groups delete cache-1 cache-2 cache-3",
    ])
    .runs(deleteGroups);
