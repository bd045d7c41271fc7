// `millrace topics alter NAME`: changes some keys of a topic's configuration, all or none, and
// shows before and after; or how many replicas it has.

import { Admin, type ConfigEntry } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { Argument, Command } from "commander";
import { usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { parsePositiveCount } from "../../parse.js";
import { topicConfigText } from "../../terminal/config-text.js";
import { jsonText } from "../../terminal/json.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import {
  addSetOption,
  explainingKeys,
  noteIdleKeys,
  type SetOptions,
  settingsOf,
} from "./set-option.js";

interface AlterOptions extends ClientOptions, OutputOptions, SetOptions {
  readonly delete?: readonly string[];
  readonly dryRun?: boolean;
  readonly replicationFactor?: number;
}

interface ChangedKey {
  readonly key: string;
  readonly before: string | null;
  readonly after: string | null;
  /** Where the value comes from now: "topic", "broker", "cluster" or "default". */
  readonly source: string;
}

const valueText = (key: string, value: string | null): string =>
  value === null ? "-" : escapeControls(topicConfigText(key, value));

const columns: readonly Column<ChangedKey>[] = [
  { title: "Key", value: (row) => escapeControls(row.key) },
  { title: "Before", value: (row) => valueText(row.key, row.before), isFlexible: true },
  { title: "After", value: (row) => valueText(row.key, row.after), isFlexible: true },
  { title: "Source", value: (row) => row.source, isOptional: true },
];

const byKey = (entries: readonly ConfigEntry[]): ReadonlyMap<string, ConfigEntry> =>
  new Map(entries.map((entry) => [entry.key, entry]));

async function alter(
  context: CommandContext,
  client: ClusterClient,
  request: { readonly topic: string; readonly options: AlterOptions },
): Promise<readonly ChangedKey[]> {
  const { topic, options } = request;
  const { signal } = context;
  const admin = new Admin({ client });
  const set = settingsOf(options);
  const deleted = options.delete ?? [];
  const keys = [...new Set([...Object.keys(set), ...deleted])];
  const describe = async () =>
    byKey((await admin.describeConfig({ topic }, { keys, signal })).entries);
  const before = await describe();
  const change = { set, delete: deleted };
  await admin.alterConfig({ topic }, change, { validateOnly: options.dryRun ?? false, signal });
  const after = options.dryRun === true ? undefined : await describe();
  if (after !== undefined) {
    await noteIdleKeys(context, admin, { set, topic });
  }
  return keys.map((key) => ({
    key,
    before: before.get(key)?.value ?? null,
    // A dry run cannot know what a deleted key falls back to.
    after: after === undefined ? (set[key] ?? null) : (after.get(key)?.value ?? null),
    source: after?.get(key)?.source ?? (set[key] === undefined ? "default" : "topic"),
  }));
}

async function alterReplicas(
  context: CommandContext,
  change: { readonly topic: string; readonly replicationFactor: number },
  options: AlterOptions,
): Promise<void> {
  const { terminal, signal } = context;
  const { topic, replicationFactor } = change;
  await withClient(context, options, (client) =>
    new Admin({ client }).alterReplicationFactor(topic, replicationFactor, { signal }),
  );
  const text = `Topic ${topic} gets ${replicationFactor === 1 ? "a single replica" : `${replicationFactor} replicas`} of each partition; \`millrace topics describe ${topic}\` shows how far it is.`;
  terminal.out(options.json ? jsonText(change) : text);
}

async function alterTopic(
  context: CommandContext,
  topic: string,
  options: AlterOptions,
): Promise<void> {
  const set = settingsOf(options);
  const { replicationFactor } = options;
  const changesConfig = Object.keys(set).length > 0 || options.delete !== undefined;
  if (!changesConfig && replicationFactor === undefined) {
    throw usageError(
      "There is nothing to change.",
      "Add --set KEY=VALUE, --delete KEY or --replication-factor N; `millrace config describe --topics` lists the keys.",
    );
  }
  if (replicationFactor !== undefined && (changesConfig || options.dryRun === true)) {
    throw usageError("--replication-factor stands alone: replicas move in a command of their own.");
  }
  if (replicationFactor !== undefined) {
    await alterReplicas(context, { topic, replicationFactor }, options);
    return;
  }
  const twice = (options.delete ?? []).find((key) => set[key] !== undefined);
  if (twice !== undefined) {
    throw usageError(`${twice} is both set and deleted.`);
  }
  const changes = await explainingKeys(set, () =>
    withClient(context, options, (client) => alter(context, client, { topic, options })),
  );
  const { terminal } = context;
  const isDryRun = options.dryRun === true;
  if (options.json) {
    terminal.out(jsonText({ topic, applied: !isDryRun, changes }));
    return;
  }
  const { colors, columns: width } = terminal;
  terminal.out(renderTable(changes, columns, { colors, width }));
  if (isDryRun) {
    terminal.note("The broker would accept this; nothing was changed (--dry-run).");
  }
}

export function topicsAlterCommand(context: CommandContext): Command {
  const command = new Command("alter")
    .description("change a topic's configuration; what is not named stays")
    .addArgument(new Argument("<name>", "an existing topic"))
    .option(
      "-d, --delete <key>",
      "back to the default (repeatable)",
      (key: string, keys: readonly string[] = []) => [...keys, key],
    )
    .option(
      "--replication-factor <n>",
      "the number of replicas of each partition",
      parsePositiveCount,
    )
    .option("--dry-run", "ask the broker whether it would accept this, and change nothing")
    .action((name: string, options: AlterOptions) => alterTopic(context, name, options));
  addSetOption(command);
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace topics alter orders --set retention.ms=86400000",
    "millrace topics alter orders --delete retention.ms --dry-run",
    "millrace topics alter orders --replication-factor 3",
  ]);
}
