// `millrace streams list`

import { type ApplicationDescription, listApplications } from "@millrace/streams/internal";
import { Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";

const columns: readonly Column<ApplicationDescription>[] = [
  { title: "Application", value: ({ name }) => escapeControls(name), isFlexible: true },
  { title: "Processes", value: ({ members }) => String(members), align: "right" },
  { title: "Tasks", value: ({ tasks }) => String(tasks), align: "right" },
  { title: "Stores", value: ({ stores }) => String(stores.length), align: "right" },
  {
    title: "Lag",
    value: ({ offsets }) => formatCount(offsets.reduce((sum, { lag }) => sum + lag, 0)),
    align: "right",
  },
];

async function list(
  context: CommandContext,
  options: ClientOptions & OutputOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const applications = await withClient(context, options, (client) =>
    listApplications(client, { signal }),
  );
  if (options.json) {
    terminal.out(jsonText(applications));
  } else if (applications.length === 0) {
    terminal.note("There are no stream applications yet.");
  } else {
    const { colors, columns: width } = terminal;
    terminal.out(renderTable(applications, columns, { colors, width }));
  }
}

export function streamsListCommand(context: CommandContext): Command {
  const command = new Command("list")
    .description("list stream applications")
    .action((options: ClientOptions & OutputOptions) => list(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace streams list", "millrace streams list --json"]);
}
