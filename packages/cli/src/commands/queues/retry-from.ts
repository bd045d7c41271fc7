// `millrace queues retry --from`: lists the steps that a failed job forgets, and then retries it.

import { settleFailedJobs } from "@millrace/client-consumer";
import { deadLetterTopicOf } from "@millrace/protocol";
import { CliError } from "../../cli-error.js";
import type { ClientOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { runsOf } from "./queue-steps.js";

export async function retryFrom(
  context: CommandContext,
  { from, jobId, queue }: Readonly<Record<"from" | "jobId" | "queue", string>>,
  options: ClientOptions & { readonly yes?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const note = (text: string): void => terminal.note(escapeControls(text));
  await withAdmin(context, options, async (admin, client) => {
    const job = await admin.queues.job(queue, { topic: queue, jobId }, { signal });
    const steps = await (await runsOf(client, queue))?.forgottenFrom(job, from);
    if (steps === undefined) {
      throw new CliError(`The queue ${escapeControls(queue)} has no steps that this user can see.`);
    }
    note("The job forgets these steps, and runs them again. What they have done is not undone:");
    for (const { name, state } of steps) {
      note(`  ${name} (${state})`);
    }
    if (!(await isConfirmed(context, options, "Retry the job?", "changed"))) {
      return;
    }
    const source = { client, groupId: queue, topic: queue, signal, warn: note };
    const { count } = await settleFailedJobs(source, { action: "replay", jobId, from });
    if (count === 0) {
      throw new CliError(
        `The job has no open letter in ${deadLetterTopicOf(queue)}, or a newer job has its id.`,
      );
    }
    const forgotten = steps.map(({ name }) => name);
    terminal.out(options.json ? jsonText({ retried: count, forgotten }) : "Retried 1 failed job.");
  });
}
