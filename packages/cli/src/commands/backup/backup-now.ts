// `millrace backup now`: asks the cluster for a backup, and waits for it.

import { isMillraceError } from "@millrace/protocol";
import { CliError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { timeText } from "./backup-source.js";

interface Options extends ClientOptions {
  readonly full?: boolean;
}

async function backUp(context: CommandContext, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const status = await withAdmin(context, options, (admin) =>
    admin.backups.create({ full: options.full, signal }).catch((error: unknown) => {
      // The usual hints for these codes are about a broker's disk and a topic's keys.
      const isOwn =
        isMillraceError(error) && ["KAFKA_STORAGE_ERROR", "INVALID_CONFIG"].includes(error.code);
      throw isOwn ? new CliError(escapeControls(error.reason)) : error;
    }),
  );
  const done = `Everything acknowledged before ${timeText(status.timeMs ?? 0)} is in ${escapeControls(status.url ?? "")}.`;
  terminal.out(options.json ? jsonText(status) : `${terminal.colors.green("✓")} ${done}`);
}

export const backupNowCommand: Definition = (command) =>
  command
    .option("--full", "upload all records again, which replaces damaged objects")
    .clientOptions()
    .examples(["millrace backup now"])
    .runs(backUp);
