// `millrace topics restore NAME`: brings a topic back from the running cluster's own backups.

import type { RestoredTopic, RestoreProgress } from "@millrace/client-admin";
import { isMillraceError, pasteable } from "@millrace/protocol";
import { CliError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatBytes } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { atOption, timeText } from "../backup/backup-source.js";

interface Options extends ClientOptions {
  readonly at?: number;
  readonly as?: string;
}

function describe({ terminal }: CommandContext, topic: string, restored: RestoredTopic): void {
  const { name, otherTopics, sizeBytes, timeMs, warnings } = restored;
  const subject = name === topic ? name : `${topic} as ${name}`;
  const done = `Restored topic ${subject} (${formatBytes(sizeBytes)}), with its settings and its groups' positions.`;
  terminal.out(`${terminal.colors.green("✓")} ${done}`);
  for (const line of [
    ...(otherTopics ? [`The queue's other topics are back too: ${otherTopics.join(", ")}.`] : []),
    `Records acknowledged after ${timeText(timeMs)} may be missing.`,
    ...warnings,
  ]) {
    terminal.out(`  ${escapeControls(line)}`);
  }
}

async function restore(context: CommandContext, topic: string, options: Options): Promise<void> {
  const { signal, terminal } = context;
  let progress: Progress | undefined;
  let lastProblem: string | null = null;
  const onProgress = ({ doneBytes, problem, totalBytes }: RestoreProgress): void => {
    const total = totalBytes || undefined;
    progress ??= new Progress({ terminal, label: "Restoring", total, format: formatBytes });
    if (problem !== null && problem !== lastProblem) {
      terminal.note(`The restore waits: ${escapeControls(problem)}`);
    }
    lastProblem = problem;
    progress.update(doneBytes);
  };
  await withAdmin(context, options, async (admin) => {
    try {
      const restored = await admin
        .restoreTopic(topic, { as: options.as, atMs: options.at, onProgress, signal })
        .finally(() => progress?.stop());
      if (options.json) {
        terminal.out(jsonText(restored));
      } else {
        describe(context, topic, restored);
      }
    } catch (error) {
      // The usual hint for an existing topic is about its creation.
      if (isMillraceError(error) && error.code === "TOPIC_ALREADY_EXISTS") {
        throw new CliError(escapeControls(error.reason), { code: error.code });
      }
      // The usual hint for damage is about a broker's own logs.
      if (isMillraceError(error) && error.code === "CORRUPT_MESSAGE") {
        const hint = "millrace backup list shows the older backups.";
        throw new CliError(escapeControls(error.reason), { hint });
      }
      if (
        progress !== undefined &&
        (signal.aborted || (isMillraceError(error) && error.retriable))
      ) {
        terminal.note(
          `The restore goes on in the cluster. Repeat the command to watch it, or cancel it: ${pasteable`millrace topics delete ${options.as ?? topic}`}`,
        );
      }
      throw error;
    }
  });
}

export const topicsRestoreCommand: Definition = (command) =>
  command
    .argument("<name>", "the topic's name in the backup")
    .addOption(atOption())
    .option("--as <name>", "the name of the new topic (default: the same name)")
    .clientOptions()
    .examples([
      "millrace topics restore invoices",
      "millrace topics restore invoices --at 10:00 --as invoices-old",
    ])
    .runs(restore);
