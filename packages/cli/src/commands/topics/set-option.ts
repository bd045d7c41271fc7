// The option `--set KEY=VALUE` of the commands that configure a topic. It suggests the right spelling
// of an unknown key, and warns of a key that has no effect.

import type { Admin } from "@millrace/client-admin";
import { plainSetting } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import { isTopicConfigKey } from "@millrace/storage";
import { type Command, Option } from "commander";
import { CliError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import { asArgument, collectKeyValue } from "../../parse.js";

type Settings = Readonly<Record<string, string>>;

/** The options that `addSetOption` adds to a command. */
export interface SetOptions {
  readonly set?: Settings;
  readonly config?: Settings;
}

/** Collects the settings, with `7d` and `1GiB` converted to the numbers that brokers take. */
export function collectSetting(text: string, previous: Settings = {}): Settings {
  const [key = "", value = ""] = Object.entries(collectKeyValue(text))[0] ?? [];
  return { ...previous, [key]: asArgument(() => plainSetting(key, value)) };
}

/** Kafka's tools say `--config`: it is taken, too, and shown nowhere. */
export function addSetOption(command: Command): Command {
  return command
    .option(
      "-s, --set <key=value>",
      "set a configuration key, such as retention.ms=7d (repeatable); `millrace config describe --topics` lists them",
      collectSetting,
    )
    .addOption(new Option("-c, --config <key=value>").argParser(collectSetting).hideHelp());
}

export const settingsOf = ({ config, set }: SetOptions): Settings => ({ ...config, ...set });

/** The broker is asked first: a newer one may have keys that are not known here. */
export async function explainingKeys<Result>(
  set: Settings,
  change: () => Promise<Result>,
): Promise<Result> {
  try {
    return await change();
  } catch (error) {
    const unknown = Object.keys(set).find((key) => !isTopicConfigKey(key));
    if (unknown === undefined || !isMillraceError(error) || error.code !== "INVALID_CONFIG") {
      throw error;
    }
    const { topicKeyHint } = await import("../config/config-keys.js");
    const hint =
      topicKeyHint(unknown) ?? "`millrace config describe --topics` lists the keys of topics.";
    throw new CliError(error.reason, { code: error.code, hint, cause: error });
  }
}

/**
 * Kafka takes `flush.ms` and `flush.messages` alone; here every record is synced anyway, unless
 * `flush=os`.
 */
export async function noteIdleKeys(
  { signal, terminal }: CommandContext,
  admin: Admin,
  { set, topic }: { readonly set: Settings; readonly topic: string },
): Promise<void> {
  // flush.messages=1 asks for what flush=sync does.
  const syncsEach = Number(set["flush.messages"] ?? 1) === 1;
  if (syncsEach && set["flush.ms"] === undefined) {
    return;
  }
  const key = set["flush.ms"] === undefined ? "flush.messages" : "flush.ms";
  const { entries } = await admin.describeConfig({ topic }, { keys: ["flush"], signal });
  if (entries[0]?.value === "sync") {
    terminal.note(
      `note: ${key} changes nothing on ${topic}: with flush=sync each record is on the disk before it is acknowledged. It counts with flush=os.`,
    );
  }
}
