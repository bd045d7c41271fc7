// The file `note.json`, which a broker writes beside each copy in its folder `set-aside`.

import { readFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { segmentFileName } from "@millrace/storage";
import { CliError, usageError } from "../../cli-error.js";

const NOTE_VERSION = 1;

export interface CopyNote {
  readonly topic: string;
  readonly partition: number;
  readonly topicId?: string;
  readonly firstOffset?: number;
  readonly sizeBytes?: number;
}

const notePath = (copyPath: string): string => join(dirname(copyPath), "note.json");

/** Returns the note beside the copy, or why there is none that can be used. */
export async function readNote(copyPath: string): Promise<CopyNote | { readonly problem: string }> {
  const path = notePath(copyPath);
  let note: (Partial<CopyNote> & { version?: unknown }) | null;
  try {
    // The decoder drops a byte order mark, which editors on Windows add.
    note = JSON.parse(new TextDecoder().decode(await readFile(path))) as typeof note;
  } catch (error) {
    const reason = error instanceof SyntaxError ? "it is not JSON in UTF-8" : String(error);
    return { problem: `${path} cannot be read: ${reason.replace(/^Error: /, "")}.` };
  }
  if ((note?.version ?? NOTE_VERSION) !== NOTE_VERSION) {
    return { problem: `${path} has the unknown version ${JSON.stringify(note?.version)}.` };
  }
  const { partition, topic } = note ?? {};
  return typeof topic === "string" && typeof partition === "number"
    ? { ...note, topic, partition }
    : { problem: `${path} does not name a topic and a partition.` };
}

/** A copy that was cut between two batches has no other trace of that. */
export function assertNoteFits(note: CopyNote, copyPath: string, sizeBytes: number): void {
  const name =
    note.firstOffset === undefined ? undefined : segmentFileName(note.firstOffset, ".log");
  const anyway = "To send this file anyway, move it to another folder, and add --topic.";
  if (name !== undefined && name !== basename(copyPath)) {
    throw usageError(`${notePath(copyPath)} describes ${name}, and not ${copyPath}.`, anyway);
  }
  if (note.sizeBytes !== undefined && note.sizeBytes !== sizeBytes) {
    throw new CliError(
      `${copyPath} has ${sizeBytes} bytes, but the broker wrote ${note.sizeBytes}. Nothing was sent.`,
      { hint: `Copy it from its broker again. ${anyway}` },
    );
  }
}
