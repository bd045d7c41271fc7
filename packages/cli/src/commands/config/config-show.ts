// `millrace config show [WORD...]`: the settings that a running broker goes by, and which of them
// it was given.

import { Admin, type ConfigEntry } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { Argument, Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { parseCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { settingText } from "./config-keys.js";

interface ShowOptions extends ClientOptions, OutputOptions {
  readonly node?: number;
}

const valueText = ({ key, value }: ConfigEntry): string =>
  value === null ? "hidden" : escapeControls(settingText(key, value));

const columns: readonly Column<ConfigEntry>[] = [
  { title: "Key", value: ({ key }) => escapeControls(key) },
  { title: "Value", value: valueText, isFlexible: true },
  { title: "Source", value: ({ source }) => escapeControls(source) },
];

async function showConfig(
  context: CommandContext,
  words: readonly string[],
  options: ShowOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const read = async (client: ClusterClient) => {
    const admin = new Admin({ client });
    const broker = options.node ?? (await admin.describeCluster({ signal })).nodeId;
    return await admin.describeConfig({ broker }, { signal });
  };
  const { entries, name } = await withClient(context, options, read);
  const wanted = entries.filter(
    ({ key }) => words.length === 0 || words.some((word) => key.includes(word)),
  );
  const isDefault = ({ source }: ConfigEntry): boolean => source === "default";
  const sorted = [
    ...wanted.filter((entry) => !isDefault(entry)),
    ...wanted.filter((entry) => isDefault(entry)),
  ];
  if (options.json) {
    terminal.out(jsonText({ broker: Number(name), entries: sorted }));
  } else if (sorted.length === 0) {
    terminal.note(`No key of the broker has ${words.join(" or ")} in its name.`);
  } else {
    const { colors, columns: width } = terminal;
    terminal.out(`${colors.bold("Broker:")} ${name}`);
    terminal.out(renderTable(sorted, columns, { colors, width, indent: 2 }));
  }
}

export function configShowCommand(context: CommandContext): Command {
  const command = new Command("show")
    .description("show the settings of a running broker")
    .addArgument(new Argument("[word...]", "only keys with one of these in their names"))
    .option(
      "--node <n>",
      "the broker's node id (default: the first broker that responds)",
      parseCount,
    )
    .action((words: string[], options: ShowOptions) => showConfig(context, words, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace config show", "millrace config show log.flush --node 1"]);
}
