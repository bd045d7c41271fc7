// `millrace queues retry`, `remove` and `clear`.

import type { Command } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import type { CliCommand, ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { counted } from "../../terminal/numbers.js";
import { showRemoval } from "../../terminal/removal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { onlyTopicOf } from "./only-topic.js";

interface Options extends ClientOptions {
  readonly topic?: string;
  readonly all?: boolean;
  readonly yes?: boolean;
}

const changes = {
  retryNow: { field: "retried", state: "retrying or delayed" },
  remove: { field: "removed", state: "unfinished" },
} as const;

type Change = keyof typeof changes;

function report(
  { terminal }: CommandContext,
  options: Options,
  change: Change,
  count: number,
): void {
  const jobs = counted(count, "job");
  const text = change === "remove" ? `Removed ${jobs}.` : `Made ${jobs} due now.`;
  terminal.out(options.json ? jsonText({ [changes[change].field]: count }) : text);
}

async function changeByIds(
  context: CommandContext,
  {
    change,
    jobIds,
    queue,
  }: { readonly change: Change; readonly queue: string; readonly jobIds: readonly string[] },
  options: Options,
): Promise<void> {
  const distinct = new Set(jobIds);
  const unchanged: string[] = [];
  await withAdmin(context, options, async (admin) => {
    const topic =
      options.topic ??
      (await onlyTopicOf(context, admin, queue, "Name the jobs' topic with --topic."));
    for (const jobId of distinct) {
      if (!(await admin.queues[change](queue, { topic, jobId }, { signal: context.signal }))) {
        unchanged.push(jobId);
      }
    }
  });
  report(context, options, change, distinct.size - unchanged.length);
  if (unchanged.length > 0) {
    throw new CliError(
      `No ${changes[change].state} job has the id ${escapeControls(unchanged.join(", "))}.`,
      {
        hint: "See a job's state with: millrace queues job QUEUE [TOPIC] JOB-ID",
      },
    );
  }
}

async function retry(
  context: CommandContext,
  queue: string,
  jobIds: readonly string[],
  options: Options,
): Promise<void> {
  const { all = false, topic } = options;
  if (all === jobIds.length > 0) {
    throw usageError("Name the jobs by their ids, or else pass --all.");
  }
  if (!all) {
    return await changeByIds(context, { change: "retryNow", queue, jobIds }, options);
  }
  const count = await withAdmin(context, options, ({ queues }) =>
    queues.retryAll(queue, { topic, signal: context.signal }),
  );
  report(context, options, "retryNow", count);
}

async function clear(context: CommandContext, queue: string, options: Options): Promise<void> {
  const { signal } = context;
  const { topic } = options;
  await withAdmin(context, options, async (admin, client) => {
    const all = await admin.describeQueue(queue, { signal });
    const partitions = all.filter((each) => each.topic === (topic ?? each.topic));
    // A delayed record belongs to its topic, which only a defined queue owns.
    const ownsTopic = partitions.every((each) => each.topic === queue);
    await showRemoval(context, client, { kind: "clearQueue", queue, topic });
    const question = `Clear the queue ${escapeControls(queue)}?`;
    if (await isConfirmed(context, options, question, "changed")) {
      const states = ["waiting", "retrying", ...(ownsTopic ? ["delayed" as const] : [])] as const;
      report(
        context,
        options,
        "remove",
        await admin.queues.clear(queue, { topic, states, signal }),
      );
    }
  });
}

const addQueue = (command: CliCommand): Command =>
  command
    .argument("<queue>", "the queue's group")
    .option("--topic <topic>", "the jobs' topic, if the queue reads several")
    .clientOptions();

export const queuesRetryCommand: Definition = (command) =>
  command
    .with(addQueue)
    .argument("[job-id...]", "the jobs, by the column JobId of `queues jobs`")
    .option("--all", "all retrying jobs")
    .examples(["millrace queues retry webhooks hook-17", "millrace queues retry webhooks --all"])
    .runs(retry);

export const queuesRemoveCommand: Definition = (command) =>
  command
    .with(addQueue)
    .argument("<job-id...>", "the jobs, by the column JobId of `queues jobs`")
    .examples(["millrace queues remove webhooks hook-17 hook-18"])
    .runs((context, queue: string, jobIds: readonly string[], options: Options) =>
      changeByIds(context, { change: "remove", queue, jobIds }, options),
    );

export const queuesClearCommand: Definition = (command) =>
  command
    .with(addQueue)
    .option("-y, --yes", "do not ask")
    .examples(["millrace queues clear webhooks"])
    .runs(clear);
