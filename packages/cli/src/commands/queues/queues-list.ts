// `millrace queues list`: each queue with its jobs and settings.

import type { Admin, GroupListing, QueueSettings } from "@millrace/client-admin";
import {
  countJobs,
  type Delays,
  delaysOf,
  delayTexts,
  mapBounded,
  sumDelayed,
} from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { printList } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { formatRateLimit } from "./rate-limit.js";
import { furtherLimitTexts, runningLimitTexts, settingsJson } from "./running-limits.js";

interface Row extends QueueSettings, Delays {
  readonly queue: string;
  readonly workers: number;
  readonly waiting: number;
  readonly running: number;
  readonly topics: readonly string[];
  /** The delayed records of those topics; null if they could not be counted. */
  readonly delayed: number | null;
  /** The jobs with an open letter in `QUEUE-dead`; null if they could not be counted. */
  readonly failed: number | null;
  /** The names of the counts that may be too high. */
  readonly upperBounds?: readonly string[];
}

type DelayedCounts = ReadonlyMap<string, number> | null;

const COUNT_TIMEOUT_MS = 5_000;

function limitsOf(row: Row): string {
  const texts: Record<Exclude<keyof QueueSettings, "paused">, unknown> = {
    rateLimit: row.rateLimit && formatRateLimit(row.rateLimit),
    ...runningLimitTexts(row),
    ...furtherLimitTexts(row),
    prioritized: row.prioritized && "by priority",
    keepUnfinished:
      row.keepUnfinished === false
        ? "unfinished jobs expire"
        : row.keepUnfinished && "keeps unfinished",
  };
  return Object.values(texts).filter(Boolean).join(", ") || "-";
}

function countText(row: Row, name: "failed" | "waiting"): string {
  const count = row[name];
  return count === null
    ? "-"
    : `${row.upperBounds?.includes(name) ? "≤" : ""}${formatCount(count)}`;
}

const columns: readonly Column<Row>[] = [
  { title: "Queue", value: (row) => escapeControls(row.queue) },
  { title: "State", value: (row) => (row.paused ? "paused" : "active") },
  { title: "Limit", value: limitsOf },
  { title: "Workers", value: (row) => formatCount(row.workers), align: "right" },
  { title: "Waiting", value: (row) => countText(row, "waiting"), align: "right" },
  { title: "Running", value: (row) => formatCount(row.running), align: "right" },
  { title: "Retrying", value: (row) => delayTexts(row, formatCount).retrying, align: "right" },
  { title: "Topics", value: (row) => row.topics.join(", "), isFlexible: true },
  {
    title: "Delayed",
    value: (row) => (row.delayed === null ? "-" : formatCount(row.delayed)),
    align: "right",
  },
  { title: "Failed", value: (row) => countText(row, "failed"), align: "right" },
  { title: "Suspended", value: (row) => delayTexts(row, formatCount).suspended, align: "right" },
];

/** Resolves to the count of each topic. The other figures are still of use without them. */
async function countDelayed(
  { signal, terminal }: CommandContext,
  admin: Admin,
): Promise<DelayedCounts> {
  try {
    return (await admin.scheduled.list({ limit: 0, signal, timeoutMs: COUNT_TIMEOUT_MS })).counts;
  } catch (error) {
    signal.throwIfAborted();
    terminal.note(`The delayed jobs could not be counted: ${escapeControls(reasonOf(error))}`);
    return null;
  }
}

/** Only a queue that has its topic's name has a known dead-letter topic. */
async function countFailed(
  { signal, terminal }: CommandContext,
  client: ClusterClient,
  { queue, topics, upperBounds = [] }: Omit<Row, "failed">,
): Promise<Pick<Row, "failed" | "upperBounds">> {
  if (!topics.includes(queue)) {
    return { failed: null };
  }
  const context = { client, timeoutMs: COUNT_TIMEOUT_MS, isIdleTimeout: true };
  try {
    const counts = await countJobs({ context, groupId: queue, options: { signal } }, queue);
    return {
      failed: counts.failed ?? null,
      ...(counts.unreadFailed !== undefined && { upperBounds: [...upperBounds, "failed"] }),
    };
  } catch (error) {
    signal.throwIfAborted();
    terminal.note(
      `The failed jobs of ${queue} could not be counted: ${escapeControls(reasonOf(error))}`,
    );
    return { failed: null };
  }
}

async function rowOf(
  { signal }: CommandContext,
  { admin, client }: { readonly admin: Admin; readonly client: ClusterClient },
  group: GroupListing,
  counts: DelayedCounts,
): Promise<Omit<Row, "failed">> {
  const { groupId: queue, memberCount: workers } = group;
  const [settings, partitions] = await Promise.all([
    admin.queues.settings(queue, { signal }),
    admin.describeQueue(queue, { signal }),
  ]);
  const total = (state: "waiting" | "running"): number =>
    partitions.reduce((sum, each) => sum + each[state], 0);
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  const context = { client, timeoutMs: COUNT_TIMEOUT_MS };
  const delayed = counts && (await sumDelayed(context, { counts, topics }, { signal }));
  return {
    queue,
    ...settings,
    workers,
    waiting: total("waiting"),
    ...(partitions.some(({ unreadWaiting }) => unreadWaiting) && { upperBounds: ["waiting"] }),
    running: total("running"),
    ...delaysOf(partitions),
    topics,
    delayed: delayed ?? null,
  };
}

async function listQueues(context: CommandContext, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const rows = await withAdmin(context, options, async (admin, client) => {
    const queues = (await admin.listGroups({ signal })).filter(({ type }) => type === "share");
    const delayed = await countDelayed(context, admin);
    return await mapBounded(queues, async (group) => {
      const row = await rowOf(context, { admin, client }, group, delayed);
      return { ...row, ...(await countFailed(context, client, row)) };
    });
  });
  if (options.json) {
    terminal.out(jsonText(rows.map(settingsJson)));
  } else {
    printList(terminal, options, rows, columns, "There is no queue. Its first worker creates one.");
  }
}

export const queuesListCommand: Definition = (command) =>
  command.clientOptions().examples(["millrace queues list"]).runs(listQueues);
