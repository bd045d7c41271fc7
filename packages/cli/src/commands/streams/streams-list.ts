// `millrace streams list`

import { type ApplicationDescription, listApplications } from "@millrace/streams/internal";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { formatCount } from "../../terminal/numbers.js";
import { printList } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";

const columns: readonly Column<ApplicationDescription>[] = [
  { title: "Application", value: ({ name }) => escapeControls(name), isFlexible: true },
  { title: "Processes", value: ({ members }) => String(members), align: "right" },
  { title: "Tasks", value: ({ tasks }) => String(tasks), align: "right" },
  { title: "Stores", value: ({ stores }) => String(stores.length), align: "right" },
  {
    title: "Lag",
    value: ({ lag }) => (lag === null ? "unknown" : formatCount(lag)),
    align: "right",
  },
  { title: "State", value: ({ state }) => state },
];

async function list(context: CommandContext, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const applications = await withClient(context, options, (client) =>
    listApplications(client, {
      signal,
      onRefused: (name, reason) => terminal.note(escapeControls(`${name} is left out: ${reason}`)),
    }),
  );
  printList(terminal, options, applications, columns, "There are no stream applications yet.");
}

export const streamsListCommand: Definition = (command) =>
  command
    .clientOptions()
    .examples(["millrace streams list", "millrace streams list --json"])
    .runs(list);
