// `millrace topics trim NAME`: permanently deletes the oldest records of one partition, or of all.

import type { Admin, RecordDeletion } from "@millrace/client-admin";
import { parseOffset } from "@millrace/client-core/internal";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { asArgument, parsePartitions } from "../../parse.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { noteTable, printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { withAdmin } from "../../with-admin.js";

type TrimPosition = number | "end";

interface TrimOptions extends ClientOptions {
  readonly partition?: readonly number[];
  readonly before: TrimPosition;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

interface TrimPlan {
  readonly partition: number;
  /** The first readable offset now. */
  readonly startOffset: number;
  /** ... and from then on. */
  readonly newStartOffset: number;
  readonly endOffset: number;
  readonly deletedOffsets: number;
}

const columns: readonly Column<TrimPlan>[] = [
  { title: "Partition", value: (row) => String(row.partition), align: "right" },
  { title: "StartOffset", value: (row) => String(row.startOffset), align: "right" },
  { title: "NewStartOffset", value: (row) => String(row.newStartOffset), align: "right" },
  { title: "EndOffset", value: (row) => String(row.endOffset), align: "right" },
  { title: "Deleted", value: (row) => formatCount(row.deletedOffsets), align: "right" },
];

function parseTrimPosition(text: string): TrimPosition {
  return text === "end" ? text : asArgument(() => parseOffset(text));
}

/** Returns the ranges that trimming would delete at the current offsets. */
async function planTrim(
  { signal }: CommandContext,
  admin: Admin,
  topic: string,
  options: TrimOptions,
): Promise<readonly TrimPlan[]> {
  const partitions = options.partition;
  const starts = await admin.listOffsets(topic, "earliest", { partitions, signal });
  const ends = await admin.listOffsets(topic, "latest", { partitions, signal });
  if (partitions === undefined && options.before !== "end" && starts.length > 1) {
    throw usageError(
      `${topic} has ${starts.length} partitions, and an offset means something else in each.`,
      "Add --partition P, or use --before end for all of them.",
    );
  }
  return starts.map(({ partition, offset }, index) => {
    const startOffset = offset ?? 0;
    const endOffset = ends[index]?.offset ?? startOffset;
    const wanted = options.before === "end" ? endOffset : options.before;
    if (wanted > endOffset) {
      throw new CliError(`Partition ${partition} of ${topic} ends at offset ${endOffset}.`, {
        code: "OFFSET_OUT_OF_RANGE",
        hint: "--before takes an offset up to there, or end.",
      });
    }
    const newStartOffset = Math.max(startOffset, wanted);
    const deletedOffsets = newStartOffset - startOffset;
    return { partition, startOffset, newStartOffset, endOffset, deletedOffsets };
  });
}

async function trim(context: CommandContext, topic: string, options: TrimOptions): Promise<void> {
  const { terminal } = context;
  await withAdmin(context, options, async (admin) => {
    const plan = await planTrim(context, admin, topic, options);
    const total = plan.reduce((sum, row) => sum + row.deletedOffsets, 0);
    const isDryRun = options.dryRun === true;
    if (!isDryRun && total > 0 && options.yes !== true) {
      if (terminal.isInteractive) {
        noteTable(terminal, plan, columns);
      }
      const question = `Permanently delete ${formatCount(total)} offsets of ${topic}?`;
      if (!(await isConfirmed(context, options, question, "deleted"))) {
        return;
      }
    }
    const done = isDryRun ? plan : await applyPlan(context, admin, topic, plan);
    if (options.json) {
      terminal.out(jsonText({ topic, applied: !isDryRun, partitions: done }));
      return;
    }
    printTable(terminal, done, columns);
    if (isDryRun) {
      terminal.note(`${formatCount(total)} offsets would go; nothing was deleted (--dry-run).`);
    }
  });
}

/** @returns the plan with the start offsets that the broker answered */
async function applyPlan(
  { signal }: CommandContext,
  admin: Admin,
  topic: string,
  plan: readonly TrimPlan[],
): Promise<readonly TrimPlan[]> {
  const deletions: RecordDeletion[] = plan
    .filter((row) => row.deletedOffsets > 0)
    .map((row) => ({ partition: row.partition, beforeOffset: row.newStartOffset }));
  if (deletions.length === 0) {
    return plan;
  }
  const deleted = await admin.deleteRecords(topic, deletions, { signal });
  const starts = new Map(deleted.map((row) => [row.partition, row.lowWatermark]));
  return plan.map((row) => {
    const newStartOffset = starts.get(row.partition) ?? row.newStartOffset;
    return { ...row, newStartOffset, deletedOffsets: newStartOffset - row.startOffset };
  });
}

export const topicsTrimCommand: Definition = (command) =>
  command
    .argument("<name>", "an existing topic")
    .requiredOption("--before <offset>", "the first offset to keep, or end", parseTrimPosition)
    .option("-p, --partition <list>", "these partitions: 0 or 0,2,5-7", parsePartitions)
    .option("-y, --yes", "do not ask")
    .option("--dry-run", "show what would go, and delete nothing")
    .clientOptions()
    .examples([
      "millrace topics trim orders --partition 0 --before 5000 --dry-run",
      "millrace topics trim orders --before end --yes",
    ])
    .runs(trim);
