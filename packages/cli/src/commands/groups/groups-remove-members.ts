// `millrace groups remove-members NAME MEMBER...`: their partitions go to others at once.

import type { GroupMember, GroupMemberName } from "@millrace/client-admin";
import { counted } from "@millrace/runtime";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";

interface RemoveOptions extends ClientOptions {
  readonly all?: boolean;
}

/** Members by id, instance id, or the beginning of an id that only one has. */
function findMember(members: readonly GroupMember[], name: string): GroupMemberName {
  const exact = members.find(({ instanceId, memberId }) => [instanceId, memberId].includes(name));
  const similar = members.filter(({ memberId }) => memberId.startsWith(name));
  const found = exact ?? (similar.length === 1 ? similar[0] : undefined);
  if (found === undefined) {
    throw new CliError(
      similar.length > 1
        ? `${counted(similar.length, "member")} begin with ${name}.`
        : `The group has no member ${name}.`,
      { code: "UNKNOWN_MEMBER_ID", hint: "`millrace groups describe GROUP` shows the members." },
    );
  }
  return { memberId: found.memberId };
}

async function removeMembers(
  context: CommandContext,
  group: string,
  names: readonly string[],
  options: RemoveOptions,
): Promise<void> {
  const { signal, terminal } = context;
  if (names.length === 0 && options.all !== true) {
    throw usageError("Name the members to remove, or say --all.");
  }
  const removed = await withAdmin(context, options, async (admin) => {
    const { members } = await admin.describeGroup(group, { signal });
    const chosen =
      options.all === true
        ? members.map(({ memberId }) => ({ memberId }))
        : names.map((name) => findMember(members, name));
    if (chosen.length > 0) {
      await admin.removeGroupMembers(group, chosen, { signal });
    }
    return chosen;
  });
  terminal.out(
    options.json
      ? jsonText({ groupId: group, removed })
      : `Removed ${counted(removed.length, "member")} of ${group}. Those that live join again.`,
  );
}

export const groupsRemoveMembersCommand: Definition = (command) =>
  command
    .argument("<group>", "a consumer group")
    .argument("[member...]", "ids or instance ids; the beginning of an id will do")
    .option("--all", "all members")
    .clientOptions()
    .examples([
      "millrace groups remove-members billing worker-3",
      "millrace groups remove-members billing --all",
    ])
    .runs(removeMembers);
