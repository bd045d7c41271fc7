// `millrace queues retry`, `remove` and `clear`.

import { type Admin, type JobIdentifier, shownStateOf } from "@millrace/client-admin";
import { countOf, settleFailedJobs } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { deadLetterTopicOf, isMillraceError } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { Command } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import type { CliCommand, ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseNotEmpty } from "../../parse.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { onlyTopicOf } from "./only-topic.js";
import { runsOf } from "./queue-steps.js";
import { retryFailed } from "./retry-failed.js";
import { retryFrom } from "./retry-from.js";

interface Options extends ClientOptions {
  readonly topic?: string;
  readonly all?: boolean;
  readonly failed?: boolean;
  readonly startAfresh?: boolean;
  readonly yes?: boolean;
  readonly key?: string;
  readonly from?: string;
}

interface Clients {
  readonly admin: Admin;
  readonly client: ClusterClient;
}

interface NamedJobs {
  readonly queue: string;
  readonly jobIds: readonly string[];
}

async function reportRemoved(
  { signal, terminal }: CommandContext,
  { admin, client }: Clients,
  { queue, removed }: { readonly queue: string; readonly removed: number },
  options: Options,
): Promise<void> {
  terminal.out(options.json ? jsonText({ removed }) : `Removed ${counted(removed, "job")}.`);
  // The removal has succeeded, so a failed look must not fail the command.
  const isUnserved = async (): Promise<boolean> =>
    (await runsOf(client, queue)) !== undefined &&
    (await admin.describeGroup(queue, { signal })).members.length === 0;
  if (removed > 0 && (await isUnserved().catch(() => false))) {
    terminal.note(
      `The queue ${escapeControls(queue)} has no worker. Any children of the removed jobs go on until one starts and removes them.`,
    );
  }
}

function reportRetried(
  { terminal }: CommandContext,
  options: Options,
  { due, failed, superseded }: Partial<Record<"due" | "failed" | "superseded", number | undefined>>,
): void {
  const sentences = [
    ...(failed === undefined ? [] : [`Retried ${counted(failed, "failed job")}.`]),
    ...(due === undefined ? [] : [`Made ${counted(due, "job")} due now.`]),
  ];
  const retried = (due ?? 0) + (failed ?? 0);
  terminal.out(
    options.json
      ? jsonText({ retried, ...(superseded ? { superseded } : {}) })
      : sentences.join(" "),
  );
}

/** Calls `change` once for each id. @returns the ids for which it has resolved to false */
async function changeByIds(
  context: CommandContext,
  admin: Admin,
  { jobIds, queue }: NamedJobs,
  options: Options,
  change: (job: JobIdentifier) => Promise<boolean>,
): Promise<string[]> {
  const topic =
    options.topic ??
    (await onlyTopicOf(context, admin, queue, "Name the jobs' topic with --topic."));
  const unchanged: string[] = [];
  for (const jobId of new Set(jobIds)) {
    if (!(await change({ topic, jobId }))) {
      unchanged.push(jobId);
    }
  }
  return unchanged;
}

function refuseUnchanged(jobIds: readonly string[], kind: string): void {
  if (jobIds.length > 0) {
    throw new CliError(`No ${kind} has the id ${escapeControls(jobIds.join(", "))}.`, {
      hint: "See a job's state with: millrace queues job QUEUE [TOPIC] JOB-ID",
    });
  }
}

async function remove(
  context: CommandContext,
  queue: string,
  jobIds: readonly string[],
  options: Options,
): Promise<void> {
  await withAdmin(context, options, async (admin, client) => {
    const unchanged = await changeByIds(context, admin, { queue, jobIds }, options, (job) =>
      admin.queues.remove(queue, job, { signal: context.signal }),
    );
    const removed = new Set(jobIds).size - unchanged.length;
    await reportRemoved(context, { admin, client }, { queue, removed }, options);
    refuseUnchanged(unchanged, "unfinished job");
  });
}

async function retryByIds(
  context: CommandContext,
  { admin, client }: Clients,
  jobs: NamedJobs,
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  const { queues } = admin;
  const { queue } = jobs;
  let due = 0;
  let failed = 0;
  const unchanged = await changeByIds(context, admin, jobs, options, async (job) => {
    // Only a note depends on this look, so its failure must not prevent the retry.
    const before = await queues.job(queue, job, { signal }).catch(() => undefined);
    if (await queues.retryNow(queue, job, { signal })) {
      if (before !== undefined && shownStateOf(before) === "suspended") {
        terminal.note(
          `${escapeControls(job.jobId)} is suspended, and a retry does not end its wait. \`millrace queues notify\` ends a wait for a notification.`,
        );
      }
      due += 1;
      return true;
    }
    if ((await queues.job(queue, job, { signal })).state !== "failed") {
      return false;
    }
    const settled = await settleFailedJobs(
      {
        client,
        groupId: queue,
        topic: job.topic,
        signal,
        warn: (text) => terminal.note(escapeControls(text)),
      },
      { action: "replay", jobId: job.jobId, startsAfresh: options.startAfresh },
    ).catch((error: unknown) => {
      // The other ids need none of the rights that a failed job needs.
      if (!isMillraceError(error) || !error.code.endsWith("_AUTHORIZATION_FAILED")) {
        throw error;
      }
      terminal.note(
        escapeControls(`${job.jobId} has failed, and you may not retry it: ${error.reason}`),
      );
    });
    if (settled?.outcomes.length === 0) {
      terminal.note(
        `${escapeControls(job.jobId)} has failed, but has no open letter in ${deadLetterTopicOf(job.topic)}. If another topic has its letter, use \`millrace dead replay\`.`,
      );
    }
    const isRetried = (settled?.count ?? 0) > 0;
    failed += Number(isRetried);
    return isRetried;
  });
  reportRetried(context, options, {
    due: due > 0 || failed === 0 ? due : undefined,
    failed: failed || undefined,
  });
  refuseUnchanged(unchanged, "job that can be retried");
}

