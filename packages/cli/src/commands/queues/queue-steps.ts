// The steps of a job in `millrace queues job`, and `millrace queues notify`.

import type { JobStatus } from "@millrace/client-admin";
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

const columns: readonly Column<JobStep>[] = [
  { title: "Step", value: ({ name }) => escapeControls(name) },
  { title: "Kind", value: ({ kind }) => kind },
  { title: "State", value: ({ state }) => state },
  { title: "Tries", value: ({ tries }) => String(tries ?? "-"), align: "right" },
  { title: "Started", value: ({ startedAt }) => timeOf(startedAt), isOptional: true },
  { title: "Finished", value: ({ finishedAt }) => timeOf(finishedAt), isOptional: true },
  {
    title: "Detail",
    value: (step) => escapeControls(detailOf(step).slice(0, 256)),
    isFlexible: true,
  },
];

function waitText({ kind, name, untilMs }: JobWait): string {
  const subjects = {
    step: "the next try of",
    sleep: "the end of the sleep",
    waitFor: "the notification",
    children: "the children",
  };
  const limit =
    untilMs === null || kind === "children" ? "" : `, until ${formatTimestamp(untilMs)}`;
  return `The job waits for ${subjects[kind]} ${JSON.stringify(name)}${limit}.`;
}

export function printSteps(
  { terminal }: CommandContext,
  { steps = [], waitingFor = [] }: Steps,
): void {
  for (const wait of waitingFor) {
    terminal.out(escapeControls(waitText(wait)));
  }
  if (steps.length > 0) {
    terminal.out("");
    printTable(terminal, steps, columns, { indent: 2 });
  }
}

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
