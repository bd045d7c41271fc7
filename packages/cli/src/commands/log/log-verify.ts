// `millrace log verify DIR`: every batch and index below a data directory, read and checked; a
// table of findings; exit code 1 when something is damaged.

import { relative, resolve } from "node:path";
import { counted } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { type Finding, type VerifiedLog, verifyDirectory } from "@millrace/storage";
import { CliError } from "../../cli-error.js";
import type { Definition, OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { jsonText } from "../../terminal/json.js";
import { formatBytes, formatCount } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import { printTable } from "../../terminal/results.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";

/** One damaged disk can hold millions; of further ones only the number is kept. */
const FINDINGS_MAX = 1000;

const logColumns: readonly Column<VerifiedLog>[] = [
  { title: "Partition", value: (row) => escapeControls(row.directory), isFlexible: true },
  { title: "Segments", value: (row) => formatCount(row.segments), align: "right" },
  { title: "Batches", value: (row) => formatCount(row.batches), align: "right" },
  { title: "Records", value: (row) => formatCount(row.records), align: "right" },
  { title: "Size", value: (row) => formatBytes(row.sizeBytes), align: "right" },
  {
    title: "Offsets",
    value: (row) => (row.firstOffset < 0 ? "empty" : `${row.firstOffset}..${row.lastOffset}`),
    align: "right",
  },
];

interface Verified {
  readonly logs: VerifiedLog[];
  /** The first of them. */
  readonly findings: Finding[];
  damaged: number;
  /** The findings that the broker repairs automatically. */
  warnings: number;
}

async function verifyAll({ terminal, signal }: CommandContext, path: string): Promise<Verified> {
  const verified: Verified = { logs: [], findings: [], damaged: 0, warnings: 0 };
  const progress = new Progress({ terminal, label: "verifying", format: formatBytes });
  let done = 0;
  const onProgress = (bytes: number): void => {
    signal.throwIfAborted();
    done += bytes;
    progress.update(done);
  };
  try {
    for await (const item of verifyDirectory(createNodeRuntime(), { path, onProgress })) {
      if (item.kind === "log") {
        verified.logs.push(item.log);
        continue;
      }
      verified[item.finding.severity === "damage" ? "damaged" : "warnings"] += 1;
      if (verified.findings.length < FINDINGS_MAX) {
        verified.findings.push(item.finding);
      }
    }
  } finally {
    progress.stop();
  }
  return verified;
}

/** `root`: what the paths of the findings are shown without. */
function printFindings(context: CommandContext, verified: Verified, root: string): void {
  const { terminal } = context;
  const { colors } = terminal;
  const columns: readonly Column<Finding>[] = [
    {
      title: "Severity",
      value: (row) => severityOf(row),
      paint: (text, row) => (row.severity === "damage" ? colors.red(text) : colors.yellow(text)),
    },
    {
      title: "File",
      value: (row) => escapeControls(relative(root, row.path)),
      isFlexible: true,
    },
    { title: "Byte", value: (row) => String(row.position ?? "-"), align: "right" },
    { title: "Offset", value: (row) => String(row.offset ?? "-"), align: "right" },
    { title: "Problem", value: (row) => row.problem },
  ];
  terminal.out("");
  terminal.out(renderTable(verified.findings, columns, { colors }));
  const unseen = verified.damaged + verified.warnings - verified.findings.length;
  if (unseen > 0) {
    terminal.out(`... and ${formatCount(unseen)} more: the first ${FINDINGS_MAX} are shown.`);
  }
}

const severityOf = ({ severity }: Finding): "damage" | "warning" =>
  severity === "damage" ? "damage" : "warning";

function printSummary({ terminal }: CommandContext, { damaged, warnings }: Verified): void {
  const also = warnings === 0 ? "" : ` (${counted(warnings, "warning")})`;
  terminal.out("");
  if (damaged === 0) {
    terminal.out(`${terminal.colors.green("No damage found.")}${also}`);
    return;
  }
  terminal.out(`${terminal.colors.red(`${counted(damaged, "damaged place")} found.`)}${also}`);
  terminal.out(
    "Copy the directory before anything else touches it; records outside the damage are readable.",
  );
  terminal.out(
    "If another broker has an in-sync replica, just start this one: it is refilled. Otherwise `millrace log repair` sets the damage aside, so that the partition serves again.",
  );
}

async function verify(
  context: CommandContext,
  directory: string,
  options: OutputOptions,
): Promise<void> {
  const root = resolve(directory);
  const verified = await verifyAll(context, root);
  const { logs, findings, damaged, warnings } = verified;
  if (logs.length === 0) {
    throw new CliError(`There is no log in ${directory}.`, {
      exitCode: exitCodes.NO_INPUT,
      hint: "Name a data directory, or one partition in it: ./millrace-data/orders-0",
    });
  }
  context.exitCode = damaged === 0 ? exitCodes.OK : exitCodes.FAILURE;
  const { terminal } = context;
  if (options.json) {
    const shown = findings.map(({ path, ...finding }) => {
      return { ...finding, severity: severityOf({ path, ...finding }), file: relative(root, path) };
    });
    terminal.out(
      jsonText({ directory: root, damaged, warnings, partitions: logs, findings: shown }),
    );
    return;
  }
  printTable(terminal, logs, logColumns);
  if (findings.length > 0) {
    printFindings(context, verified, root);
  }
  printSummary(context, verified);
}

export const logVerifyCommand: Definition = (command) =>
  command
    .argument("<dir>", "a data directory, or one partition's directory in it")
    .jsonOption()
    .examples([
      "millrace log verify ./millrace-data",
      "millrace log verify ./millrace-data/orders-0 --json",
    ])
    .runs(verify);
