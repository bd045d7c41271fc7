// A server's options on a command line, the same for `millrace-server` and `millrace start`, and
// what they say together with the environment and the configuration file.

import { type Command, Option } from "commander";
import type { Warn } from "../internal/json-text.js";
import { cleanEnvironment } from "../internal/text.js";
import { type ServerOption, type ServerSettings, serverOptions } from "./server-options.js";
import { mergeSettings } from "./server-settings.js";
import { readSettingFile } from "./setting-files.js";

const CONFIG_FILE_VARIABLE = "MILLRACE_CONFIG_FILE";

/**
 * The command line's values, by the names of `ServerSettings`; `configFile` is the path given with
 * `--config`.
 */
export type ServerFlags = Readonly<Partial<Record<keyof ServerSettings, unknown>>> & {
  readonly configFile?: string | undefined;
};

/** Values stay as they are typed: `mergeSettings` treats all sources alike. */
function commanderOption({ flag, description, environment, default: standard }: ServerOption) {
  const note = standard === undefined ? environment : `default: ${standard}; ${environment}`;
  return new Option(flag, `${description} (${note})`);
}

/** `--config` and every server option. */
export function addServerOptions(command: Command): Command {
  command.option("-c, --config <file>", `configuration file in JSON (${CONFIG_FILE_VARIABLE})`);
  for (const option of serverOptions) {
    command.addOption(commanderOption(option));
  }
  return command;
}

/** Commander names values after the flag; ours go by the option's name. */
export function serverFlags(values: Readonly<Record<string, unknown>>): ServerFlags {
  const configFile = typeof values["config"] === "string" ? values["config"] : undefined;
  const named = serverOptions.map((option) => {
    const commanders = commanderOption(option);
    const value = values[commanders.attributeName()];
    // Commander turns `no-x` into `x: false`, and without it yields `x: true`.
    return [option.name, commanders.negate ? value === false || undefined : value];
  });
  return { ...Object.fromEntries(named), configFile };
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` naming what is wrong and where it was said */
export async function readServerSettings(
  { configFile, ...flags }: ServerFlags,
  environment: Readonly<Record<string, string | undefined>>,
  warn?: Warn,
): Promise<ServerSettings> {
  // The file's name is no broker key, though its variable begins like one.
  const {
    [CONFIG_FILE_VARIABLE]: fromEnvironment,
    MILLRACE_CLUSTER_SECRET: clusterSecret,
    ...rest
  } = cleanEnvironment(environment);
  const path = configFile || fromEnvironment || undefined;
  const file =
    path === undefined ? undefined : { path, content: await readSettingFile("--config", path) };
  const settings = mergeSettings({ file, environment: rest, flags, warn });
  return clusterSecret ? { ...settings, clusterSecret } : settings;
}
