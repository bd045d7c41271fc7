// `millrace restore URL --data-dir DIR`: writes a new cluster's data directory from a backup.

import { loadBackups, type RestoreReport } from "@millrace/broker";
import { isMillraceError, pasteable } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { hideFromGit, rememberOwner } from "@millrace/server/internal";
import { InvalidArgumentError } from "commander";
import { CliError } from "../../cli-error.js";
import type { Definition, OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatBytes } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import { escapeControls } from "../../terminal/text.js";
import {
  atOption,
  clusterOption,
  type SourceOptions,
  shortfallText,
  timeText,
  withSource,
} from "./backup-source.js";

interface Options extends OutputOptions, SourceOptions {
  readonly dataDir: string;
  readonly nodeId?: number;
  readonly topic?: string;
  readonly allowDamage?: boolean;
}

function parseNodeId(text: string): number {
  if (!/^\d{1,9}$/.test(text)) {
    throw new InvalidArgumentError("Expected a broker's id, such as 1.");
  }
  return Number(text);
}

function describe({ terminal }: CommandContext, report: RestoreReport, path: string): void {
  const { abortedTransactions: aborted, droppedMirrors, loweredOffsets: lowered } = report;
  const done = `Restored ${counted(report.topics.length, "topic")} (${formatBytes(report.sizeBytes)}) as the new cluster ${report.clusterId}.`;
  const missing = [
    `Records acknowledged after ${timeText(report.timeMs)} may be missing.`,
    report.isOneMoment
      ? "All partitions end at one moment, so transactions are whole."
      : "The backup is no single moment: a transaction may be restored in part, and stream applications may need `millrace streams reset`.",
    ...(report.isResumed
      ? ["The restore continued an earlier attempt, with that one's backup."]
      : []),
    ...report.missing.map(shortfallText),
    ...report.rebuiltManifests.map((damage) => `A manifest was rebuilt without a loss: ${damage}.`),
    ...(aborted > 0 ? [`Open transactions were aborted: ${aborted}.`] : []),
    ...(lowered > 0 ? [`Group offsets were lowered to a partition's end: ${lowered}.`] : []),
    ...droppedMirrors.map((name) => `The mirror ${name} is not restored; its topics are writable.`),
    "Each partition has one replica until other brokers join; min.insync.replicas and tokens are not restored.",
    "The new cluster makes no backups and tiers nothing until you set remote.storage.url.",
    "A backup has no flags and no TLS keys: repeat --nodes and --secure, and put the old tls/ folder back.",
  ];
  const settings = Object.entries(report.settings).flatMap((entry) => ["--set", entry.join("=")]);
  const start = pasteable`millrace start --data-dir ${path} ${settings}`;
  terminal.out(`${terminal.colors.green("✓")} ${done}`);
  for (const line of [...missing, `Start it with the old settings: ${start}`]) {
    terminal.out(`  ${escapeControls(line)}`);
  }
}

async function restore(context: CommandContext, url: string, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const { allowDamage: allowsDamage, at: atMs, cluster: clusterId, dataDir: path, topic } = options;
  const { findBackup, restoreBackup } = await loadBackups();
  const restoreOwner = await rememberOwner(path);
  let progress: Progress | undefined;
  const onProgress = (doneBytes: number, total: number): void => {
    signal.throwIfAborted();
    progress ??= new Progress({ terminal, label: "Restoring", total, format: formatBytes });
    progress.update(doneBytes);
  };
  try {
    const report = await withSource(context, url, async ({ runtime, store }) => {
      const backup = await findBackup(store, runtime, { clusterId, atMs, topic });
      return await restoreBackup(backup, {
        runtime,
        path,
        atMs,
        nodeId: options.nodeId,
        topic,
        allowsDamage,
        onProgress,
      });
    }).finally(async () => {
      progress?.stop();
      await hideFromGit(path);
    });
    if (options.json) {
      terminal.out(jsonText(report));
    } else {
      describe(context, report, path);
    }
  } catch (error) {
    // The usual hint for damage is about a broker's own logs.
    const isDamage = isMillraceError(error) && error.code === "CORRUPT_MESSAGE";
    const hint = "millrace backup list shows the older backups.";
    if (progress !== undefined && !isDamage) {
      terminal.note("The restore is unfinished. Repeat the command to continue it.");
    }
    throw isDamage ? new CliError(escapeControls(error.reason), { hint }) : error;
  } finally {
    await restoreOwner();
  }
}

export const restoreCommand: Definition = (command) =>
  command
    .argument("<url>", "s3://BUCKET/PREFIX or a directory")
    .requiredOption(
      "--data-dir <dir>",
      "a new or empty directory, or that of an unfinished restore",
    )
    .option("--topic <name>", "only this topic, from the newest backup that has it")
    .option("--node-id <id>", "the new broker's id (default: 0)", parseNodeId)
    .addOption(atOption())
    .addOption(clusterOption())
    .option("--allow-damage", "restore despite damaged or missing objects, and list the losses")
    .jsonOption()
    .examples([
      "millrace restore s3://bucket/prod --data-dir new",
      "millrace restore s3://bucket/prod --data-dir new --topic orders",
      "millrace restore /mnt/backups --data-dir new --at 2026-12-20T10:00Z",
    ])
    .runs(restore);
