// `millrace consume TOPIC...`: prints records as they arrive, or keeps them in files.

import { isDeepStrictEqual } from "node:util";
import type { ClusterClient } from "@millrace/client-core";
import { formatMoment } from "@millrace/client-core";
import { counted } from "@millrace/runtime";
import { type Command, Option } from "commander";
import { usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseFrom, parsePartitions, parsePositiveCount, parseUntil } from "../../parse.js";
import { jsonLine } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import {
  compileRecordFormat,
  formatNames,
  type RecordFormat,
  templateHelp,
} from "../../terminal/record-template.js";
import { noteIgnoredStart } from "./group-start.js";
import { readQueue } from "./read-queue.js";
import { isRange, type ReadOptions, readRecords } from "./read-records.js";
import { createRecordFiles, type RecordFiles } from "./record-files.js";
import { createPrinter } from "./record-printer.js";

interface ConsumeOptions extends ClientOptions, ReadOptions {
  readonly key?: readonly string[];
  readonly format?: string;
  readonly out?: string;
  readonly outPer: "partition" | "record";
}

const formatName = ({ format, json }: ConsumeOptions): string =>
  format ?? (json ? "json" : "value");

/** A file that holds one record's value holds its stored bytes and nothing else. */
const isBare = (options: ConsumeOptions): boolean =>
  options.outPer === "record" && formatName(options) === "value";

function chooseFormat(context: CommandContext, options: ConsumeOptions): RecordFormat {
  const isFile = options.out !== undefined;
  return compileRecordFormat(isBare(options) ? "%v" : formatName(options), {
    escapesControls: context.terminal.isTerminal && !isFile,
  });
}

async function openFiles(
  options: ConsumeOptions,
  format: RecordFormat,
): Promise<RecordFiles | undefined> {
  const { format: name, json, out: directory, outPer } = options;
  if (directory === undefined) {
    return undefined;
  }
  const perRecord = outPer === "record";
  const isJson = name === "json" || (name === undefined && json === true);
  const jsonExtension = perRecord ? ".json" : ".jsonl";
  const extension = isJson ? jsonExtension : perRecord && name === undefined ? ".bin" : ".txt";
  return createRecordFiles({ directory, format, extension, perRecord });
}

async function storedKeys(
  { signal }: CommandContext,
  client: ClusterClient,
  topics: readonly string[],
  options: ConsumeOptions,
): Promise<Uint8Array[] | undefined> {
  if (options.key === undefined) {
    return undefined;
  }
  const { createKeyEncoder } = await import("../produce/record-encoding.js");
  const lists: Uint8Array[][] = [];
  for (const topic of topics) {
    lists.push(options.key.map(await createKeyEncoder(client, { topic, signal }, options)));
  }
  if (!lists.every((list) => isDeepStrictEqual(list, lists[0]))) {
    throw usageError("--key: the topics encode their keys differently.", "Read each by itself.");
  }
  return lists[0];
}

function noteTimes({ terminal }: CommandContext, options: ConsumeOptions): void {
  const { from } = options;
  const { dim } = terminal.noteColors;
  if (terminal.showsProgress && typeof from === "object" && "timestamp" in from) {
    terminal.note(dim(`From ${formatMoment(from.timestamp)} on.`));
  }
  const fromMs = typeof from === "object" && "timestamp" in from ? Number(from.timestamp) : -1;
  if (isRange(options) && options.until <= fromMs) {
    terminal.note("The range is empty, because --until is not later than --from.");
  } else if (terminal.showsProgress && isRange(options)) {
    terminal.note(dim("Timestamps may be out of order, so this reads on to the end of the topic."));
  }
}

