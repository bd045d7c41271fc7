// `millrace scheduled list` and `get`: the delayed records that wait for their time.

import type { ScheduledRecord } from "@millrace/client-admin";
import { LISTED_SCHEDULED_MAX } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parsePositiveCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount, formatTimestamp } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { notWaiting } from "./scheduled-changes.js";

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
  options: ClientOptions & { readonly max: number },
): Promise<void> {
  const { signal, terminal } = context;
  const records: ScheduledRecord[] = [];
  const total = await withAdmin(context, options, async ({ scheduled }) => {
    for (;;) {
      const limit = Math.min(options.max - records.length, LISTED_SCHEDULED_MAX);
      const page = await scheduled.list({ topic, limit, after: records.at(-1), signal });
      records.push(...page.records);
      if (page.records.length < limit || records.length === options.max) {
        if (page.unlisted) {
          terminal.note(
            `The list lacks ${counted(page.unlisted, "record")} behind an open transaction; millrace transactions list shows it.`,
          );
        }
        return [...page.counts.values()].reduce((sum, count) => sum + count, 0);
      }
    }
  });
  if (options.json) {
    terminal.out(jsonText({ total, records: records.map(rowOf) }));
  } else if (total === 0) {
    terminal.note("No delayed record is waiting.");
  } else {
    terminal.out(tableOf(context, records));
    if (total > records.length && records.length === options.max) {
      terminal.note(
        `The next ${formatCount(records.length)} of ${formatCount(total)}; --max shows more.`,
      );
    }
  }
}

async function getScheduled(
  context: CommandContext,
  recordId: string,
  options: ClientOptions & { readonly topic: string },
): Promise<void> {
  const { signal, terminal } = context;
  const record = await withAdmin(context, options, (admin) =>
    admin.scheduled.get({ topic: options.topic, recordId }, { signal }),
  );
  if (record === undefined) {
    throw notWaiting([recordId]);
  }
  terminal.out(options.json ? jsonText(rowOf(record)) : tableOf(context, [record]));
}

export const scheduledListCommand: Definition = (command) =>
  command
    .argument("[topic]", "only the records for this topic")
    .option(
      "-n, --max <n>",
      "show this many records, each with its first 256 bytes",
      parsePositiveCount,
      100,
    )
    .clientOptions()
    .examples(["millrace scheduled list", "millrace scheduled list emails --max 10"])
    .runs(listScheduled);

export const scheduledGetCommand: Definition = (command) =>
  command
    .argument("<record-id>", "the id that its sender gave it")
    .requiredOption("--topic <topic>", "the record's topic")
    .clientOptions()
    .examples(["millrace scheduled get --topic emails remind-17"])
    .runs(getScheduled);