async function retry(
  context: CommandContext,
  queue: string,
  jobIds: readonly string[],
  options: Options,
): Promise<void> {
  const { all = false, failed = false, from, key, topic } = options;
  if (options.startAfresh && (all || failed)) {
    throw usageError("--start-afresh repeats steps, so it needs ids, without --all or --failed.");
  }
  if (from !== undefined) {
    const [jobId] = jobIds;
    if (jobId === undefined || jobIds.length > 1 || all || key !== undefined) {
      throw usageError(
        "--from retries one failed job, so it needs one id, without --all or --key.",
      );
    }
    return await retryFrom(context, { queue, jobId, from }, options);
  }
  if (key !== undefined && (all || !failed)) {
    throw usageError("--key selects only failed jobs, so it needs --failed without --all.");
  }
  if (jobIds.length > 0 ? all : !all && !failed) {
    throw usageError("Name the jobs by their ids, or else pass --all or --failed.");
  }
  await withAdmin(context, options, async (admin, client) => {
    if (!all && !failed) {
      return await retryByIds(context, { admin, client }, { queue, jobIds }, options);
    }
    const due = all
      ? await admin.queues.retryAll(queue, { topic, signal: context.signal })
      : undefined;
    const jobs = { queue, topic, key, jobIds: jobIds.length > 0 ? jobIds : undefined };
    const counts = failed ? await retryFailed(context, admin, client, jobs) : undefined;
    const count = counts?.count;
    const superseded = countOf(counts?.outcomes ?? [], ({ hold }) => hold === "superseded");
    reportRetried(context, options, { due, failed: count, superseded });
    if (count === 0) {
      refuseUnchanged(jobIds, "failed job that can be retried");
    } else if (count !== undefined && count < new Set(jobIds).size) {
      context.terminal.note("The other ids have no failed job that can be retried.");
    }
  });
}

async function clear(context: CommandContext, queue: string, options: Options): Promise<void> {
  const { signal } = context;
  const { key, topic } = options;
  await withAdmin(context, options, async (admin, client) => {
    const all = await admin.describeQueue(queue, { signal });
    const partitions = all.filter((each) => each.topic === (topic ?? each.topic));
    // A delayed record belongs to its topic, which only a defined queue owns.
    const ownsTopic = partitions.every((each) => each.topic === queue);
    if (key === undefined) {
      await showRemoval(context, client, { kind: "clearQueue", queue, topic });
    }
    const subject = key === undefined ? "" : `the jobs with the key ${escapeControls(key)} from `;
    const question = `Clear ${subject}the queue ${escapeControls(queue)}?`;
    if (await isConfirmed(context, options, question, "changed")) {
      const states = ["waiting", "retrying", ...(ownsTopic ? ["delayed" as const] : [])] as const;
      const chosen = { topic, states, signal, ...(key !== undefined && { key }) };
      const removed = await admin.queues.clear(queue, chosen);
      await reportRemoved(context, { admin, client }, { queue, removed }, options);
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
    .option("--all", "all retrying jobs, but no failed ones")
    .option("--failed", "all failed jobs, or those with the ids; each keeps its id")
    .option("--start-afresh", "accept that a failed job whose steps were deleted repeats them")
    .option("--key <key>", "with --failed: only the jobs with this key", parseNotEmpty)
    .option("--from <step>", "forget this step of a failed job, and those after it", parseNotEmpty)
    .option("-y, --yes", "with --from: do not ask")
    .examples([
      "millrace queues retry webhooks hook-17",
      "millrace queues retry webhooks --failed",
      "millrace queues retry webhooks --all",
      "millrace queues retry agents run-17 --from ask",
    ])
    .runs(retry);

export const queuesRemoveCommand: Definition = (command) =>
  command
    .with(addQueue)
    .argument("<job-id...>", "the jobs, by the column JobId of `queues jobs`")
    .examples(["millrace queues remove webhooks hook-17 hook-18"])
    .runs(remove);

export const queuesClearCommand: Definition = (command) =>
  command
    .with(addQueue)
    .option("--key <key>", "only the jobs with this key", parseNotEmpty)
    .option("-y, --yes", "do not ask")
    .examples(["millrace queues clear webhooks", "millrace queues clear webhooks --key acme"])
    .runs(clear);