async function consume(
  context: CommandContext,
  topic: string,
  others: readonly string[],
  options: ConsumeOptions,
  command: Command,
): Promise<void> {
  const { terminal } = context;
  const topics = [...new Set([topic, ...others])];
  if (options.outPer === "record" && options.out === undefined) {
    throw usageError("--out-per needs --out DIR.");
  }
  if (options.group !== undefined && options.partition !== undefined) {
    throw usageError(
      "--partition cannot be used with --group: the group shares the partitions out.",
    );
  }
  if (options.acceptUnconfirmedEnd && !options.untilEnd) {
    throw usageError("--accept-unconfirmed-end needs --until-end.");
  }
  const { group } = options;
  noteTimes(context, options);
  const format = chooseFormat(context, options);
  const raw = options.raw === true || isBare(options);
  const isExport =
    options.out !== undefined && options.group === undefined && formatName(options) === "json";
  const replays = options.replays === true || isExport;
  const files = await openFiles(options, format);
  const sink = files ?? createPrinter(context, format);
  const progress = new Progress({ terminal, label: "writing", format: formatCount });
  const search = new Progress({ terminal, label: "searching", format: formatCount });
  let skippedCount = 0;
  const onBatch = (skipped = 0): void => {
    skippedCount += skipped;
    if (isRange(options) && skipped > 0) {
      search.update(skippedCount, "records outside the range; Ctrl-C stops");
    } else if (files !== undefined) {
      progress.update(files.records, "records");
    }
  };
  try {
    await withClient(context, { ...options, movesRecords: true }, async (client, waiting) => {
      if (group !== undefined && command.getOptionValueSource("from") === "cli") {
        await noteIgnoredStart(context, client, { group, topics });
      }
      await (options.queue ? readQueue : readRecords)(context, client, {
        topics,
        options: { ...options, raw, replays },
        keys: await storedKeys(context, client, topics, options),
        sink,
        waiting,
        onBatch,
      });
    });
  } finally {
    progress.stop();
    await sink.close();
  }
  if (files !== undefined) {
    const { records, files: fileCount } = files;
    const directory = options.out ?? "";
    const text = `${counted(records, "record")} in ${counted(fileCount, "file")} in ${directory}`;
    if (options.json) {
      terminal.out(
        jsonLine({
          topic,
          ...(topics.length > 1 && { topics }),
          records,
          files: fileCount,
          directory,
        }),
      );
    } else {
      terminal.note(text);
    }
  }
}

const examples = [
  "millrace consume orders --until-end",
  "millrace consume orders --from 10m --partition 0,2",
  "millrace consume orders --from 10:00 --until 10:05",
  "millrace consume orders --group billing",
  "millrace consume orders payments --format '%t %v\\n'",
  "millrace consume accounts --key acct-17",
  "millrace consume emails --queue --group mailers",
  "millrace consume orders --from last:10 --format '%p@%o %k=%v\\n'",
  "millrace consume orders --until-end --out ./orders --json",
  "millrace consume orders --json | jq .value",
];

const untilOption = (): Option =>
  new Option(
    "--until <time>",
    "as --until-end, but only the records before this time; with --group, stop each partition at its first later one",
  )
    .argParser(parseUntil)
    .implies({ untilEnd: true })
    .conflicts("queue");

export const consumeCommand: Definition = (command) =>
  command
    .argument("<topic>", "an existing topic")
    .argument("[topics...]", "further topics to read with it")
    .addOption(
      new Option(
        "--from <position>",
        "earliest, latest, offset:N, last:N (of each partition), 10m (back from now), a date, a Unix time (default: latest)",
      ).argParser(parseFrom),
    )
    .option(
      "-g, --group <name>",
      "consume as a member of this group, from its committed offsets; a new one starts at earliest",
    )
    .addOption(
      new Option(
        "--queue",
        "take and accept records as a worker of the queue --group; implies --from earliest",
      )
        .implies({ from: "earliest" })
        .conflicts(["skipCorrupt", "replays", "acceptUnconfirmedEnd"]),
    )
    .addOption(
      new Option(
        "--key <key>",
        "only the records of this key (repeatable); implies --from earliest",
      )
        .argParser((key, earlier: string[] = []) => [...earlier, key])
        .implies({ from: "earliest" })
        .conflicts(["group", "queue"]),
    )
    .option("-p, --partition <list>", "only these partitions: 0 or 0,2,5-7", parsePartitions)
    .addOption(
      new Option("--isolation <level>", "uncommitted: also records of open transactions")
        .choices(["committed", "uncommitted"])
        .default("committed"),
    )
    .option("-n, --max <n>", "stop after this many records", parsePositiveCount)
    .option("--until-end", "stop at the end of the topic as it is now; starts at earliest")
    .addOption(untilOption())
    .option(
      "--accept-unconfirmed-end",
      "with --until-end, succeed even if a cut-off broker or a stalled mirror may lack records",
    )
    .option("--skip-corrupt", "leave out what cannot be read, instead of ending there")
    .option(
      "--replays",
      "include dead letters that were replayed for one group, as --out with --json does",
    )
    .option("--raw", "do not decode records that have a registered schema")
    .option("-f, --format <format>", `${formatNames}, or a template: ${templateHelp}`)
    .option("-o, --out <dir>", "write files there instead of printing; nothing is overwritten")
    .addOption(
      new Option(
        "--out-per <what>",
        "a file TOPIC-PARTITION.txt each, or TOPIC-PARTITION/OFFSET.bin",
      )
        .choices(["partition", "record"])
        .default("partition"),
    )
    .clientOptions()
    .hint("from-beginning", "To read from the start, write --from earliest.")
    .examples(examples)
    .runs(consume);
