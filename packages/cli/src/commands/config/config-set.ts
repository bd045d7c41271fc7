// `millrace config set` and `config unset`: change settings of the running cluster, all or none.

import type { ConfigChange, ConfigEntry, RemovalPlan } from "@millrace/client-admin";
import { plainSetting } from "@millrace/client-core";
import { deletesMore, isDeletingKey } from "@millrace/controller";
import type { Command } from "commander";
import type { CliCommand, ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseCount } from "../../parse.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";
import { withAdmin } from "../../with-admin.js";
import { collectSetting } from "../topics/set-option.js";
import { settingText } from "./config-keys.js";

interface ChangeOptions extends ClientOptions {
  readonly node?: number;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const MIN_INSYNC_KEY = "min.insync.replicas";
/** The changes that weaken a guarantee, with what is at stake. */
const weakening: Readonly<Record<string, string>> = {
  "log.flush=os":
    "Topics without their own value then acknowledge records before they are on disk, and a power cut of all their brokers loses the latest ones.",
  "min.insync.replicas=1":
    "Topics without their own value may then acknowledge a record that only one disk has.",
};
/** Released scripts change these keys without `--yes`. */
const UNASKED_KEYS = /^log\.cleaner\./;

/** The effective values. A key is missing if the user may not read the settings. */
type InForce = ReadonlyMap<string, ConfigEntry>;

/** @param value undefined if the key is unset */
function mayDelete(
  key: string,
  value: string | undefined,
  inForce: ConfigEntry | undefined,
  plan: RemovalPlan,
): boolean {
  // The value -1 lifts a limit, whatever the limit was.
  if (!isDeletingKey(key) || value === "-1") {
    return false;
  }
  if (inForce === undefined || inForce.value === null) {
    return true;
  }
  if (value === undefined) {
    // A start-up value may lie below the setting.
    return inForce.source === "cluster";
  }
  // Until these keys are set, offsets also stay as long as their records, and records until they are read.
  const endsKeeping =
    inForce.source === "default" &&
    (key === "offsets.retention.minutes" || (key === "log.retention.ms" && plan.losesRecords));
  return (
    endsKeeping || deletesMore(key, plainSetting(key, value), plainSetting(key, inForce.value))
  );
}

/** Says what is at stake in a change that can lose records. Returns whether it needs a confirmation. */
function warnOf(
  { terminal }: CommandContext,
  { set = {}, delete: unset = [] }: ConfigChange,
  inForce: InForce,
  plan: RemovalPlan,
): boolean {
  const deleting = [...Object.keys(set), ...unset].filter((key) =>
    mayDelete(key, key in set ? String(set[key]) : undefined, inForce.get(key), plan),
  );
  const changes = deleting.map(
    (key) => `${key} becomes ${key in set ? settingText(key, String(set[key])) : "unset"}`,
  );
  const warnings = [
    ...(changes.length === 0
      ? []
      : [
          `${plan.lines.length > 0 ? "" : `${changes.join(", ")}. `}This can delete ${deleting.every((key) => key.startsWith("log.")) ? "records of every topic without its own value" : "data that the cluster keeps so far"}.`,
        ]),
    ...Object.entries(set)
      .filter(([key, value]) => inForce.get(key)?.value !== String(value))
      .flatMap(([key, value]) => weakening[`${key}=${value}`] ?? []),
  ];
  for (const warning of warnings) {
    terminal.note(warning);
  }
  const mustAsk = deleting.some((key) => !UNASKED_KEYS.test(key));
  return mustAsk || (warnings.length > 0 && terminal.isInteractive);
}

async function changeSettings(
  context: CommandContext,
  change: ConfigChange,
  options: ChangeOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { dryRun: validateOnly = false, node } = options;
  const resource = node === undefined ? "cluster" : { broker: node };
  const isDeclined = await withAdmin(context, options, async (admin, client) => {
    // A change that the cluster refuses gets its error, and no warning or question.
    await admin.alterConfig(resource, change, { validateOnly: true, signal });
    const described = await admin.describeConfig("cluster", { signal }).catch(() => undefined);
    const inForce = new Map(described?.entries.map((entry) => [entry.key, entry]));
    const plan = await showRemoval(context, client, { kind: "settings", resource, change });
    const asks =
      options.yes !== true && (warnOf(context, change, inForce, plan) || plan.releasesHeld);
    if (validateOnly) {
      return false;
    }
    if (asks && !(await confirm(context, "Change it?"))) {
      return true;
    }
    await admin.alterConfig(resource, change, { signal });
    return false;
  });
  if (isDeclined) {
    return;
  }
  const { set = {}, delete: unset = [] } = change;
  if (options.json) {
    terminal.out(jsonText({ broker: node ?? null, applied: !validateOnly, set, unset }));
    return;
  }
  if (validateOnly) {
    terminal.note("The cluster would accept this; nothing was changed (--dry-run).");
    return;
  }
  const scope = node === undefined ? "the cluster" : `broker ${node}`;
  for (const [key, value] of Object.entries(set)) {
    terminal.out(`Set ${key} to ${settingText(key, String(value))} for ${scope}.`);
  }
  for (const key of unset) {
    terminal.out(`Unset ${key} for ${scope}.`);
  }
  if (MIN_INSYNC_KEY in set) {
    terminal.note(
      `note: earlier topics with three replicas have their own value. This removes it: millrace topics alter NAME --delete ${MIN_INSYNC_KEY}`,
    );
  }
}

function addChangeOptions(command: CliCommand): Command {
  return command
    .option("--node <n>", "only for the broker with this node id", parseCount)
    .option("-y, --yes", "do not ask before a change that can delete records")
    .option("--dry-run", "ask whether the cluster accepts this, and change nothing")
    .clientOptions();
}

export const configSetCommand: Definition = (command) =>
  command
    .argument("<key=value...>", "see `millrace config describe --cluster`", collectSetting)
    .with(addChangeOptions)
    .examples([
      "millrace config set log.retention.ms=30d",
      "millrace config set replica.move.bytes.per.second=200MiB",
      "millrace config set log.level=debug --node 1",
    ])
    .runs((context, set: Record<string, string>, options: ChangeOptions) =>
      changeSettings(context, { set }, options),
    );

export const configUnsetCommand: Definition = (command) =>
  command
    .argument("<key...>", "settings that `millrace config set` has changed")
    .with(addChangeOptions)
    .examples([
      "millrace config unset log.retention.ms",
      "millrace config unset log.level --node 1",
    ])
    .runs((context, keys: string[], options: ChangeOptions) =>
      changeSettings(context, { delete: keys }, options),
    );
