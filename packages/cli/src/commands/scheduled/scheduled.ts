// `millrace scheduled list` and `get`: the delayed records that wait for their time.

import { Admin, type ScheduledRecord } from "@millrace/client-admin";
import { LISTED_SCHEDULED_MAX } from "@millrace/protocol/internal";
import { Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { parsePositiveCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount, formatTimestamp } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { notWaiting } from "./scheduled-changes.js";

type Options = ClientOptions & OutputOptions;

const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString();

const columns: readonly Column<ScheduledRecord>[] = [
  { title: "Id", value: (row) => row.id },
  { title: "RecordId", value: (row) => escapeControls(row.recordId ?? "-") },
  { title: "DeliverAt", value: (row) => formatTimestamp(row.deliverAt) },
  { title: "Topic", value: (row) => row.topic },
  { title: "Partition", value: (row) => String(row.partition), align: "right" },
  { title: "Key", value: (row) => escapeControls(textOf(row.key) ?? "-"), isFlexible: true },
  { title: "Value", value: (row) => escapeControls(textOf(row.value) ?? "-"), isFlexible: true },
];

const rowOf = (row: ScheduledRecord): object => ({
  ...row,
  key: textOf(row.key),
  value: textOf(row.value),
});

function tableOf({ terminal }: CommandContext, records: readonly ScheduledRecord[]): string {
  const hasIds = records.some(({ recordId }) => recordId !== undefined);
  const shown = columns.filter(({ title }) => hasIds || title !== "RecordId");
  return renderTable(records, shown, { colors: terminal.colors, width: terminal.columns });
}

async function listScheduled(
  context: CommandContext,
  topic: string | undefined,
  options: Options & { readonly max: number },
): Promise<void> {
  const { signal, terminal } = context;
  const records: ScheduledRecord[] = [];
  const total = await withClient(context, options, async (client) => {
    const { scheduled } = new Admin({ client });
    for (;;) {
      const limit = Math.min(options.max - records.length, LISTED_SCHEDULED_MAX);
      const page = await scheduled.list({ topic, limit, after: records.at(-1), signal });
      records.push(...page.records);
      if (page.records.length < limit || records.length === options.max) {
        return [...page.counts.values()].reduce((sum, count) => sum + count, 0);
      }
    }
  });
  if (options.json) {
    terminal.out(jsonText({ total, records: records.map(rowOf) }));
  } else if (records.length === 0) {
    terminal.note("No delayed record is waiting.");
  } else {
    terminal.out(tableOf(context, records));
    if (total > records.length) {
      terminal.note(
        `The next ${formatCount(records.length)} of ${formatCount(total)}; --max shows more.`,
      );
    }
  }
}

async function getScheduled(
  context: CommandContext,
  recordId: string,
  options: Options & { readonly topic: string },
): Promise<void> {
  const { signal, terminal } = context;
  const record = await withClient(context, options, (client) =>
    new Admin({ client }).scheduled.get({ topic: options.topic, recordId }, { signal }),
  );
  if (record === undefined) {
    throw notWaiting([recordId]);
  }
  terminal.out(options.json ? jsonText(rowOf(record)) : tableOf(context, [record]));
}

export function scheduledListCommand(context: CommandContext): Command {
  const command = new Command("list")
    .description("list delayed records, the next first")
    .argument("[topic]", "only the records for this topic")
    .option(
      "-n, --max <n>",
      "show this many records, each with its first 256 bytes",
      parsePositiveCount,
      100,
    )
    .action((topic: string | undefined, options: Options & { readonly max: number }) =>
      listScheduled(context, topic, options),
    );
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace scheduled list",
    "millrace scheduled list emails --max 10",
  ]);
}

export function scheduledGetCommand(context: CommandContext): Command {
  const command = new Command("get")
    .description("show the delayed record that has a record id")
    .argument("<record-id>", "the id that its sender gave it")
    .requiredOption("--topic <topic>", "the record's topic")
    .action((recordId: string, options: Options & { readonly topic: string }) =>
      getScheduled(context, recordId, options),
    );
  addClientOptions(command, context);
  return addExamples(command, ["millrace scheduled get --topic emails remind-17"]);
}
