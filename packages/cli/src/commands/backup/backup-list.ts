// `millrace backup list [URL]`: the newest backups in an object store.

import { loadBackups } from "@millrace/broker";
import { counted } from "@millrace/runtime";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { formatBytes } from "../../terminal/numbers.js";
import { printList } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import {
  clusterOption,
  ownStore,
  type Source,
  type SourceOptions,
  timeText,
  urlArgument,
  withSource,
} from "./backup-source.js";

interface Options extends ClientOptions, SourceOptions {
  readonly all?: boolean;
}

interface Row {
  readonly clusterId: string;
  readonly timeMs: number;
  readonly state: "complete" | "incomplete" | "damaged";
  /** All partitions end at one moment. */
  readonly isOneMoment: boolean;
  readonly topics: number;
  readonly sizeBytes: number;
}

/** Each row costs a download. */
const ROWS_DEFAULT = 20;

const columns: readonly Column<Row>[] = [
  { title: "Time", value: ({ timeMs }) => timeText(timeMs) },
  { title: "Cluster", value: ({ clusterId }) => clusterId },
  { title: "Topics", value: ({ topics }) => String(topics), align: "right" },
  { title: "Size", value: ({ sizeBytes }) => formatBytes(sizeBytes), align: "right" },
  {
    title: "State",
    value: ({ isOneMoment, state }) =>
      state === "complete" && !isOneMoment ? "complete, no single moment" : state,
  },
];

async function readRows({ runtime, store }: Source, cluster: string | undefined, isAll: boolean) {
  const backups = await loadBackups();
  const names = await backups.listSnapshots(store, cluster && backups.clusterSegment(cluster));
  names.sort((one, other) => one.timeMs - other.timeMs);
  const rows: Row[] = [];
  for (const name of isAll ? names : names.slice(-ROWS_DEFAULT)) {
    const head = { clusterId: name.cluster, timeMs: name.timeMs };
    try {
      const archive = new backups.Archive(store, name.cluster, runtime);
      const backup = await backups.openBackup(archive, name);
      rows.push({
        ...head,
        state: backups.incompleteOf(backup).length === 0 ? "complete" : "incomplete",
        isOneMoment: backups.isOneMoment(backup),
        topics: [...backup.image.topicsById.values()].filter((it) => !it.isInternal).length,
        sizeBytes: backups.sizeOf(backup.snapshot.partitions),
      });
    } catch (error) {
      if (!backups.isDamage(error)) {
        throw error;
      }
      rows.push({ ...head, state: "damaged", isOneMoment: false, topics: 0, sizeBytes: 0 });
    }
  }
  return { rows, omitted: names.length - rows.length };
}

async function list(context: CommandContext, given: string | undefined, options: Options) {
  const { terminal } = context;
  const own = given === undefined ? await ownStore(context, options) : undefined;
  const { omitted, rows } = await withSource(context, given ?? own?.url ?? "", (source) =>
    readRows(source, options.cluster ?? own?.cluster, options.all === true),
  );
  const whenEmpty = "The store has no backups. `millrace backup now` makes one.";
  printList(terminal, options, rows, columns, whenEmpty);
  if (omitted > 0) {
    terminal.note(`--all also lists ${counted(omitted, "older backup")}.`);
  }
}

export const backupListCommand: Definition = (command) =>
  command
    .addArgument(urlArgument())
    .addOption(clusterOption())
    .option("--all", `list all backups, not the newest ${ROWS_DEFAULT}`)
    .clientOptions()
    .examples(["millrace backup list", "millrace backup list s3://bucket/prod"])
    .runs(list);
