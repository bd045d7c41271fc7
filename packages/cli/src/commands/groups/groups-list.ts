// `millrace groups list`

import type { GroupListing } from "@millrace/client-admin";
import {
  deletedText,
  type GroupHealth,
  lagText,
  reasonForWaiting,
  userGroups,
  verdictsOn,
  WorkWatch,
} from "@millrace/client-admin";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount, formatMs } from "../../terminal/numbers.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import type { Colors } from "../../terminal/terminal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

/** Groups whose lag is not known by then are listed without it. */
const LAG_TIMEOUT_MS = 20_000;

type Row = GroupListing & GroupHealth;

function healthOf({ deleted, failure, isUncertain, stall, verdict }: Row): string {
  if (stall !== null || verdict?.level === "failing") {
    return stall === null ? "failing" : "stalled";
  }
  return failure !== null || isUncertain ? "?" : deleted ? "lost-records" : "ok";
}

function reasonOf({ stall, verdict }: Row): string {
  return (verdict && reasonForWaiting(verdictsOn([verdict.row]))?.reason) ?? stall ?? "-";
}

/** Scripts read the columns by position, so new ones go to the end. */
const columnsOf = (colors: Colors): readonly Column<Row>[] => [
  { title: "Group", value: (group) => escapeControls(group.groupId), isFlexible: true },
  { title: "State", value: (group) => escapeControls(group.state) },
  { title: "Members", value: (group) => String(group.memberCount), align: "right" },
  {
    title: "Type",
    value: ({ type }) => (type === "share" ? "queue" : escapeControls(type)),
    isOptional: true,
  },
  {
    title: "Health",
    value: healthOf,
    paint: (text, { stall, verdict }) => (stall || verdict?.level ? colors.yellow(text) : text),
  },
  {
    title: "Lag",
    value: (group) => (group.lag === null ? "?" : lagText(group, formatCount)),
    align: "right",
  },
  {
    title: "Behind",
    value: ({ lagMs }) => (lagMs === null ? "-" : formatMs(lagMs)),
    align: "right",
  },
  { title: "Reason", value: reasonOf, isOptional: true },
];

async function listGroups(context: CommandContext, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const { all, hidden } = await withAdmin(context, options, async (admin, client) => {
    const listed = await admin.listGroups({ signal });
    const limit = AbortSignal.any([signal, AbortSignal.timeout(LAG_TIMEOUT_MS)]);
    const watch = new WorkWatch(client);
    const [health, problems] = await Promise.all([
      watch.groups(listed, { signal: limit }),
      watch.hidden("group", { signal: limit }),
    ]);
    signal.throwIfAborted();
    const rows = listed.map(
      (group, index): Row => ({ ...group, ...(health[index] as GroupHealth) }),
    );
    return { all: rows, hidden: problems };
  });
  const groups = userGroups(all);
  for (const { failure, groupId } of groups.filter((group) => group.failure !== null)) {
    terminal.note(escapeControls(`The lag of ${groupId} could not be read: ${failure}`));
  }
  for (const { deleted = 0, groupId } of groups.filter((group) => group.deleted)) {
    terminal.note(escapeControls(deletedText(groupId, deleted)));
  }
  for (const { message } of hidden) {
    terminal.note(escapeControls(message));
  }
  if (options.json) {
    terminal.out(jsonText(all));
  } else if (groups.length === 0) {
    terminal.note(
      hidden.length > 0
        ? "No consumer groups are visible."
        : "There are no consumer groups yet. `millrace consume TOPIC --group NAME` creates one.",
    );
  } else {
    const { colors } = terminal;
    printTable(terminal, groups, columnsOf(colors));
  }
}

export const groupsListCommand: Definition = (command) =>
  command
    .clientOptions()
    .examples(["millrace groups list", "millrace groups list --json"])
    .runs(listGroups);
