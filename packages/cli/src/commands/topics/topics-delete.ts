// `millrace topics delete NAME...`: the deletion is permanent, so it asks on a terminal and
// requires `--yes` elsewhere.

import { Admin } from "@millrace/client-admin";
import { Argument, Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { throwFirstFailure } from "./item-failures.js";

const HINT_TIMEOUT_MS = 2_000;

interface DeleteOptions extends ClientOptions, OutputOptions {
  readonly yes?: boolean;
}

/** Returns the time of each topic's last backup. It serves a hint, so a failure means none. */
async function backupTimes(
  admin: Admin,
  names: readonly string[],
  { signal }: CommandContext,
): Promise<ReadonlyMap<string, number | undefined>> {
  const options = { signal, timeoutMs: HINT_TIMEOUT_MS };
  const times = new Map<string, number | undefined>();
  const status = await admin.backups.status(options).catch(() => undefined);
  const topics = status?.url ? await admin.describeTopics(names, options).catch(() => []) : [];
  for (const topic of topics) {
    times.set(topic.name, topic.ok ? topic.backup?.timeMs : undefined);
  }
  return times;
}

async function deleteTopics(
  context: CommandContext,
  names: readonly string[],
  options: DeleteOptions,
): Promise<void> {
  const { terminal, signal } = context;
  if (
    options.yes !== true &&
    !(await confirm(context, `Permanently delete ${names.join(", ")}?`))
  ) {
    terminal.note("Nothing was deleted.");
    return;
  }
  await withClient(context, options, async (client) => {
    const admin = new Admin({ client });
    const backedUp = await backupTimes(admin, names, context);
    const results = await admin.deleteTopics(names, { signal });
    const deleted = results.filter((item) => item.ok);
    if (options.json) {
      terminal.out(jsonText(deleted.map(({ ok: _ok, ...topic }) => topic)));
    } else {
      for (const topic of deleted) {
        terminal.out(`Deleted topic ${topic.name}.`);
        const timeMs = backedUp.get(topic.name);
        if (timeMs !== undefined) {
          terminal.note(
            `Until the backup of ${new Date(timeMs).toISOString()} expires, this brings it back: millrace topics restore ${topic.name}`,
          );
        }
      }
    }
    await throwFirstFailure(context, client, results);
  });
}

export function topicsDeleteCommand(context: CommandContext): Command {
  const command = new Command("delete")
    .description("permanently delete topics and all their records")
    .addArgument(new Argument("<name...>", "names of the topics"))
    .option("-y, --yes", "do not ask")
    .action((names: string[], options: DeleteOptions) => deleteTopics(context, names, options));
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace topics delete orders",
    "millrace topics delete orders --yes",
  ]);
}
