// `millrace produce TOPIC`: a record for each line of a file, a pipe, or the keyboard; or a stream
// of log lines.

import { type FileHandle, open } from "node:fs/promises";
import type { ClusterClient, TopicMetadata } from "@millrace/client-core";
import { quoteInput } from "@millrace/client-core";
import type { Producer } from "@millrace/client-producer";
import { RoundRobinPartitioner } from "@millrace/client-producer";
import { RECORD_ID_HEADER } from "@millrace/protocol";
import type { CompressionCodec } from "@millrace/runtime";
import { type Command, Option } from "commander";
import { usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import { compressionOption } from "../../codec-option.js";
import type { ClientOptions, Definition, OutputOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import {
  type Acks,
  parseAcks,
  parseDurationMs,
  parseHeaders,
  parsePartition,
  parsePositiveCount,
  parseSeparator,
} from "../../parse.js";
import { jsonLine } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import type { Waiting } from "../../terminal/waiting.js";
import { watchDelivery } from "./delivery-lookout.js";
import { produceError, storedText } from "./failure.js";
import {
  addFormatOptions,
  checkInputOptions,
  formatOf,
  type InputOptions,
  readInput,
} from "./input/input.js";
import type { InputRecord, Note } from "./input/input-line.js";
import { lineToRecord } from "./input/line-record.js";
import { produceInteractively } from "./interactive.js";
import {
  addKeyOptions,
  allWithKey,
  appendAll,
  checkKeyOptions,
  type KeyOptions,
  withKey,
} from "./key-append.js";
import { LineSender } from "./line-sender.js";
import { streamLogLines } from "./log-stream.js";
import {
  addEncodingOptions,
  createEncoder,
  type EncodingOptions,
  encodeAll,
  type RecordEncoder,
} from "./record-encoding.js";
import { recordIdOption, withRecordIds } from "./record-ids.js";
import { addTimeOptions, createProducer, type TimeOptions } from "./record-times.js";
import { type ProduceResult, printSummary } from "./summary.js";

interface ProduceOptions
  extends ClientOptions,
    EncodingOptions,
    TimeOptions,
    KeyOptions,
    Omit<InputOptions, "topic"> {
  readonly partitioner?: "sticky" | "round-robin";
  readonly acks: Acks;
  readonly compression: CompressionCodec;
  readonly recordId?: string;
  readonly stream?: boolean;
  readonly interval: number;
  readonly max?: number;
}

const STOP_TIMEOUT_MS = 2_000;

/** One way of producing. @returns undefined when everything has been said */
type Source = (
  producer: Producer,
  topic: TopicMetadata,
  encoder: RecordEncoder | undefined,
  client: ClusterClient,
) => Promise<Omit<ProduceResult, "seconds" | "topic"> | undefined>;

/** With --json, standard error has lines of JSON only. */
function noteOf({ terminal }: CommandContext, { json }: OutputOptions): Note {
  return (text) => terminal.note(json ? jsonLine({ note: text }) : `note: ${text}`);
}

/** @throws CliError that names the line that failed, and the stored lines */
async function sendAll(
  { signal, terminal }: CommandContext,
  sender: LineSender,
  input: {
    readonly records: AsyncIterable<InputRecord>;
    readonly max: number | undefined;
    readonly recordId: string | undefined;
    readonly note: Note;
  },
): Promise<void> {
  const { max = Number.POSITIVE_INFINITY } = input;
  const progress = new Progress({
    terminal,
    label: "sending",
    format: (value) => `${formatCount(value)} records`,
  });
  let inputError: unknown;
  try {
    for await (const record of input.records) {
      await sender.add(record);
      if (terminal.showsProgress) {
        progress.update(sender.acknowledged, `${formatCount(sender.inFlight)} in flight`);
      }
      if (sender.handedIn >= max || sender.failures.length > 0) {
        break;
      }
    }
  } catch (error) {
    inputError = error;
  }
  await sender.finish();
  progress.stop();
  if (inputError !== undefined || sender.failures.length > 0) {
    if (signal.aborted) {
      input.note(storedText(sender, input.recordId));
    }
    throw produceError(sender, inputError, input.recordId);
  }
}

/** Ctrl-C closes the input, so that a read that waits for it ends. */
async function* untilAborted(
  source: AsyncIterable<Buffer | string> & { destroy?(): unknown },
  signal: AbortSignal,
): AsyncGenerator<Buffer, void, undefined> {
  const stop = (): void => void source.destroy?.();
  signal.addEventListener("abort", stop, { once: true });
  try {
    for await (const chunk of source) {
      yield typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    }
  } catch (error) {
    // A source destroyed in the middle of a read complains of just that.
    if (!signal.aborted) {
      throw error;
    }
  } finally {
    signal.removeEventListener("abort", stop);
  }
  signal.throwIfAborted();
}

function chooseSource(
  context: CommandContext,
  topic: string,
  given: { readonly options: ProduceOptions; readonly file: FileHandle | undefined },
): Source {
  const { file, options } = given;
  const { signal, terminal } = context;
  const record = { ...options, topic };
  const toRecord = lineToRecord(record);
  if (options.stream) {
    const { interval: intervalMs, max } = options;
    return (producer) => streamLogLines(context, { producer, record, intervalMs, max });
  }
  const isLines = (options.inputFormat ?? "lines") === "lines";
  const { expect, key, recordId } = options;
  const isTyped = file === undefined && terminal.isInteractive && !options.json && isLines;
  if (isTyped && (recordId ?? expect ?? options.keyField) === undefined) {
    return async (producer, _, encoder) => {
      await produceInteractively(context, producer, async (line) => {
        await encoder?.confirm();
        const typed = withKey(toRecord(line), key);
        return encoder?.encode(typed) ?? typed;
      });
      return undefined;
    };
  }
  const note = noteOf(context, options);
  return async (producer, metadata, encoder, client) => {
    const input = file?.createReadStream() ?? terminal.streams.stdin;
    const read = readInput(
      untilAborted(input, signal),
      { ...record, shapes: encoder?.shapes },
      note,
    );
    const keyed = key === undefined ? read : allWithKey(read, key);
    const plain = recordId === undefined ? keyed : withRecordIds(keyed, recordId);
    const records =
      encoder === undefined ? plain : encodeAll(plain, encoder, { note, skipsBlank: isLines });
    if (expect !== undefined) {
      const target = { client, maxBytes: metadata.maxMessageBytes };
      await appendAll(context, target, records, { ...options, expect });
      return undefined;
    }
    const sender = new LineSender(
      producer,
      metadata,
      options.inputFormat === "json" ? "item" : "line",
    );
    await sendAll(context, sender, { records, max: options.max, recordId, note });
    return sender;
  };
}

async function produce(
  context: CommandContext,
  topic: string,
  given: ProduceOptions,
): Promise<void> {
  const { signal } = context;
  if (given.stream && (given.file ?? given.inputFormat) !== undefined) {
    throw usageError("--stream makes up its lines; it takes no --file and no --input-format.");
  }
  const options = { ...given, inputFormat: formatOf({ ...given, topic }, noteOf(context, given)) };
  checkInputOptions({ ...options, topic });
  checkKeyOptions(options);
  if (options.headers?.some(({ key }) => key === RECORD_ID_HEADER)) {
    throw usageError(`--headers cannot set ${RECORD_ID_HEADER}.`, "Use --record-id.");
  }
  for (const { key } of options.headers?.filter(({ value }) => value === null) ?? []) {
    noteOf(context, options)(`the header ${quoteInput(key)} has no value.`);
  }
  if (options.stream && options.partitioner !== undefined) {
    noteOf(
      context,
      options,
    )("--partitioner has no effect, because the lines of --stream have keys.");
  }
  const isFile = options.file !== undefined && options.file !== "-";
  const file = isFile ? await open(options.file ?? "") : undefined;
  try {
    const source = chooseSource(context, topic, { options, file });
    await withClient(context, { ...options, movesRecords: true }, (client, waiting) =>
      produceFrom(context, client, { topic, options, source, waiting }),
    );
  } finally {
    await file?.close();
  }
  // Stopping it is how a stream ends; anything else that Ctrl-C ended early has thrown.
  context.exitCode = options.stream || !signal.aborted ? exitCodes.OK : exitCodes.INTERRUPTED;
}

async function produceFrom(
  context: CommandContext,
  client: ClusterClient,
  request: {
    readonly topic: string;
    readonly options: ProduceOptions;
    readonly source: Source;
    readonly waiting: Waiting;
  },
): Promise<void> {
  const { options, source, topic, waiting } = request;
  // Told now, not after the first line.
  const metadata = await client.metadata.topic(topic, { signal: context.signal });
  // The format `records` holds stored bytes, and a stream's lines are not the user's data.
  const isRaw = options.raw || options.stream || options.inputFormat === "records";
  const encoder = isRaw
    ? undefined
    : await createEncoder(client, { topic, signal: context.signal }, options);
  if (options.decimalMark !== undefined && encoder === undefined) {
    throw usageError(`--decimal-mark needs a schema of ${topic}; without one, fields stay text.`);
  }
  const { acks, compression } = options;
  // A script may send one record with each call, so the turns must not always begin at 0.
  const first = client.runtime.random.below(metadata.partitions.length);
  const partitioner =
    options.partitioner === "round-robin" ? new RoundRobinPartitioner(first) : "sticky";
  // An exported record may have fitted its topic only because it was compressed.
  const compressToFit = options.inputFormat === "records";
  await using producer = createProducer(
    { client, acks, compression, compressToFit, partitioner },
    options,
  );
  waiting.watch(watchDelivery(producer));
  // Records in flight are awaited, so that the count matches the stored records. The wait is
  // bounded, because a disk may stay full.
  const stop = (): void => void producer.close({ timeoutMs: STOP_TIMEOUT_MS });
  context.signal.addEventListener("abort", stop, { once: true });
  const startedMs = performance.now();
  const result = await source(producer, metadata, encoder, client);
  if (result !== undefined) {
    const seconds = (performance.now() - startedMs) / 1000;
    // Named one by one: a sender's are getters, which do not spread.
    const { acknowledged, duplicates = 0, failed = 0, perPartition, unchecked = 0 } = result;
    printSummary(
      context,
      { topic, acknowledged, duplicates, unchecked, failed, perPartition, seconds },
      options,
    );
  }
}

function addLineOptions(command: Command): Command {
  return command
    .option("-f, --file <path>", "read lines from this file (- is standard input)")
    .option(
      "-k, --key-separator <text>",
      "the separator between key and value in a line: , or \\t",
      parseSeparator,
    )
    .option(
      "-H, --headers <list>",
      "headers of every record: source=shop,trace=42 or 'source: shop' (repeatable)",
      parseHeaders,
    )
    .option(
      "--header-separator <text>",
      "the separator behind the headers (a=b,c=d) at the start of a line: \\t",
      parseSeparator,
    )
    .option("--null-value <text>", "a value that is just this is a tombstone")
    .option(
      "--delimiter <text>",
      "the record delimiter: \\0, exactly (default: line feed, with or without carriage return)",
      parseSeparator,
    )
    .option("-p, --partition <n>", "send everything to this partition", parsePartition)
    .option("-n, --max <n>", "stop after this many records", parsePositiveCount);
}

export const produceCommand: Definition = (command) =>
  command
    .argument("<topic>", "an existing topic")
    .addOption(
      new Option("--acks <acks>", "0: no wait, 1: the leader, all: every in-sync replica")
        .argParser(parseAcks)
        .default("all" as Acks, "all"),
    )
    .addOption(
      new Option(
        "--partitioner <name>",
        "for records without a key: sticky fills one batch after the other (default), round-robin takes turns",
      )
        .choices(["sticky", "round-robin"])
        .conflicts(["partition", "key", "keyField", "recordId"]),
    )
    .addOption(compressionOption())
    .addOption(recordIdOption())
    .option("--stream", "send made-up log lines until Ctrl-C, which ends it with exit code 0")
    .addOption(
      new Option("--interval <duration>", "pause between the lines of --stream")
        .argParser(parseDurationMs)
        .default(1_000, "1s"),
    )
    .with(addLineOptions)
    .with(addKeyOptions)
    .with(addTimeOptions)
    .with(addFormatOptions)
    .with(addEncodingOptions)
    .clientOptions()
    .hint(
      "too many arguments",
      "The records come from standard input or --file: echo hello | millrace produce TOPIC",
    )
    .examples([
      "echo 'hello' | millrace produce greetings",
      "echo '42:paid' | millrace produce orders -k : --compression gzip",
      "millrace produce orders --file orders.csv --key-column id",
      "millrace produce orders --file orders.json --key-field id",
      "millrace consume orders --json | millrace produce copy -i records",
      "millrace produce orders --file orders.jsonl --record-id 'order-{value.id}'",
      "echo 'opened' | millrace produce accounts --key acct-17 --expect none",
      "echo 'remind me' | millrace produce emails --delay 2h",
      "millrace produce greetings      # type lines; exit ends",
      "millrace produce greetings --stream --interval 1s",
    ])
    .runs(produce);
