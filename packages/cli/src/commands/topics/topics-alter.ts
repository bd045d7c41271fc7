// `millrace topics alter NAME`: changes some keys of a topic's configuration, all or none, and
// shows before and after; or how many replicas it has.

import type { Admin, ConfigEntry } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { pasteable } from "@millrace/protocol";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parsePositiveCount } from "../../parse.js";
import { topicConfigText } from "../../terminal/config-text.js";
import { jsonText } from "../../terminal/json.js";
import { isRemovalAccepted, showRemoval } from "../../terminal/removal.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import {
  addSetOption,
  explainingKeys,
  noteIdleKeys,
  type SetOptions,
  settingsOf,
} from "./set-option.js";

interface AlterOptions extends ClientOptions, SetOptions {
  readonly delete?: readonly string[];
  readonly yes?: boolean;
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

/** Returns undefined if the user declines. */
async function alter(
  context: CommandContext,
  { admin, client }: { readonly admin: Admin; readonly client: ClusterClient },
  topic: string,
  options: AlterOptions,
): Promise<readonly ChangedKey[] | undefined> {
  const { signal } = context;
  const set = settingsOf(options);
  const deleted = options.delete ?? [];
  const keys = [...new Set([...Object.keys(set), ...deleted])];
  const describe = async () =>
    byKey((await admin.describeConfig({ topic }, { keys, signal })).entries);
  const before = await describe();
  const change = { set, delete: deleted };
  await admin.alterConfig({ topic }, change, { validateOnly: true, signal });
  if (
    !(await isRemovalAccepted(
      context,
      client,
      { kind: "settings", resource: { topic }, change },
      options,
    ))
  ) {
    return undefined;
  }
  if (options.dryRun !== true) {
    await admin.alterConfig({ topic }, change, { signal });
  }
  const after = options.dryRun === true ? undefined : await describe();
  if (after !== undefined) {
    await noteIdleKeys(context, admin, { set, topic });
  }
  return keys.map((key) => ({
    key,
    before: before.get(key)?.value ?? null,
    // A dry run has no value for a deleted key.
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
  await withAdmin(context, options, async (admin, client) => {
    await showRemoval(context, client, { kind: "replicas", topic, count: replicationFactor });
    await admin.alterReplicationFactor(topic, replicationFactor, { signal });
  });
  const text = `Topic ${topic} gets ${replicationFactor === 1 ? "a single replica" : `${replicationFactor} replicas`} of each partition; \`${pasteable`millrace topics describe ${topic}`}\` shows how far it is.`;
  terminal.out(options.json ? jsonText(change) : text);
}

async function alterTopic(
  context: CommandContext,
  topic: string,
  others: readonly string[],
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
    for (const name of [topic, ...others]) {
      await alterReplicas(context, { topic: name, replicationFactor }, options);
    }
    return;
  }
  if (others.length > 0) {
    throw usageError(
      "Only --replication-factor takes several topics.",
      "Give each setting its own --set.",
    );
  }
  const twice = (options.delete ?? []).find((key) => set[key] !== undefined);
  if (twice !== undefined) {
    throw usageError(`${twice} is both set and deleted.`);
  }
  const changes = await explainingKeys(set, () =>
    withAdmin(context, options, (admin, client) =>
      alter(context, { admin, client }, topic, options),
    ),
  );
  if (changes === undefined) {
    return;
  }
  const { terminal } = context;
  const isDryRun = options.dryRun === true;
  if (options.json) {
    terminal.out(jsonText({ topic, applied: !isDryRun, changes }));
    return;
  }
  printTable(terminal, changes, columns);
  if (isDryRun) {
    terminal.note("The broker would accept this; nothing was changed (--dry-run).");
  }
}

export const topicsAlterCommand: Definition = (command) =>
  command
    .argument("<name>", "an existing topic")
    .argument("[others...]", "more topics, with --replication-factor")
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
    .option("-y, --yes", "do not ask before a change that deletes records")
    .with(addSetOption)
    .clientOptions()
    .examples([
      "millrace topics alter orders --set retention.ms=86400000",
      "millrace topics alter orders --delete retention.ms --dry-run",
      "millrace topics alter orders --replication-factor 3",
    ])
    .runs(alterTopic);
