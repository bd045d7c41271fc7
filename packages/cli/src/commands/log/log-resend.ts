// `millrace log resend FILE`: appends the records that a broker has set aside to their partition again.

import { stat } from "node:fs/promises";
import { Producer } from "@millrace/client-producer";
import type { DecodedRecord } from "@millrace/protocol";
import { RECORD_COPY_HEADER, RECORD_ID_HEADER } from "@millrace/protocol/internal";
import { counted } from "@millrace/runtime/internal";
import { createNodeRuntime } from "@millrace/runtime/node";
import { type DumpedBatch, dumpSegment } from "@millrace/storage";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";
import { assertNoteFits, readNote } from "./copy-note.js";

/** The last byte of a marker's key is 1 for a commit, and 0 for an abort. */
const COMMIT = 1;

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
}

/** The outcome of the transaction that a batch belongs to. A batch without one is `committed`. */
type Outcome = "committed" | "aborted" | "unfinished";

interface Survey {
  /** By the batch's base offset. */
  readonly outcomes: ReadonlyMap<number, Outcome>;
  readonly recordCounts: Readonly<Record<Outcome, number>>;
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

async function survey(path: string): Promise<Survey> {
  const outcomes = new Map<number, Outcome>();
  const recordCounts = { committed: 0, aborted: 0, unfinished: 0 };
  const open = new Map<number, DumpedBatch["header"][]>();
  const decide = (headers: readonly DumpedBatch["header"][], outcome: Outcome): void => {
    for (const { baseOffset, recordCount } of headers) {
      outcomes.set(baseOffset, outcome);
      recordCounts[outcome] += recordCount;
    }
  };
  await eachBatch(path, ({ header, records }) => {
    const { isControl, isTransactional, producerId } = header;
    const batches = open.get(producerId) ?? [];
    if (isControl) {
      decide(batches, records[0]?.key?.at(-1) === COMMIT ? "committed" : "aborted");
      open.delete(producerId);
    } else if (isTransactional) {
      batches.push(header);
      open.set(producerId, batches);
    } else {
      decide([header], "committed");
    }
  });
  decide([...open.values()].flat(), "unfinished");
  return { outcomes, recordCounts };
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
  return { topic: note.topic, partition: note.partition, topicId: note.topicId };
}

/** Returns the id that the record's sender chose. A forwarded record has only inherited one. */
function ownIdOf({ headers }: DecodedRecord): string | undefined {
  const id = headers.findLast(({ key }) => key === RECORD_ID_HEADER)?.value;
  const isOwn = id != null && !headers.some(({ key }) => key === RECORD_COPY_HEADER);
  return isOwn ? Buffer.from(id).toString() : undefined;
}

/** Returns how many records the topic has dropped, because it has their ids. */
async function send(
  context: CommandContext,
  options: ResendOptions,
  {
    isWanted,
    path,
    target: { partition, topic, topicId },
  }: { isWanted: (offset: number) => boolean; path: string; target: Target },
): Promise<number> {
  const { signal, terminal } = context;
  return withAdmin(context, options, async (admin, client) => {
    const found = topicId === undefined ? undefined : await admin.describeTopic(topic, { signal });
    if (found?.topicId !== topicId) {
      throw new CliError(
        `The records belong to another topic ${topic}: that of another cluster, or one that was deleted. Nothing was sent.`,
        { hint: `Check --bootstrap. To send them to this topic anyway, add --topic ${topic}.` },
      );
    }
    await using producer = new Producer({ client, compressToFit: true });
    let [sent, duplicates] = [0, 0];
    await eachBatch(path, async ({ header, records }) => {
      const copies = (isWanted(header.baseOffset) ? records : []).map((record) => {
        const { headers, key, timestamp, value } = record;
        const recordId = partition === undefined ? undefined : ownIdOf(record);
        return { topic, partition, key, value, headers, timestamp, recordId };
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
  });
}

function noteLeftOut({ terminal }: CommandContext, aborted: number, unfinished: number): void {
  if (aborted > 0) {
    terminal.note(`Leaving out ${counted(aborted, "record")} of aborted transactions.`);
  }
  if (unfinished > 0) {
    terminal.note(
      `Leaving out ${counted(unfinished, "record")} of transactions that do not end in this file. A run with --unfinished sends them, and the file's other records too.`,
    );
  }
}

async function resend(
  context: CommandContext,
  path: string,
  options: ResendOptions,
): Promise<void> {
  const { terminal } = context;
  const target = await targetOf(path, options);
  const { partition, topic } = target;
  const { outcomes, recordCounts } = await survey(path);
  const wanted: readonly Outcome[] = options.unfinished
    ? ["committed", "unfinished"]
    : ["committed"];
  const count = wanted.reduce((sum, outcome) => sum + recordCounts[outcome], 0);
  const { aborted } = recordCounts;
  const unfinished = options.unfinished ? 0 : recordCounts.unfinished;
  if (options.json !== true) {
    // Before the question, because a second run with --unfinished would repeat the other records.
    noteLeftOut(context, aborted, unfinished);
  }
  const place = partition === undefined ? topic : `${topic}-${partition}`;
  const isSent = options.dryRun !== true && count > 0;
  let duplicates = 0;
  if (isSent) {
    const question = `Append ${counted(count, "record")} to ${place}? Readers get them after the newer records, so each replaces a newer value of its key.`;
    if (!(await isConfirmed(context, options, question, "sent"))) {
      return;
    }
    const isWanted = (offset: number): boolean =>
      wanted.includes(outcomes.get(offset) ?? "aborted");
    duplicates = await send(context, options, { isWanted, path, target });
  }
  context.exitCode = unfinished > 0 ? exitCodes.FAILURE : exitCodes.OK;
  if (options.json) {
    const counts = { records: count, duplicates, aborted, unfinished };
    terminal.out(jsonText({ topic, partition, ...counts, isSent }));
    return;
  }
  terminal.out(
    `${options.dryRun ? "Would send" : "Sent"} ${counted(count, "record")} to ${place}.`,
  );
  if (duplicates > 0) {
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
