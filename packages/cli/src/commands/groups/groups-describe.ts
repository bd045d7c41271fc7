// `millrace groups describe NAME`: how far the group is in each partition, and who its members are.

import type { DescribedWork, GroupDescription, GroupMember } from "@millrace/client-admin";
import {
  deletedText,
  missingTopicsText,
  type PartitionLag,
  verdictsOn,
  WorkWatch,
  waitText,
} from "@millrace/client-admin";
import { counted } from "@millrace/runtime";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { bar } from "../../terminal/bar.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount, formatMs } from "../../terminal/numbers.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import type { Colors } from "../../terminal/terminal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

const BAR_WIDTH = 12;

function lagColumns(
  rows: readonly PartitionLag[],
  colors: Colors,
): readonly Column<PartitionLag>[] {
  const largest = Math.max(1, ...rows.map(({ lag }) => lag));
  const offset = (value: number | null): string => (value === null ? "-" : String(value));
  return [
    { title: "Topic", value: (row) => row.topic, isFlexible: true },
    { title: "Partition", value: (row) => String(row.partition), align: "right" },
    { title: "CommittedOffset", value: (row) => offset(row.committedOffset), align: "right" },
    {
      title: "EndOffset",
      value: (row) => (row.isOffline ? "offline" : String(row.endOffset)),
      align: "right",
    },
    { title: "Lag", value: (row) => (row.isOffline ? "-" : formatCount(row.lag)), align: "right" },
    {
      title: "Behind",
      value: (row) => (row.lagMs === null ? "-" : formatMs(row.lagMs)),
      align: "right",
    },
    {
      title: "",
      value: (row) => bar(row.lag / largest, BAR_WIDTH).padEnd(BAR_WIDTH),
      paint: (text) => colors.yellow(text),
      isOptional: true,
    },
    {
      title: "Member",
      value: (row) => escapeControls(row.memberId ?? "none"),
      paint: (text, row) => (row.memberId === null ? colors.dim(text) : text),
      isFlexible: true,
    },
  ];
}

const queueFigure = (
  title: string,
  state: "waiting" | "running" | "delayed",
): Column<PartitionLag> => ({
  title,
  value: ({ queue }) => (queue === undefined ? "-" : formatCount(queue[state])),
  align: "right",
});

const queueColumns: readonly Column<PartitionLag>[] = [
  { title: "Topic", value: (row) => row.topic, isFlexible: true },
  { title: "Partition", value: (row) => String(row.partition), align: "right" },
  { title: "StartOffset", value: ({ queue }) => String(queue?.startOffset ?? "-"), align: "right" },
  queueFigure("Waiting", "waiting"),
  queueFigure("Running", "running"),
  queueFigure("Retrying", "delayed"),
  {
    title: "Oldest",
    value: ({ lagMs }) => (lagMs === null ? "-" : formatMs(lagMs)),
    align: "right",
  },
];

const FULL =
  "Some partitions hand out no new records, because too many are running or wait for a retry.";
const UPPER_BOUND =
  "Waiting is an upper bound, because the brokers have not read the whole backlog.";

const partitionCount = ({ partitions }: GroupMember): number =>
  partitions.reduce((sum, list) => sum + list.partitions.length, 0);

const memberColumns = (colors: Colors): readonly Column<GroupMember>[] => [
  { title: "Member", value: (member) => escapeControls(member.memberId), isFlexible: true },
  { title: "InstanceId", value: (member) => escapeControls(member.instanceId ?? "-") },
  { title: "Client", value: (member) => escapeControls(member.clientId ?? "-"), isOptional: true },
  { title: "Host", value: (member) => escapeControls(member.clientHost ?? "-") },
  { title: "Partitions", value: (member) => String(partitionCount(member)), align: "right" },
  {
    title: "Connection",
    value: (member) => (member.isConnected ? "open" : "lost"),
    paint: (text, member) => (member.isConnected ? colors.green(text) : colors.red(text)),
  },
];

function print(
  { terminal }: CommandContext,
  group: GroupDescription,
  { deleted = 0, hasHiddenTopics, missingTopics, partitions: rows }: DescribedWork,
): void {
  const { colors } = terminal;
  const cell = (name: string, value: string): string => `${colors.bold(`${name}:`)} ${value}`;
  const total = rows.reduce((sum, { lag }) => sum + lag, 0);
  const ages = rows.flatMap(({ lagMs }) => lagMs ?? []);
  const behind = ages.length === 0 ? "" : `, up to ${formatMs(Math.max(...ages))} behind`;
  const bound = hasHiddenTopics || rows.some(({ isOffline }) => isOffline) ? "at least " : "";
  const isQueue = group.type === "share";
  const head = [
    cell(isQueue ? "Queue" : "Group", escapeControls(group.groupId)),
    cell("State", escapeControls(group.state)),
    cell("Members", String(group.members.length)),
    cell("Lag", `${bound}${counted(total, "record")}${behind}`),
  ];
  terminal.out(head.join("  "));
  if (rows.length > 0) {
    const columns = isQueue ? queueColumns : lagColumns(rows, colors);
    printTable(terminal, rows, columns, { indent: 2 });
  }
  if (deleted > 0) {
    terminal.note(escapeControls(deletedText(group.groupId, deleted)));
  }
  if (hasHiddenTopics) {
    terminal.note("The group also reads topics that this user may not describe.");
  }
  if (rows.some(({ queue }) => queue?.isFull)) {
    terminal.note(FULL);
  }
  if (rows.some(({ queue }) => queue?.unreadWaiting)) {
    terminal.note(UPPER_BOUND);
  }
  // The head says so if the group has no members.
  const lines = rows.flatMap((row) => {
    const worst = verdictsOn([row]).find(({ level, reason }) => level && reason !== "no-worker");
    return worst === undefined ? [] : waitText(group.groupId, worst);
  });
  for (const line of new Set(lines)) {
    terminal.note(escapeControls(line));
  }
  if (missingTopics.length > 0) {
    terminal.note(escapeControls(missingTopicsText(group.groupId, missingTopics)));
  }
  if (group.members.length > 0) {
    terminal.out("");
    printTable(terminal, group.members, memberColumns(colors), { indent: 2 });
  }
}

async function describeGroup(
  context: CommandContext,
  name: string,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  await withAdmin(context, options, async (admin, client) => {
    const group = await admin.describeGroup(name, { signal });
    const work = await new WorkWatch(client).describe(name, { signal });
    const { partitions } = work;
    if (options.json) {
      const isKnown = !partitions.some(({ isOffline }) => isOffline);
      const lag = isKnown ? partitions.reduce((sum, row) => sum + row.lag, 0) : null;
      const hidden = work.hasHiddenTopics && { hasHiddenTopics: true };
      terminal.out(jsonText({ ...group, lag, ...hidden, partitions }));
    } else {
      print(context, group, work);
    }
  });
}

export const groupsDescribeCommand: Definition = (command) =>
  command
    .argument("<name>", "a consumer group")
    .clientOptions()
    .examples([
      "millrace groups describe billing",
      "millrace groups describe billing --json | jq .lag",
    ])
    .runs(describeGroup);
