// Looking into a file of the commit journal without changing anything: its frames and what they
// hold. For `millrace log dump` and for tests that want to know whether the journal was used.

import type { Compute, FileSystem } from "@millrace/runtime";
import { JOURNAL_FILES } from "../journal/commit-journal-format.js";
import { journalFrames, openJournal } from "../journal/journal-reader.js";

/** Bytes of a log file, or a word about it. */
export type DumpedJournalEntry =
  | {
      readonly kind: "extent";
      /** The log's directory. */
      readonly log: string;
      /** The segment's base offset. */
      readonly baseOffset: number;
      /** In the segment's `.log` file. */
      readonly position: number;
      readonly sizeBytes: number;
    }
  /** Which leader epochs the log has; or that nothing before this about it is to be replayed. */
  | { readonly kind: "epochs" | "forget"; readonly log: string };

export interface DumpedJournalFrame {
  readonly position: number;
  readonly sizeBytes: number;
  /** Empty when `problem` is set. */
  readonly entries: readonly DumpedJournalEntry[];
  readonly problem: string | undefined;
}

export interface DumpedJournal {
  /** The smaller one of the two files is replayed first. */
  readonly generation: number;
  readonly frames: readonly DumpedJournalFrame[];
}

/** Whether a file of this name is the commit journal's. */
export function isCommitJournalFile(name: string): boolean {
  return JOURNAL_FILES.some((known) => known === name);
}

/** Undefined when there is no such file, or no whole header: then nothing of it is replayed. */
export async function dumpCommitJournal(
  fileSystem: FileSystem,
  path: string,
  compute: Compute,
): Promise<DumpedJournal | undefined> {
  const runtime = { fileSystem, compute };
  const journal = await openJournal(runtime, path);
  if (journal === undefined) {
    return undefined;
  }
  try {
    const frames: DumpedJournalFrame[] = [];
    for await (const { position, bodyAt, bodyBytes, entries, isTorn } of journalFrames(
      runtime,
      journal,
    )) {
      frames.push({
        position,
        sizeBytes: bodyAt + bodyBytes - position,
        entries: (entries ?? []).map((entry) =>
          entry.kind !== "extent"
            ? { kind: entry.kind, log: entry.name }
            : {
                kind: "extent",
                log: entry.name,
                baseOffset: entry.baseOffset,
                position: entry.position,
                sizeBytes: entry.sizeBytes,
              },
        ),
        problem: entries === undefined ? problemOf(isTorn) : undefined,
      });
    }
    return { generation: journal.header.generation, frames };
  } finally {
    await journal.file.close();
  }
}

function problemOf(isTorn: boolean): string {
  return isTorn
    ? "torn: the write was interrupted, and nothing in it was acknowledged"
    : "damaged: the checksum is wrong";
}
