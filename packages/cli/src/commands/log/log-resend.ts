// `millrace log resend FILE`: appends the records that a broker has set aside to their partition again.

import { stat } from "node:fs/promises";
import type { ClusterClient } from "@millrace/client-core";
import { IMPORTED, Producer } from "@millrace/client-producer";
import type { DecodedRecord } from "@millrace/protocol";
import { RECORD_COPY_HEADER, RECORD_ID_HEADER, withCopiedAppendId } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { CopyCheck, type DumpedBatch, dumpSegment } from "@millrace/storage";
import { CliError, usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { assertNoteFits, readNote } from "./copy-note.js";
import { readPartition } from "./read-partition.js";

interface ResendOptions extends ClientOptions {
  readonly topic?: string;
  readonly unfinished?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

interface Target {
  readonly topic: string;
  /** Absent with `--topic`. */
  readonly partition?: number;
  readonly topicId?: string | undefined;
  readonly firstOffset?: number | undefined;
}

async function eachBatch(
  path: string,
  visit: (batch: DumpedBatch) => Promise<void> | void,
): Promise<void> {
  const { compute, fileSystem } = createNodeRuntime();
  await dumpSegment(fileSystem, path, {
    compute,
    records: true,
    async visit(item) {
      if (item.kind === "gap" || item.problem !== undefined) {
        throw new CliError(`${path} is damaged at byte ${item.position}: ${item.problem}.`, {
          hint: "`millrace log dump FILE --records` shows the records that can be read.",
        });
      }
      await visit(item);
      return true;
    },
  });
}

/** Checks the file, and returns where its records go: to `--topic`, or to its note's partition. */
async function targetOf(path: string, { topic }: ResendOptions): Promise<Target> {
  const file = await stat(path);
  if (!file.isFile() || !path.endsWith(".log")) {
    throw usageError(
      `${path} is not a .log file.`,
      "Name a file that `millrace cluster losses` lists.",
    );
  }
  if (file.size === 0) {
    throw new CliError(`${path} is empty.`, { hint: "Copy it from its broker again." });
  }
  const note = await readNote(path);
  if (!("problem" in note)) {
    assertNoteFits(note, path, file.size);
  }
  if (topic !== undefined) {
    return { topic };
  }
  if ("problem" in note) {
    throw usageError(
      note.problem,
      "Name a file that `millrace cluster losses` lists, or choose a topic with --topic.",
    );
  }
  if (note.topic.startsWith("__")) {
    throw usageError(
      `The records belong to the internal topic ${note.topic}, which clients cannot write.`,
      "Read them with `millrace log dump FILE --records`, and repeat the changes that they stand for.",
    );
  }
  return note;
}

/** Returns the id that the record's sender chose, which keeps its rule for duplicates. A forwarded record has only inherited one. */
function ownIdOf({ headers }: DecodedRecord): string | undefined {
  const id = headers.findLast(({ key }) => key === RECORD_ID_HEADER)?.value;
  const isOwn = id != null && !headers.some(({ key }) => key === RECORD_COPY_HEADER);
  return isOwn ? Buffer.from(id).toString() : undefined;
}

/** Compares the copy with its own partition. With `--topic`, every record counts as missing. */
async function compare(
  { signal }: CommandContext,
  client: ClusterClient,
  { path, target }: { readonly path: string; readonly target: Target },
): Promise<CopyCheck> {
  const { firstOffset = 0, partition, topic, topicId } = target;
  const check = await CopyCheck.open({
    compute: client.runtime.compute,
    place: `${topic}-${partition}`,
    read: (visit) => eachBatch(path, visit),
  });
  if (partition === undefined) {
    return check;
  }
  const found = await client.metadata.topic(topic, { signal });
  if (found.topicId !== (topicId ?? found.topicId)) {
    throw new CliError(
      `The records belong to another topic ${topic}: that of another cluster, or one that was deleted. Nothing was sent.`,
      { hint: `Check --bootstrap. To send them to this topic anyway, add --topic ${topic}.` },
    );
  }
  if (partition >= found.partitions.length) {
    throw new CliError(
      `The records belong to partition ${partition}, but ${topic} has partitions 0 to ${found.partitions.length - 1}.`,
      { hint: `To send them to this topic anyway, add --topic ${topic}.` },
    );
  }
  for await (const bytes of readPartition(client, { topic, partition, firstOffset, signal })) {
    await check.see(bytes);
  }
  return check;
}

interface Sending {
  readonly check: CopyCheck;
  readonly path: string;
  readonly target: Target;
  readonly wanted: readonly string[];
}

/** Returns how many records the topic has dropped, because it has their ids. */
async function send(
  { signal, terminal }: CommandContext,
  client: ClusterClient,
  { check, path, target: { partition, topic }, wanted }: Sending,
): Promise<number> {
  await using producer = new Producer({ client, compression: "none", compressToFit: true });
  let [sent, duplicates] = [0, 0];
  await eachBatch(path, async ({ header, records }) => {
    const missing = records.filter((record) => wanted.includes(check.stateOf(header, record)));
    const copies = (header.isControl ? [] : missing).map((record) => {
      const { key, timestamp, value } = record;
      const [given, recordId] =
        partition === undefined
          ? [record.headers]
          : [check.headersOf(header, record), ownIdOf(record)];
      const headers = recordId === undefined ? withCopiedAppendId(given) : given;
      // It is the same record, so a replay keeps the identity of its first one.
      return { topic, partition, key, value, headers, timestamp, recordId, [IMPORTED]: true };
    });
    const results = await producer.send(copies, { signal }).catch((error: unknown) => {
      if (sent > 0) {
        terminal.note(`The records before offset ${header.baseOffset} of the file were sent.`);
      }
      throw error;
    });
    sent += results.length;
    duplicates += [...results].filter(({ duplicate }) => duplicate === true).length;
  });
  return duplicates;
}

function noteLeftOut(
  { terminal }: CommandContext,
  { aborted, stored, unfinished }: Readonly<Record<"aborted" | "stored" | "unfinished", number>>,
): void {
  if (stored > 0) {
    terminal.note(
      `Leaving out ${counted(stored, "record")} that the partition has, from a repeat by their producer or from an earlier run.`,
    );
  }
  if (aborted > 0) {
    terminal.note(`Leaving out ${counted(aborted, "record")} of aborted transactions.`);
  }
  if (unfinished > 0) {
    terminal.note(
      `Leaving out ${counted(unfinished, "record")} of transactions that do not end in this file. A run with --unfinished sends them too.`,
    );
  }
}

async function resend(
  context: CommandContext,
  path: string,
  options: ResendOptions,
): Promise<void> {
  const target = await targetOf(path, options);
  await withClient(context, options, (client) =>
    sendMissing(context, options, { client, path, target }),
  );
}

async function sendMissing(
  context: CommandContext,
  options: ResendOptions,
  { client, path, target }: { client: ClusterClient; path: string; target: Target },
): Promise<void> {
  const { terminal } = context;
  const { partition, topic } = target;
  const check = await compare(context, client, { path, target });
  const { committed, ...others } = await check.count();
  const count = committed + (options.unfinished ? others.unfinished : 0);
  const leftOut = options.unfinished ? { ...others, unfinished: 0 } : others;
  if (options.json !== true) {
    noteLeftOut(context, leftOut);
  }
  const place = partition === undefined ? topic : `${topic}-${partition}`;
  const isSent = options.dryRun !== true && count > 0;
  const question = `Append ${counted(count, "record")} to ${place}? Readers get them after the newer records, so each replaces a newer value of its key.`;
  if (isSent && !(await isConfirmed(context, options, question, "sent"))) {
    return;
  }
  const wanted = options.unfinished ? ["committed", "unfinished"] : ["committed"];
  const duplicates = isSent ? await send(context, client, { check, path, target, wanted }) : 0;
  context.exitCode = leftOut.unfinished > 0 ? exitCodes.FAILURE : exitCodes.OK;
  const result = { topic, partition, records: count, duplicates, ...leftOut, isSent };
  const text = `${options.dryRun ? "Would send" : "Sent"} ${counted(count, "record")} to ${place}.`;
  terminal.out(options.json ? jsonText(result) : text);
  if (duplicates > 0 && options.json !== true) {
    terminal.note(
      `The topic has dropped ${counted(duplicates, "duplicate")}, because it already has the record id. With --topic, every record is stored.`,
    );
  }
}

export const logResendCommand: Definition = (command) =>
  command
    .argument("<file>", "a copy that `millrace cluster losses` lists")
    .option("--topic <name>", "send to this topic, and not to the records' own partition")
    .option("--unfinished", "also send the records of transactions that do not end in the file")
    .option("--dry-run", "only count the records")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace log resend 00000000000000000080.log --dry-run"])
    .runs(resend);
