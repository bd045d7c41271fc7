// `millrace queues jobs` and `job`.

import type {
  Admin,
  DelayedJob,
  JobIdentifier,
  JobName,
  JobStatus,
  QueueAdmin,
  QueueJob,
} from "@millrace/client-admin";
import {
  chosenKey,
  deadlineOf,
  delaysOf,
  type JobList,
  jobWaitText,
  type ListedJob,
  listedStates,
  listJobs,
  type PartitionVerdict,
  reasonForWaiting,
  shownStateOf,
  verdictsOn,
  WorkWatch,
  waitText,
} from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { stringifyJson } from "@millrace/client-core";
import { isMillraceError, reasonOf, resultsTopicOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { Option } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseCount, parseNotEmpty, parsePartition, parsePositiveCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatTimestamp } from "../../terminal/numbers.js";
import { printList, printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { onlyTopicOf } from "./only-topic.js";
import { childColumns, childrenOf, listWithWaits, printSteps, stepsOf } from "./queue-steps.js";

interface ListOptions extends ClientOptions, Pick<JobList, "topic"> {
  readonly state: JobList["state"] | "suspended";
  readonly waitingFor?: string;
  readonly max: number;
  readonly key?: string;
}

interface JobOptions extends ClientOptions {
  readonly partition?: number;
  readonly offset?: number;
  readonly children?: boolean;
}

const IDLE_TIMEOUT_MS = 30_000;

const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString();

const jsonOf = (job: JobStatus): object => ({
  ...job,
  ...("key" in job && { key: textOf(job.key) }),
  ...("value" in job && { value: textOf(job.value) }),
});

const timeColumn = (
  title: string,
  timeOf: (job: QueueJob) => number | undefined,
): Column<QueueJob> => ({
  title,
  value(job) {
    const atMs = timeOf(job);
    return atMs === undefined ? "-" : formatTimestamp(atMs);
  },
});

const textColumn = (
  title: string,
  of: (job: QueueJob) => string | null | undefined,
): Column<QueueJob> => ({
  title,
  value: (job) => escapeControls(of(job) ?? "-"),
  isFlexible: true,
});

const timestampColumn = timeColumn("Timestamp", (job) => job.timestamp);
const errorColumn = textColumn("Error", (job) => job.error);

const runColumns = [
  timeColumn("StartedAt", (job) => job.startedAt),
  timeColumn("FinishedAt", (job) => job.finishedAt),
];

/** The column appears only if a job has a priority. */
function priorityColumns<Job>(
  jobs: readonly Job[],
  of: (job: Job) => number | undefined,
): Column<Job>[] {
  return jobs.some((job) => of(job) !== undefined)
    ? [{ title: "Priority", value: (job) => String(of(job) ?? 0), align: "right" }]
    : [];
}

const delayedColumns = (jobs: readonly ListedJob[]): Column<ListedJob>[] => [
  { title: "JobId", value: ({ status }) => escapeControls(status.jobId) },
  { title: "State", value: ({ status }) => status.state },
  ...priorityColumns(jobs, ({ status }) => status.priority),
  { title: "DeliverAt", value: ({ status }) => formatTimestamp((status as DelayedJob).deliverAt) },
  {
    title: "Value",
    value: ({ delayedValue = null }) => escapeControls(textOf(delayedValue) ?? "-"),
    isFlexible: true,
  },
];

const stateColumns: Partial<Record<string, readonly Column<QueueJob>[]>> = {
  running: [
    timeColumn("StartedAt", (job) => job.startedAt),
    textColumn("Worker", (job) => job.worker ?? job.memberId),
    textColumn("Progress", (job) => stringifyJson(job.progress)),
  ],
  retrying: [timeColumn("RetryAt", (job) => job.retryAt), errorColumn],
  suspended: [
    textColumn("WaitsFor", (job) => job.waitingFor?.map(jobWaitText).join(", ")),
    timeColumn("Until", (job) => deadlineOf(job.waitingFor)),
  ],
  failed: [timestampColumn, errorColumn],
};

function printJobs({ terminal }: CommandContext, state: string, jobs: readonly QueueJob[]): void {
  const ends = jobs.some((job) => job.finishedAt !== undefined) ? runColumns : [timestampColumn];
  const columns: readonly Column<QueueJob>[] = [
    { title: "Job", value: (job) => `${job.topic}-${job.partition}@${job.offset}` },
    { title: "JobId", value: (job) => escapeControls(job.jobId) },
    { title: "State", value: shownStateOf },
    ...priorityColumns(jobs, (job) => job.priority),
    { title: "Attempts", value: (job) => String(job.attempts ?? "-"), align: "right" },
    ...(jobs.some((job) => job.failedTries)
      ? [textColumn("FailedTries", (job) => String(job.failedTries ?? 0))]
      : []),
    ...(stateColumns[state] ?? ends),
    textColumn("Value", (job) => textOf(job.value)),
  ];
  printTable(terminal, jobs, columns);
}

/** Resolves to the topic whose jobs are listed; undefined for all. @throws CliError */
async function listedTopic(
  context: CommandContext,
  admin: Admin,
  queue: string,
  { state, topic: given }: ListOptions,
): Promise<string | undefined> {
  if (state === "waiting" || state === "running" || state === "retrying" || state === "suspended") {
    return given;
  }
  const topic = given ?? (await onlyTopicOf(context, admin, queue, "Choose one with --topic."));
  if (state === "failed" && topic !== queue) {
    throw usageError(
      "Only a queue with its topic's name has a known dead-letter topic.",
      "List its failed jobs with: millrace dead list DEAD_LETTER_TOPIC --records",
    );
  }
  return topic;
}

async function noteUnreported(
  { signal, terminal }: CommandContext,
  admin: Admin,
  queue: string,
): Promise<void> {
  const { unreported } = delaysOf(await admin.describeQueue(queue, { signal }));
  if (unreported > 0) {
    terminal.note(
      `Up to ${counted(unreported, "further job")} may be suspended. The leader does not know, and this user may not read the queue's steps.`,
    );
  }
}

async function showJobs(
  context: CommandContext,
  queue: string,
  options: ListOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { json, max, state, waitingFor } = options;
  // JSON has the SDK's states, in which a suspended job is retrying.
  const passes = (job: QueueJob): boolean =>
    (shownStateOf(job) === state || (json === true && state === "retrying")) &&
    (waitingFor === undefined || job.waitingFor?.some(({ name }) => name === waitingFor) === true);
  if (waitingFor !== undefined && state !== "retrying" && state !== "suspended") {
    throw usageError("--waiting-for selects only suspended or retrying jobs.");
  }
  const jobs = await withAdmin(context, options, async (admin, client) => {
    const topic = await listedTopic(context, admin, queue, options);
    const query = {
      context: { client, timeoutMs: IDLE_TIMEOUT_MS, isIdleTimeout: true },
      groupId: queue,
      options: { signal },
    };
    // One job more than `max` shows that the list is cut.
    const list = { topic, key: chosenKey(options), limit: max + 1 };
    if (state !== "retrying" && state !== "suspended") {
      return await listJobs(query, { ...list, state });
    }
    const found = await listWithWaits(query, list, passes);
    if (!found.knowsWaits && (state === "suspended" || waitingFor !== undefined)) {
      await noteUnreported(context, admin, queue);
    }
    return found.jobs;
  });
  const shown = jobs.slice(0, max);
  if (options.json) {
    const rows = shown.map(({ delayedValue, status }) =>
      delayedValue === undefined
        ? jsonOf(status)
        : { ...jsonOf(status), value: textOf(delayedValue) },
    );
    terminal.out(jsonText(rows));
  } else if (jobs.length === 0) {
    const isFiltered = (waitingFor ?? options.key ?? options.topic) !== undefined;
    terminal.note(isFiltered ? `No ${state} job matches.` : `No job is ${state}.`);
  } else if (state === "delayed") {
    printTable(terminal, shown, delayedColumns(shown));
  } else {
    printJobs(
      context,
      state,
      shown.map(({ status }) => status as QueueJob),
    );
  }
  if (jobs.length > max) {
    terminal.note(`More jobs are ${state}; --max shows them.`);
  }
}

/** A job's name, whose topic may be left to the queue. */
type GivenName = { readonly topic: string | undefined } & (
  | { readonly jobId: string }
  | { readonly partition: number; readonly offset: number }
);

/** Reads the arguments after the queue. @throws CliError */
function nameOf(
  first: string | undefined,
  second: string | undefined,
  { offset, partition }: JobOptions,
): GivenName {
  if (second === undefined && partition !== undefined && offset !== undefined) {
    return { topic: first, partition, offset };
  }
  if (first !== undefined && partition === undefined && offset === undefined) {
    return second === undefined
      ? { topic: undefined, jobId: first }
      : { topic: first, jobId: second };
  }
  throw usageError("Name the job by its id, or else by --partition and --offset.");
}

/** @throws CliError */
async function withTopic(
  context: CommandContext,
  admin: Admin,
  queue: string,
  name: GivenName,
): Promise<JobName | JobIdentifier> {
  const topic =
    name.topic ??
    (await onlyTopicOf(context, admin, queue, "Name the job's topic after the queue."));
  if (name.topic === undefined && "jobId" in name && name.jobId === topic) {
    throw usageError(`${topic} is the queue's topic.`, "Give the job's id after it.");
  }
  return { ...name, topic };
}

/** A user who may not read the results still sees the job's state. */
async function resultOf(
  { signal, terminal }: CommandContext,
  queues: QueueAdmin,
  queue: string,
  job: QueueJob,
): Promise<string | null | undefined> {
  try {
    const stored = await queues.result(queue, job, { signal });
    return stored && textOf(stored.value);
  } catch (error) {
    if (!isMillraceError(error) || error.code !== "TOPIC_AUTHORIZATION_FAILED") {
      throw error;
    }
    terminal.note(
      `A result is shown only with the permission to read ${resultsTopicOf(job.topic)}.`,
    );
    return undefined;
  }
}

/** Returns why the jobs of this partition wait. The job is shown also if that cannot be read. */
async function waitOf(
  { signal, terminal }: CommandContext,
  client: ClusterClient,
  queue: string,
  { partition, topic }: QueueJob,
): Promise<PartitionVerdict | undefined> {
  try {
    const { partitions: rows } = await new WorkWatch(client).describe(queue, { signal });
    const own = verdictsOn(rows).filter(
      ({ row }) => row.topic === topic && row.partition === partition,
    );
    return reasonForWaiting(own);
  } catch (error) {
    signal.throwIfAborted();
    terminal.note(escapeControls(`The reason for its wait could not be read: ${reasonOf(error)}`));
    return undefined;
  }
}

async function showJob(
  context: CommandContext,
  queue: string,
  name: GivenName,
  options: JobOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { children, job, result, steps, wait } = await withAdmin(
    context,
    options,
    async (admin, client) => {
      const { queues } = admin;
      const found = await queues.job(queue, await withTopic(context, admin, queue, name), {
        signal,
      });
      const steps = await stepsOf(context, client, queue, found);
      return {
        job: steps.waitingFor ? { ...found, waitingFor: steps.waitingFor } : found,
        steps,
        children: options.children ? await childrenOf(context, admin, steps) : undefined,
        result: found.state === "done" ? await resultOf(context, queues, queue, found) : undefined,
        wait: found.state === "waiting" ? await waitOf(context, client, queue, found) : undefined,
      };
    },
  );
  if (options.json) {
    terminal.out(
      jsonText({
        ...jsonOf(job),
        result,
        waitReason: wait?.reason,
        ...steps,
        children: children?.map(jsonOf),
      }),
    );
  } else if (job.state === "delayed") {
    const priority = job.priority === undefined ? "" : ` Its priority is ${job.priority}.`;
    terminal.out(`The job is delayed until ${formatTimestamp(job.deliverAt)}.${priority}`);
  } else if (job.state === "removed" && job.offset < 0) {
    terminal.out("The job was removed while it was delayed.");
  } else if (job.state !== "unknown") {
    printJobs(context, shownStateOf(job), [job]);
    if (wait !== undefined) {
      terminal.note(escapeControls(waitText(queue, wait)));
    }
    // The table cuts long texts. The text of a plain Error begins with its name, as the title does.
    const error = job.error?.replace(/^Error: /, "");
    for (const [title, text] of Object.entries({ Error: error, Result: result })) {
      if (typeof text === "string") {
        terminal.out(`${title}: ${escapeControls(text)}`);
      }
    }
  }
  if (!options.json) {
    printSteps(context, job, steps);
    if (children !== undefined) {
      terminal.out("");
      printList(terminal, {}, children, childColumns, "The job has no children.");
    }
  }
  if (job.state === "unknown") {
    throw new CliError("The job's state is unknown.", {
      hint:
        job.offset === null
          ? "No job has this id, or it ended so long ago that nothing is left of it."
          : "The offset has no record, or the queue has no outcome for it.",
    });
  }
}

export const queuesJobsCommand: Definition = (command) =>
  command
    .argument("<queue>", "the queue's group")
    .addOption(
      new Option("--state <state>", "the jobs to list")
        .choices([...listedStates, "suspended"])
        .default("waiting"),
    )
    .addOption(
      new Option(
        "--waiting-for <name>",
        "only the jobs that wait at the call with this name",
      ).implies({ state: "suspended" }),
    )
    .option("--topic <topic>", "only the jobs of this topic")
    .option("--key <key>", "only the jobs with this key", parseNotEmpty)
    .option(
      "-n, --max <n>",
      "show this many jobs, each with its first 256 bytes",
      parsePositiveCount,
      100,
    )
    .clientOptions()
    .examples([
      "millrace queues jobs mailers --state retrying",
      "millrace queues jobs emails --state failed",
      "millrace queues jobs orders --waiting-for approval",
    ])
    .runs(showJobs);

export const queuesJobCommand: Definition = (command) =>
  command
    .argument("<queue>", "the queue's group")
    .argument("[topic]", "the job's topic, if the queue reads several")
    .argument("[job-id]", "the job's id, or its record id")
    .option("--partition <n>", "the job's partition, in place of an id", parsePartition)
    .option("--offset <n>", "the job's offset in that partition", parseCount)
    .option("--children", "also list the job's children")
    .clientOptions()
    .examples([
      "millrace queues job mailers receipt-17",
      "millrace queues job mailers emails --partition 0 --offset 42",
    ])
    .runs(
      (
        context,
        queue: string,
        first: string | undefined,
        second: string | undefined,
        options: JobOptions,
      ) => showJob(context, queue, nameOf(first, second, options), options),
    );
