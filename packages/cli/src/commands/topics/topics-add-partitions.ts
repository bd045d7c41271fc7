// `millrace topics add-partitions NAME --to N`: partitions can be added, never taken away.

import { partitionWarning } from "@millrace/client-admin";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parsePositiveCount } from "../../parse.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

interface AddOptions extends ClientOptions {
  readonly to: number;
  readonly allowReordering?: boolean;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

async function addPartitions(
  context: CommandContext,
  topic: string,
  options: AddOptions,
): Promise<void> {
  const { terminal, signal } = context;
  const isDryRun = options.dryRun === true;
  await withAdmin(context, options, async (admin, client) => {
    const before = (await client.metadata.topic(topic, { signal })).partitions.length;
    if (options.to <= before) {
      throw usageError(
        `Topic ${topic} has ${before} partitions already.`,
        "Partitions can only be added: --to takes the number there shall be in all.",
      );
    }
    const warning = await partitionWarning(client, { name: topic, totalCount: options.to }, signal);
    if (warning !== undefined) {
      terminal.note(escapeControls(warning));
    }
    const question = `Extend ${topic} from ${before} to ${options.to} partitions? Keyed records may go elsewhere, and partitions cannot be removed.`;
    const { allowReordering } = options;
    const extend = (validateOnly: boolean): Promise<void> =>
      admin.createPartitions(topic, options.to, { allowReordering, validateOnly, signal });
    if (isDryRun || options.yes !== true) {
      await extend(true);
    }
    if (!isDryRun) {
      if (!(await isConfirmed(context, options, question, "changed"))) {
        return;
      }
      await extend(false);
    }
    const result = { topic, before, after: options.to, applied: !isDryRun, warning };
    const text = isDryRun
      ? `Topic ${topic} can be extended from ${before} to ${options.to} partitions.`
      : `Topic ${topic} has ${options.to} partitions now (before: ${before}).`;
    terminal.out(options.json ? jsonText(result) : text);
  });
}

export const topicsAddPartitionsCommand: Definition = (command) =>
  command
    .argument("<name>", "an existing topic")
    .requiredOption("--to <n>", "the new total number of partitions", parsePositiveCount)
    .option(
      "--allow-reordering",
      "add them even if a group may then get a key's records out of order, or a compacted topic's deleted keys may return",
    )
    .option("-y, --yes", "do not ask")
    .option("--dry-run", "ask the broker whether it would accept this, and change nothing")
    .clientOptions()
    .examples([
      "millrace topics add-partitions orders --to 12 --dry-run",
      "millrace topics add-partitions orders --to 12 --yes",
    ])
    .runs(addPartitions);
