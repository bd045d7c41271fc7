// `millrace topics trim NAME`: permanently deletes the oldest records of one partition, or of all.

import type { Admin, OffsetSpec, PartitionOffset, RecordDeletion } from "@millrace/client-admin";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { type Before, parseBefore, parsePartitions } from "../../parse.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { showRemoval } from "../../terminal/removal.js";
import { noteTable, printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { withAdmin } from "../../with-admin.js";

interface TrimOptions extends ClientOptions {
  readonly partition?: readonly number[];
  readonly before: Before;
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

/** Returns the first offset to keep in each partition. Null stands for its end. */
async function offsetsAt(
  position: Before,
  ends: readonly PartitionOffset[],
  list: (at: OffsetSpec) => Promise<readonly PartitionOffset[]>,
): Promise<readonly (number | null)[]> {
  if (position === "latest" || typeof position === "number") {
    return ends.map(() => (position === "latest" ? null : position));
  }
  if (position === "earliest" || "timestamp" in position) {
    // A record that has arrived since the ends were listed lies beyond them.
    return (await list(position)).map(({ offset }, index) =>
      offset === null ? null : Math.min(offset, ends[index]?.offset ?? 0),
    );
  }
  return ends.map(({ offset }) => (offset ?? 0) - position.last);
}

/** Returns the ranges that trimming would delete at the current offsets. */
async function planTrim(
  { signal }: CommandContext,
  admin: Admin,
  topic: string,
  options: TrimOptions,
): Promise<readonly TrimPlan[]> {
  const { before, partition: partitions } = options;
  const list = (at: OffsetSpec): Promise<readonly PartitionOffset[]> =>
    admin.listOffsets(topic, at, { partitions, signal });
  const starts = await list("earliest");
  const ends = await list("latest");
  if (partitions === undefined && typeof before === "number" && starts.length > 1) {
    throw usageError(
      `${topic} has ${starts.length} partitions, and an offset means something else in each.`,
      "Add --partition P, or name a time, as in --before 7d.",
    );
  }
  const kept = await offsetsAt(before, ends, list);
  return starts.map(({ partition, offset }, index) => {
    const startOffset = offset ?? 0;
    const endOffset = ends[index]?.offset ?? startOffset;
    const wanted = kept[index] ?? endOffset;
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
  await withAdmin(context, options, async (admin, client) => {
    const plan = await planTrim(context, admin, topic, options);
    const total = plan.reduce((sum, row) => sum + row.deletedOffsets, 0);
    const isDryRun = options.dryRun === true;
    const starts = new Map(plan.map((row) => [row.partition, row.newStartOffset]));
    const { before } = options;
    if (typeof before === "object" && "timestamp" in before && before.timestamp > Date.now()) {
      terminal.note("--before names a time in the future, so the newest records go too.");
    }
    await showRemoval(context, client, { kind: "trim", topic, starts });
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
    .requiredOption(
      "--before <position>",
      "the first record to keep: an offset, end, last:N, 7d (back from now), or a date",
      parseBefore,
    )
    .option("-p, --partition <list>", "these partitions: 0 or 0,2,5-7", parsePartitions)
    .option("-y, --yes", "do not ask")
    .option("--dry-run", "show what would go, and delete nothing")
    .clientOptions()
    .examples([
      "millrace topics trim orders --partition 0 --before 5000 --dry-run",
      "millrace topics trim orders --before end --yes",
    ])
    .runs(trim);
