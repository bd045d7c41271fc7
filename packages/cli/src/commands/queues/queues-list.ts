// `millrace queues list`: each queue with its jobs and settings.

import { Admin, type GroupListing, type QueueSettings } from "@millrace/client-admin";
import { mapBounded } from "@millrace/client-admin/internal";
import { Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { formatRateLimit } from "./rate-limit.js";

type Options = ClientOptions & OutputOptions;

interface Row extends QueueSettings {
  readonly queue: string;
  readonly workers: number;
  readonly waiting: number;
  readonly running: number;
  readonly retrying: number;
  readonly topics: readonly string[];
}

const columns: readonly Column<Row>[] = [
  { title: "Queue", value: (row) => escapeControls(row.queue) },
  { title: "State", value: (row) => (row.paused ? "paused" : "active") },
  { title: "Limit", value: (row) => (row.rateLimit ? formatRateLimit(row.rateLimit) : "-") },
  { title: "Workers", value: (row) => formatCount(row.workers), align: "right" },
  { title: "Waiting", value: (row) => formatCount(row.waiting), align: "right" },
  { title: "Running", value: (row) => formatCount(row.running), align: "right" },
  { title: "Retrying", value: (row) => formatCount(row.retrying), align: "right" },
  { title: "Topics", value: (row) => row.topics.join(", "), isFlexible: true },
];

async function rowOf({ signal }: CommandContext, admin: Admin, group: GroupListing): Promise<Row> {
  const { groupId: queue, memberCount: workers } = group;
  const [settings, partitions] = await Promise.all([
    admin.queues.settings(queue, { signal }),
    admin.describeQueue(queue, { signal }),
  ]);
  const total = (state: "waiting" | "running" | "delayed"): number =>
    partitions.reduce((sum, each) => sum + each[state], 0);
  return {
    queue,
    ...settings,
    workers,
    waiting: total("waiting"),
    running: total("running"),
    retrying: total("delayed"),
    topics: [...new Set(partitions.map(({ topic }) => topic))],
  };
}

async function listQueues(context: CommandContext, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const rows = await withClient(context, options, async (client) => {
    const admin = new Admin({ client });
    const queues = (await admin.listGroups({ signal })).filter(({ type }) => type === "share");
    return await mapBounded(queues, (group) => rowOf(context, admin, group));
  });
  if (options.json) {
    terminal.out(jsonText(rows));
  } else if (rows.length === 0) {
    terminal.note("There is no queue. Its first worker creates one.");
  } else {
    terminal.out(renderTable(rows, columns, { colors: terminal.colors, width: terminal.columns }));
  }
}

export function queuesListCommand(context: CommandContext): Command {
  const command = new Command("list")
    .description("list queues with their jobs, pause and rate limit")
    .action((options: Options) => listQueues(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace queues list"]);
}
