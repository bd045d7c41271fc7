// `millrace backup now`: asks the cluster for a backup, and waits for it.

import { Admin } from "@millrace/client-admin";
import { isMillraceError } from "@millrace/protocol";
import { Command } from "commander";
import { CliError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { timeText } from "./backup-source.js";

interface Options extends ClientOptions, OutputOptions {
  readonly full?: boolean;
}

async function backUp(context: CommandContext, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const status = await withClient(context, options, (client) =>
    new Admin({ client }).backups.create({ full: options.full, signal }).catch((error: unknown) => {
      // The usual hints for these codes are about a broker's disk and a topic's keys.
      const isOwn =
        isMillraceError(error) && ["KAFKA_STORAGE_ERROR", "INVALID_CONFIG"].includes(error.code);
      throw isOwn ? new CliError(escapeControls(error.reason)) : error;
    }),
  );
  const done = `Everything acknowledged before ${timeText(status.timeMs ?? 0)} is in ${escapeControls(status.url ?? "")}.`;
  terminal.out(options.json ? jsonText(status) : `${terminal.colors.green("✓")} ${done}`);
}

export function backupNowCommand(context: CommandContext): Command {
  const command = new Command("now")
    .description("make a backup, and wait for it")
    .option("--full", "upload all records again, which replaces damaged objects")
    .action((options: Options) => backUp(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace backup now"]);
}
