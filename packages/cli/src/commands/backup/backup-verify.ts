// `millrace backup verify [URL]`: downloads a backup, and checks every object.

import { loadBackups } from "@millrace/broker";
import { counted } from "@millrace/runtime";
import { CliError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatBytes } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import {
  atOption,
  clusterOption,
  ownStore,
  type SourceOptions,
  shortfallText,
  timeText,
  urlArgument,
  withSource,
} from "./backup-source.js";

type Options = ClientOptions & SourceOptions;

async function verify(context: CommandContext, given: string | undefined, options: Options) {
  const { signal, terminal } = context;
  const { findBackup, incompleteOf, isInTier, sizeOf, verifyBackup } = await loadBackups();
  const own = given === undefined ? await ownStore(context, options) : undefined;
  const query = { clusterId: options.cluster ?? own?.cluster, atMs: options.at };
  const result = await withSource(context, given ?? own?.url ?? "", async ({ runtime, store }) => {
    const backup = await findBackup(store, runtime, query);
    const total = sizeOf(backup.snapshot.partitions);
    const progress = new Progress({ terminal, label: "Verifying", total, format: formatBytes });
    let doneBytes = 0;
    const damaged = await verifyBackup(backup, (count) => {
      signal.throwIfAborted();
      doneBytes += count;
      progress.update(doneBytes);
    }).finally(() => progress.stop());
    const { timeMs } = backup.name;
    const hasTierDamage = damaged.some((it) => !it.isHarmless && isInTier(backup, it));
    return { timeMs, sizeBytes: total, damaged, incomplete: incompleteOf(backup), hasTierDamage };
  });
  const subject = `The backup of ${timeText(result.timeMs)}`;
  const faults = [...result.damaged, ...result.incomplete];
  const intact = `${terminal.colors.green("✓")} ${subject} is complete and intact (${formatBytes(result.sizeBytes)}).`;
  const lines = faults.length === 0 ? [intact] : faults.map(shortfallText);
  terminal.out(options.json ? jsonText(result) : lines.join("\n"));
  if (faults.length > 0) {
    const renewal = `millrace backup now${result.damaged.some((it) => !it.isHarmless) ? " --full" : ""} makes a new one`;
    const hint = result.hasTierDamage
      ? `${renewal}, but cannot replace tiered records that have left the disks: put their objects back, or delete them with millrace topics trim.`
      : `${renewal}.`;
    throw new CliError(`${subject} has ${counted(faults.length, "fault")}.`, { hint });
  }
}

export const backupVerifyCommand: Definition = (command) =>
  command
    .addArgument(urlArgument())
    .addOption(atOption())
    .addOption(clusterOption())
    .clientOptions()
    .examples(["millrace backup verify", "millrace backup verify s3://bucket/prod"])
    .runs(verify);
