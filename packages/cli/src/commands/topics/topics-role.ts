// `millrace topics role NAME`: shows, sets or clears what a topic is for.

import { alterTopicRole, type TopicDescription } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { pasteable, type TopicRole, type TopicRoleName, topicRoleNames } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

interface RoleOptions extends ClientOptions {
  readonly set?: string;
  readonly owner?: string;
  readonly clear?: boolean;
  readonly yes?: boolean;
}

export const roleText = ({ isShared, owner, role }: TopicRole): string =>
  escapeControls(`${role}${owner && ` of ${owner}`}${isShared ? ", shared" : ""}`);

function wantedRole({ clear, owner, set }: RoleOptions): TopicRoleName | "none" | undefined {
  const role = topicRoleNames.find((it) => it === set);
  if (set === undefined ? owner !== undefined : role === undefined || clear) {
    throw usageError(
      set !== undefined && role === undefined
        ? `There is no role ${escapeControls(JSON.stringify(set))}.`
        : "Give either --set ROLE, with or without --owner, or --clear.",
      `The roles are ${topicRoleNames.join(", ")}.`,
    );
  }
  return clear ? "none" : role;
}

const hasHeldLetters = ({ partitions, role }: TopicDescription): boolean =>
  role?.role === "letters" || partitions.some(({ hold }) => hold?.kind === "letters");

async function isReleaseAccepted(
  context: CommandContext,
  client: ClusterClient,
  topic: string,
  options: RoleOptions,
): Promise<boolean> {
  const { signal, terminal } = context;
  const { open } = (await client.request("any", "countLetters", { topic }, { signal })).body;
  if (open === 0) {
    return true;
  }
  terminal.note(
    `This lets retention delete up to ${counted(open, "open dead letter")} of ${topic}.`,
  );
  return await isConfirmed(context, options, "Continue?", "changed");
}

function noteFormerRole(
  { terminal }: CommandContext,
  { name, role }: TopicDescription,
  wanted: string,
): void {
  if (role?.owner && role.role !== wanted) {
    const command = pasteable`millrace topics role ${name} --set ${role.role} --owner ${role.owner}`;
    terminal.note(`Its role was ${roleText(role)}. To set that again: ${command}`);
  }
}

async function role(context: CommandContext, topic: string, options: RoleOptions): Promise<void> {
  const { signal, terminal } = context;
  const wanted = wantedRole(options);
  await withAdmin(context, options, async (admin, client) => {
    let described = await admin.describeTopic(topic, { signal });
    if (wanted !== undefined) {
      const releases = wanted !== "letters" && hasHeldLetters(described);
      if (releases && !(await isReleaseAccepted(context, client, topic, options))) {
        return;
      }
      const owner = options.owner ?? (wanted === described.role?.role ? described.role.owner : "");
      await alterTopicRole(client, { topic, role: wanted, owner }, { signal });
      noteFormerRole(context, described, wanted);
      described = await admin.describeTopic(topic, { signal });
    }
    const { role: shown = null } = described;
    const text = shown ? `has the role ${roleText(shown)}` : "has no role yet";
    terminal.out(options.json ? jsonText({ topic, role: shown }) : `Topic ${topic} ${text}.`);
  });
}

export const topicsRoleCommand: Definition = (command) =>
  command
    .argument("<name>", "an existing topic")
    .option("--set <role>", "letters, or for a queue's topic jobs, results, steps or wakes")
    .option("--owner <name>", "with --set: the queue, or the group whose letters it has")
    .option("--clear", "make it an ordinary topic, whatever clients declare")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples([
      "millrace topics role orders-dead",
      "millrace topics role failed-orders --set letters",
      "millrace topics role orders --clear",
    ])
    .runs(role);
