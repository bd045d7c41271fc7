// `millrace log resend FILE`: appends the records that a broker has set aside to their partition again.

import { readFile, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { Producer } from "@millrace/client-producer";
import { counted } from "@millrace/runtime/internal";
import { createNodeRuntime } from "@millrace/runtime/node";
import { type DumpedBatch, dumpSegment } from "@millrace/storage";
import { CliError, usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";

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
  readonly partition?: number;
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

/** The broker's note beside the file names the partition. */
async function targetOf(path: string, { topic }: ResendOptions): Promise<Target> {
  if (topic !== undefined) {
    return { topic };
  }
  const note = await readFile(join(dirname(path), "note.json"), "utf8")
    .then((text) => JSON.parse(text) as Partial<Target> | null)
    .catch(() => null);
  if (typeof note?.topic !== "string" || typeof note.partition !== "number") {
    throw usageError(
      `No readable note.json beside ${path} names its partition.`,
      "Name a file that `millrace cluster losses` lists, or choose a topic with --topic.",
    );
  }
  if (note.topic.startsWith("__")) {
    throw usageError(
      `The records belong to the internal topic ${note.topic}, which clients cannot write.`,
      "Read them with `millrace log dump FILE --records`, and repeat the changes that they stand for.",
    );
  }
  return { topic: note.topic, partition: note.partition };
}

async function send(
  context: CommandContext,
  options: ResendOptions,
  {
    isWanted,
    path,
    target,
  }: { isWanted: (offset: number) => boolean; path: string; target: Target },
): Promise<void> {
  const { signal, terminal } = context;
  await withClient(context, options, async (client) => {
    await using producer = new Producer({ client, compressToFit: true });
    await eachBatch(path, async ({ header, records }) => {
      const copies = (isWanted(header.baseOffset) ? records : []).map(
        ({ headers, key, timestamp, value }) => ({ ...target, key, value, headers, timestamp }),
      );
      await producer.send(copies, { signal }).catch((error: unknown) => {
        terminal.note(`The records before offset ${header.baseOffset} of the file were sent.`);
        throw error;
      });
    });
  });
}

async function resend(
  context: CommandContext,
  path: string,
  options: ResendOptions,
): Promise<void> {
  const { terminal } = context;
  if (!(await stat(path)).isFile() || !path.endsWith(".log")) {
    throw usageError(
      `${path} is not a .log file.`,
      "Name a file that `millrace cluster losses` lists.",
    );
  }
  const target = await targetOf(path, options);
  const { outcomes, recordCounts } = await survey(path);
  const wanted: readonly Outcome[] = options.unfinished
    ? ["committed", "unfinished"]
    : ["committed"];
  const count = wanted.reduce((sum, outcome) => sum + recordCounts[outcome], 0);
  const what = `${counted(count, "record")} to ${[target.topic, target.partition ?? []].flat().join("-")}`;
  const isSent = options.dryRun !== true && count > 0;
  if (isSent) {
    const question = `Append ${what}? Readers get them after the newer records, so each replaces a newer value of its key.`;
    if (!(await isConfirmed(context, options, question, "sent"))) {
      return;
    }
    const isWanted = (offset: number): boolean =>
      wanted.includes(outcomes.get(offset) ?? "aborted");
    await send(context, options, { isWanted, path, target });
  }
  const { aborted } = recordCounts;
  const unfinished = options.unfinished ? 0 : recordCounts.unfinished;
  context.exitCode = unfinished > 0 ? exitCodes.FAILURE : exitCodes.OK;
  if (options.json) {
    terminal.out(jsonText({ ...target, records: count, aborted, unfinished, isSent }));
    return;
  }
  terminal.out(`${options.dryRun ? "Would send" : "Sent"} ${what}.`);
  if (aborted > 0) {
    terminal.note(`Left out ${counted(aborted, "record")} of aborted transactions.`);
  }
  if (unfinished > 0) {
    terminal.note(
      `Left out ${counted(unfinished, "record")} of transactions that do not end in this file. --unfinished sends all records, these too.`,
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
    .examples([
      "millrace log resend ./millrace-data/set-aside/orders-0.456789ab.3.80/00000000000000000080.log",
    ])
    .runs(resend);
