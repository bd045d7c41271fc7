// `millrace streams describe NAME`

import { lateRecordsText } from "@millrace/client-admin";
import { type ApplicationDescription, describeApplication } from "@millrace/streams/internal";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";

type Topic = ApplicationDescription["topics"][number];
type Store = ApplicationDescription["stores"][number];

function topicColumns({ lags }: ApplicationDescription): readonly Column<Topic>[] {
  const lagOf = ({ name, role }: Topic): string => {
    const lag = lags[name] ?? null;
    return role === "changelog" ? "-" : lag === null ? "unknown" : formatCount(lag);
  };
  return [
    { title: "Topic", value: ({ name }) => escapeControls(name), isFlexible: true },
    { title: "Role", value: ({ role }) => escapeControls(role) },
    { title: "Partitions", value: ({ partitions }) => formatCount(partitions), align: "right" },
    { title: "Lag", value: lagOf, align: "right" },
  ];
}

const storeColumns: readonly Column<Store>[] = [
  { title: "Store", value: ({ name }) => escapeControls(name) },
  { title: "Kind", value: ({ kind }) => escapeControls(kind) },
  { title: "From", value: ({ topics }) => escapeControls(topics.join(", ")), isFlexible: true },
];

async function describe(
  context: CommandContext,
  name: string,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const application = await withClient(context, options, (client) =>
    describeApplication(client, name, { signal }),
  );
  if (options.json) {
    terminal.out(jsonText(application));
    return;
  }
  const { late, members, problems, state, stores, tasks, topics } = application;
  const style = { colors: terminal.colors, width: terminal.columns };
  const sections = [
    `Application ${name}, tasks: ${tasks}, processes: ${members}, state: ${state}`,
    renderTable(topics, topicColumns(application), style),
    ...(stores.length === 0 ? [] : [renderTable(stores, storeColumns, style)]),
    ...problems.map(escapeControls),
    ...late.map((each) => escapeControls(lateRecordsText(each, Date.now()))),
  ];
  terminal.out(sections.join("\n\n"));
}

export const streamsDescribeCommand: Definition = (command) =>
  command
    .argument("<name>", "a stream application")
    .clientOptions()
    .examples(["millrace streams describe revenue"])
    .runs(describe);
