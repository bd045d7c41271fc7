// `millrace config show [WORD...]`: the settings that a running broker goes by, which of them it
// was given, and where the brokers differ.

import type { Admin, ConfigEntry } from "@millrace/client-admin";
import { scopeOf } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { settingText } from "./config-keys.js";

interface ShowOptions extends ClientOptions {
  readonly node?: number;
}

const valueText = ({ key, value }: ConfigEntry): string =>
  value === null ? "hidden" : escapeControls(settingText(key, value));

const columns: readonly Column<ConfigEntry>[] = [
  { title: "Key", value: ({ key }) => escapeControls(key) },
  { title: "Value", value: valueText, isFlexible: true },
  { title: "Source", value: ({ source }) => escapeControls(source) },
  { title: "Scope", value: ({ key }) => scopeOf(key) ?? "" },
];

async function showConfig(
  context: CommandContext,
  words: readonly string[],
  options: ShowOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const read = async (admin: Admin) => {
    const { brokers, nodeId, problems } = await admin.describeCluster({ signal });
    if (options.node !== undefined && !brokers.some((broker) => broker.nodeId === options.node)) {
      const message = `the cluster has no broker ${options.node}; \`millrace brokers list\` shows their numbers`;
      throw new MillraceError("BROKER_ID_NOT_REGISTERED", message);
    }
    const config = await admin.describeConfig({ broker: options.node ?? nodeId }, { signal });
    return { ...config, problems };
  };
  const { entries, name, problems } = await withAdmin(context, options, read);
  const isWanted = (text: string): boolean =>
    words.length === 0 || words.some((word) => text.includes(word));
  const wanted = entries.filter(({ key }) => isWanted(key));
  const differences = problems
    .filter(({ code, message }) => code?.startsWith("config-") === true && isWanted(message))
    .map(({ message }) => message);
  const isDefault = ({ source }: ConfigEntry): boolean => source === "default";
  const sorted = [
    ...wanted.filter((entry) => !isDefault(entry)),
    ...wanted.filter((entry) => isDefault(entry)),
  ];
  if (options.json) {
    terminal.out(jsonText({ broker: Number(name), entries: sorted, differences }));
    return;
  }
  if (sorted.length === 0) {
    terminal.note(`No key of the broker has ${words.join(" or ")} in its name.`);
  } else {
    const { colors } = terminal;
    terminal.out(`${colors.bold("Broker:")} ${name}`);
    printTable(terminal, sorted, columns, { indent: 2 });
  }
  for (const message of differences) {
    terminal.out(`${terminal.colors.yellow("note:")} ${escapeControls(message)}`);
  }
}

export const configShowCommand: Definition = (command) =>
  command
    .argument("[word...]", "only keys with one of these in their names")
    .option(
      "--node <n>",
      "the broker's node id (default: the first broker that responds)",
      parseCount,
    )
    .clientOptions()
    .examples(["millrace config show", "millrace config show log.flush --node 1"])
    .runs(showConfig);
