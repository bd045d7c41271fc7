// `millrace scheduled ...`: the delayed records that wait for their time.

import { Admin, type ScheduledRecord } from "@millrace/client-admin";
import { quoteInput } from "@millrace/client-core/internal";
import { LISTED_SCHEDULED_MAX, parseScheduleId } from "@millrace/protocol/internal";
import { Command } from "commander";
import { CliError, usageError } from "../../cli-error.js";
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
import { counted, formatCount, formatTimestamp } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";

type Options = ClientOptions & OutputOptions;

const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString();

const columns: readonly Column<ScheduledRecord>[] = [
  { title: "Id", value: (row) => row.id },
  { title: "DeliverAt", value: (row) => formatTimestamp(row.deliverAt) },
  { title: "Topic", value: (row) => row.topic },
  { title: "Partition", value: (row) => String(row.partition), align: "right" },
  { title: "Key", value: (row) => escapeControls(textOf(row.key) ?? "-"), isFlexible: true },
  { title: "Value", value: (row) => escapeControls(textOf(row.value) ?? "-"), isFlexible: true },
];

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
    const rows = records.map((row) => ({ ...row, key: textOf(row.key), value: textOf(row.value) }));
    terminal.out(jsonText({ total, records: rows }));
  } else if (records.length === 0) {
    terminal.note("No delayed record is waiting.");
  } else {
    terminal.out(
      renderTable(records, columns, { colors: terminal.colors, width: terminal.columns }),
    );
    if (total > records.length) {
      terminal.note(
        `The next ${formatCount(records.length)} of ${formatCount(total)}; --max shows more.`,
      );
    }
  }
}

async function cancelScheduled(
  context: CommandContext,
  ids: readonly string[],
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  const malformed = ids.find((id) => parseScheduleId(id) === undefined);
  if (malformed !== undefined) {
    throw usageError(
      `Expected the id of a delayed record, such as 2-17, got ${quoteInput(malformed)}.`,
    );
  }
  const cancelled: string[] = [];
  const missing: string[] = [];
  try {
    await withClient(context, options, async (client) => {
      const { scheduled } = new Admin({ client });
      for (const id of new Set(ids)) {
        ((await scheduled.cancel(id, { signal })) ? cancelled : missing).push(id);
      }
    });
  } finally {
    terminal.out(
      options.json
        ? jsonText({ cancelled, missing })
        : `Cancelled ${counted(cancelled.length, "delayed record")}.`,
    );
  }
  if (missing.length > 0) {
    throw new CliError(`No delayed record waits under ${missing.join(", ")}.`, {
      hint: "It is delivered or was cancelled before. See: millrace scheduled list",
    });
  }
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

export function scheduledCancelCommand(context: CommandContext): Command {
  const command = new Command("cancel")
    .description("cancel delayed records before they are due")
    .argument("<id...>", "the ids that `send` or `millrace scheduled list` gave")
    .action((ids: string[], options: Options) => cancelScheduled(context, ids, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace scheduled cancel 2-17"]);
}
