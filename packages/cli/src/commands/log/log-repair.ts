// `millrace log repair DIR --topic-partition T-P`: shows what of a damaged log would be set aside;
// `--apply` does it.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { counted, silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { rememberOwner } from "@millrace/server/internal";
import { type RepairedRange, type RepairReport, repairLog, VOTE_FILE } from "@millrace/storage";
import { InvalidArgumentError } from "commander";
import { CliError } from "../../cli-error.js";
import type { Definition, OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { formatBytes } from "../../terminal/numbers.js";
import { noteTable, printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";

/** Its records are the topics themselves. */
const METADATA_TOPIC = "__cluster_metadata";

interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

interface RepairCommandOptions extends OutputOptions {
  readonly topicPartition: TopicPartition;
  readonly apply?: boolean;
  readonly yes?: boolean;
  readonly onlyCopy?: boolean;
}

/** The last dash separates: topic names may hold dashes. */
function parseTopicPartition(text: string): TopicPartition {
  const match = /^([A-Za-z0-9._-]{1,249})-(\d{1,9})$/.exec(text);
  if (match === null) {
    throw new InvalidArgumentError("Expected TOPIC-PARTITION, such as orders-0.");
  }
  return { topic: match[1] ?? "", partition: Number(match[2]) };
}

const columns: readonly Column<RepairedRange>[] = [
  { title: "Segment", value: (row) => row.segment },
  { title: "Byte", value: (row) => String(row.position), align: "right" },
  { title: "Size", value: (row) => formatBytes(row.sizeBytes), align: "right" },
  { title: "FirstOffset", value: (row) => String(row.firstOffset), align: "right" },
  { title: "LastOffset", value: (row) => String(row.lastOffset), align: "right" },
  { title: "Problem", value: (row) => row.problem, isFlexible: true, isOptional: true },
];

function printWithoutDamage({ terminal }: CommandContext, report: RepairReport): void {
  const name = `${report.topic}-${report.partition}`;
  const done = terminal.colors.green("✓");
  if (report.quarantine === undefined) {
    terminal.out(`${done} ${name} needs no repair.`);
  } else if (report.applied) {
    terminal.out(`${done} ${name} is no longer quarantined.`);
  } else {
    terminal.note(
      `${name}: every batch can be read, but it is quarantined (${report.quarantine}); --apply ends that.`,
    );
  }
}

/** Warns of the losses in the metadata log that the table of ranges does not show. */
function warnOfMetadata({ terminal }: CommandContext, { topic, ranges }: RepairReport): void {
  if (topic === METADATA_TOPIC && ranges.length > 0) {
    terminal.note(
      "These offsets hold the topics themselves. The broker will not know those that were created there, and renames the directories of their partitions to end in -stray. In a cluster, start the brokers instead, and this one fetches the metadata again. On a single broker, put the log back from a backup if there is one.",
    );
  }
}

/** Raft compares only offsets and epochs, so it would take the repaired log for the others' equal. */
function assertNoOtherVoters(
  path: string,
  { onlyCopy, topicPartition }: RepairCommandOptions,
): void {
  const hasVoted = existsSync(join(path, `${METADATA_TOPIC}-0`, VOTE_FILE));
  if (topicPartition.topic === METADATA_TOPIC && hasVoted && onlyCopy !== true) {
    throw new CliError(
      "This broker belongs to a cluster. A repair would give it other metadata than the other brokers have, and that can delete records on all of them. Nothing was changed.",
      {
        hint: "Start this broker and the others: it fetches the metadata again by itself. Only if no other voter exists, or all are permanently lost, repeat the command with --only-copy.",
      },
    );
  }
}

/** Whether there is something that a repair would do. */
function isDue({ quarantine, ranges }: RepairReport): boolean {
  return ranges.length > 0 || quarantine !== undefined;
}

function printReport(context: CommandContext, report: RepairReport): void {
  const { terminal } = context;
  const { colors } = terminal;
  const name = `${report.topic}-${report.partition}`;
  if (report.ranges.length === 0) {
    printWithoutDamage(context, report);
    return;
  }
  printTable(terminal, report.ranges, columns);
  const lost = counted(report.lostOffsets, "offset");
  if (!report.applied) {
    terminal.note(
      `${name}: ${lost} cannot be read. Nothing was changed; --apply sets the damaged bytes aside and skips them.`,
    );
    return;
  }
  terminal.out("");
  for (const { savedAs } of report.ranges) {
    terminal.out(savedAs === undefined ? "  (no bytes to save)" : `  saved ${savedAs}`);
  }
  terminal.out(
    `${colors.green("✓")} ${name} is repaired without ${lost}. The other records keep their offsets.`,
  );
  if (report.lostOffsets > 0) {
    terminal.note(
      "If a lost offset held a transaction's marker, check the records of that transaction: it now ends as its producer's next one does.",
    );
  }
}

async function repair(
  context: CommandContext,
  path: string,
  options: RepairCommandOptions,
): Promise<void> {
  const { terminal } = context;
  const runtime = createNodeRuntime({ logger: silentLogger });
  const restoreOwner = await rememberOwner(path);
  const run = (apply: boolean) =>
    repairLog({ runtime, path, ...options.topicPartition, apply }).finally(restoreOwner);
  const plan = await run(false);
  const isWanted = options.apply === true && isDue(plan);
  if (isWanted) {
    assertNoOtherVoters(path, options);
  }
  if (options.json !== true) {
    warnOfMetadata(context, plan);
  }
  if (isWanted && plan.ranges.length > 0 && options.yes !== true) {
    if (terminal.isInteractive) {
      noteTable(terminal, plan.ranges, columns);
    }
    const question = `Give up ${counted(plan.lostOffsets, "offset")}, with the bytes copied aside?`;
    if (!(await isConfirmed(context, options, question, "changed"))) {
      return;
    }
  }
  const report = isWanted ? await run(true) : plan;
  if (options.json) {
    terminal.out(jsonText(report));
  } else {
    printReport(context, report);
  }
  // As `log verify`: what was checked is not in order, and still is not.
  context.exitCode = isDue(report) && !report.applied ? exitCodes.FAILURE : exitCodes.OK;
}

export const logRepairCommand: Definition = (command) =>
  command
    .argument("<dir>", "the data directory; with --apply its broker must be stopped")
    .requiredOption("--topic-partition <name>", "which log: orders-0", parseTopicPartition)
    .option("--apply", "do it; without this the command only shows what would be done")
    .option("--only-copy", "repair a cluster's metadata, because no other voter has them")
    .option("-y, --yes", "do not ask")
    .jsonOption()
    .examples([
      "millrace log repair ./millrace-data --topic-partition orders-0",
      "millrace log repair ./millrace-data --topic-partition orders-0 --apply --yes",
    ])
    .runs(repair);
