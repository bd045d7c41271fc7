// The steps of a job in `millrace queues job`, and `millrace queues notify`.

import type { JobStatus } from "@millrace/client-admin";
import {
  type Admin,
  deadlineOf,
  type JobList,
  type JobQuery,
  jobWaitText,
  type ListedJob,
  listJobs,
  mapBounded,
  type QueueJob,
  shownStateOf,
  shownStepState,
} from "@millrace/client-admin";
import { type ClusterClient, parseJson, stringifyJson } from "@millrace/client-core";
import { isMillraceError, reasonOf, stepsTopicOf } from "@millrace/protocol";
import type { JobStep, JobWait } from "millrace";
import type { Runs } from "millrace/internal";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatTimestamp } from "../../terminal/numbers.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

type Steps = Awaited<ReturnType<Runs["stepsOf"]>>;

export const runsOf = async (client: ClusterClient, queue: string): Promise<Runs | undefined> =>
  (await import("millrace/internal")).runsOn(client, queue);

/** A user who may not read the steps still sees the job's state. */
export async function stepsOf(
  { terminal }: CommandContext,
  client: ClusterClient,
  queue: string,
  job: JobStatus,
): Promise<Steps> {
  try {
    return (await (await runsOf(client, queue))?.stepsOf(job)) ?? {};
  } catch (error) {
    if (!isMillraceError(error) || error.code === "ABORTED") {
      throw error;
    }
    terminal.note(
      escapeControls(`The steps in ${stepsTopicOf(queue)} could not be read: ${reasonOf(error)}`),
    );
    return {};
  }
}

function detailOf({ children, error, value }: JobStep): string {
  if (children !== undefined) {
    const { count, done, failed, idPrefix, queue } = children;
    return `${done} of ${count} done, ${failed} failed; in ${queue} as ${idPrefix}N`;
  }
  return error
    ? `${error.name}: ${error.message}`
    : value === undefined
      ? ""
      : stringifyJson(value);
}

const timeOf = (atMs: number | undefined): string =>
  atMs === undefined ? "-" : formatTimestamp(atMs);

const columnsOf = (job: JobStatus): readonly Column<JobStep>[] => [
  { title: "Step", value: ({ name }) => escapeControls(name) },
  { title: "Kind", value: ({ kind }) => kind },
  { title: "State", value: ({ state }) => shownStepState(state, job) },
  { title: "Tries", value: ({ tries }) => String(tries ?? "-"), align: "right" },
  { title: "Started", value: ({ startedAt }) => timeOf(startedAt), isOptional: true },
  { title: "Finished", value: ({ finishedAt }) => timeOf(finishedAt), isOptional: true },
  {
    title: "Detail",
    value: (step) => escapeControls(detailOf(step).slice(0, 256)),
    isFlexible: true,
  },
];

function waitText(wait: JobWait): string {
  const untilMs = deadlineOf([wait]);
  return `The job waits for ${jobWaitText(wait)}${untilMs === undefined ? "" : `, until ${formatTimestamp(untilMs)}`}.`;
}

export function printSteps(
  { terminal }: CommandContext,
  job: JobStatus,
  { steps = [], waitingFor = [] }: Steps,
): void {
  for (const wait of waitingFor) {
    terminal.out(escapeControls(waitText(wait)));
  }
  if (steps.length > 0) {
    terminal.out("");
    printTable(terminal, steps, columnsOf(job), { indent: 2 });
  }
}

const SCAN_JOBS = 500;

/** Lists the jobs that the SDK calls `retrying` and that pass the test, each with its waits if the user may read steps. */
export async function listWithWaits(
  query: JobQuery & { readonly context: { readonly client: ClusterClient } },
  list: Omit<JobList, "state">,
  passes: (job: QueueJob) => boolean,
): Promise<{ jobs: ListedJob[]; knowsWaits: boolean }> {
  const runs = await runsOf(query.context.client, query.groupId);
  let knowsWaits = runs !== undefined;
  const onRefused = (): void => {
    knowsWaits = false;
  };
  const jobs: ListedJob[] = [];
  let page: ListedJob[] = [];
  do {
    const after = page.at(-1)?.position;
    page = await listJobs(query, { ...list, state: "retrying", limit: SCAN_JOBS, after });
    const whole = await mapBounded(page, async (job) => ({
      ...job,
      status:
        (await runs?.withWaits(job.status as QueueJob, onRefused)) ?? (job.status as QueueJob),
    }));
    jobs.push(...whole.filter(({ status }) => passes(status)));
  } while (page.length === SCAN_JOBS && jobs.length < list.limit);
  return { jobs: jobs.slice(0, list.limit), knowsWaits };
}

export type Child = JobStatus & { readonly jobId: string; readonly step: string };

export function childrenOf(
  { signal }: CommandContext,
  { queues }: Admin,
  { steps = [] }: Steps,
): Promise<Child[]> {
  const names = steps.flatMap(({ children, name: step }) =>
    Array.from({ length: children?.count ?? 0 }, (_, index) => ({
      step,
      topic: children?.queue ?? "",
      jobId: `${children?.idPrefix}${index}`,
    })),
  );
  return mapBounded(names, async ({ jobId, step, topic }) => ({
    ...(await queues.job(topic, { topic, jobId }, { signal })),
    jobId,
    step,
  }));
}

export const childColumns: readonly Column<Child>[] = [
  { title: "Step", value: ({ step }) => escapeControls(step) },
  { title: "Queue", value: ({ topic }) => topic },
  { title: "JobId", value: ({ jobId }) => escapeControls(jobId) },
  { title: "State", value: shownStateOf },
  {
    title: "Error",
    value: (job) => escapeControls(("error" in job && job.error) || "-"),
    isFlexible: true,
  },
];

function parseValue(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    throw usageError(
      "The value is not JSON.",
      `Put a text into double quotes, as in '"approved"'.`,
    );
  }
}

async function notifyJob(
  context: CommandContext,
  [queue, jobId, name]: readonly [string, string, string],
  value: unknown,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  await withAdmin(context, options, async (admin, client) => {
    const job = await admin.queues.job(queue, { topic: queue, jobId }, { signal });
    const runs = await runsOf(client, queue);
    if (runs === undefined) {
      throw new CliError(
        `The queue ${escapeControls(queue)} has no steps that this user can see.`,
        {
          hint: "It needs steps: true, and a worker that has started. A notifier reads its topic of steps, and writes to that and to its topic of wakes.",
        },
      );
    }
    const refusal = await runs.notify(job, name, value);
    if (refusal !== undefined) {
      throw new CliError(`The job cannot get this notification, because ${refusal}.`);
    }
    terminal.out(options.json ? jsonText({ queue, jobId, name }) : "Notified the job.");
  });
}

export const queuesNotifyCommand: Definition = (command) =>
  command
    .argument("<queue>", "a queue with steps")
    .argument("<job-id>", "the job's id")
    .argument("<name>", "the name of its waitFor")
    .argument("[value]", "the value that the job gets, as JSON", "null")
    .clientOptions()
    .examples(["millrace queues notify agents run-17 approval true"])
    .runs(
      (
        context,
        queue: string,
        jobId: string,
        name: string,
        value: string,
        options: ClientOptions,
      ) => notifyJob(context, [queue, jobId, name], parseValue(value), options),
    );
