// `millrace topics delete NAME...`: the deletion is permanent, so it asks on a terminal and
// requires `--yes` elsewhere.

import type { Admin } from "@millrace/client-admin";
import { pasteable } from "@millrace/protocol";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { assertConfirmable, isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";
import { withAdmin } from "../../with-admin.js";
import { throwFirstFailure } from "./item-failures.js";

const HINT_TIMEOUT_MS = 2_000;

interface DeleteOptions extends ClientOptions {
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
  assertConfirmable(context, options);
  await withAdmin(context, options, async (admin, client) => {
    await showRemoval(context, client, { kind: "deleteTopics", topics: names });
    const question = `Permanently delete ${names.join(", ")}?`;
    if (!(await isConfirmed(context, options, question, "deleted"))) {
      return;
    }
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
            `Until the backup of ${new Date(timeMs).toISOString()} expires, this brings it back: ${pasteable`millrace topics restore ${topic.name}`}`,
          );
        }
      }
    }
    await throwFirstFailure(context, client, results);
  });
}

export const topicsDeleteCommand: Definition = (command) =>
  command
    .argument("<name...>", "names of the topics")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace topics delete orders", "millrace topics delete orders --yes"])
    .runs(deleteTopics);
