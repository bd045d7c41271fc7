// Reads the commit journal's files without changing anything: their frames in order, and where in
// them the bytes are that the next start would put into log files. The replay itself is
// journal-replay.ts.

import { createTextDecoder, type FileHandle, type FileSystem } from "@millrace/runtime";
import { exists, isFileError, readFully } from "../files/files.js";
import { LOG_SUFFIX, segmentBases, segmentFileName } from "../files/segment-name.js";
import { decodeEpochCheckpoint, type EpochEntry } from "../files/text-checkpoints.js";
import { isFlippedBit } from "../segment/single-bit-error.js";
import type { StorageRuntime } from "../storage-config.js";
import {
  decodeJournalEntries,
  decodeJournalFrameHeader,
  decodeJournalHeader,
  type FoundEntry,
  JOURNAL_BODY_BYTES_MAX,
  JOURNAL_FILES,
  JOURNAL_FRAME_HEADER_BYTES,
  JOURNAL_HEADER_BYTES,
  type JournalExtent,
  type JournalFrameHeader,
  type JournalHeader,
} from "./commit-journal-format.js";

export type JournalRuntime = Pick<StorageRuntime, "fileSystem" | "compute">;

export interface OpenJournal {
  readonly file: FileHandle;
  readonly size: number;
  readonly header: JournalHeader;
}

export interface JournalFrame {
  readonly position: number;
  readonly bodyAt: number;
  readonly bodyBytes: number;
  /**
   * Undefined: the checksum is wrong. At the end of a file (`isTorn`) the write was interrupted and
   * never acknowledged; anywhere else it is corruption.
   */
  readonly entries: readonly FoundEntry[] | undefined;
  readonly isTorn: boolean;
}

/** Where bytes of a log are in the journal. */
export interface ExtentPlace extends Pick<JournalExtent, "kind"> {
  readonly file: FileHandle;
  readonly at: number;
  readonly baseOffset: number;
  readonly position: number;
  readonly sizeBytes: number;
}

/**
 * Oldest first; to be closed. A file whose header is not whole was never written to, or is empty
 * again.
 */
export async function openJournals(runtime: JournalRuntime, path: string): Promise<OpenJournal[]> {
  const journals: OpenJournal[] = [];
  for (const name of JOURNAL_FILES) {
    const journal = await openJournal(runtime, `${path}/${name}`);
    if (journal !== undefined) {
      journals.push(journal);
    }
  }
  return journals.sort((left, right) => left.header.generation - right.header.generation);
}

/** Undefined when there is no such file, or no whole header in it. */
export async function openJournal(
  runtime: JournalRuntime,
  path: string,
): Promise<OpenJournal | undefined> {
  if (!(await exists(runtime.fileSystem, path))) {
    return undefined;
  }
  const file = await runtime.fileSystem.open(path, "read");
  const bytes = await readFully(file, 0, JOURNAL_HEADER_BYTES);
  const header = bytes && decodeJournalHeader(bytes, runtime.compute);
  if (header === undefined) {
    await file.close();
    return undefined;
  }
  return { file, header, size: await file.size() };
}

/**
 * All of a file, and the bad stretches between them; at the end, one that is not whole when its
 * length is there.
 */
export async function* journalFrames(
  runtime: JournalRuntime,
  journal: OpenJournal,
): AsyncGenerator<JournalFrame, void, undefined> {
  let position: number | undefined = JOURNAL_HEADER_BYTES;
  while (position !== undefined) {
    const frame: FoundFrame | undefined = await readFrame(runtime, journal, position);
    const entries = frame?.entries;
    const next: number | undefined =
      entries === undefined
        ? await findFrame(runtime, journal, frame?.end ?? position)
        : frame?.end;
    const bodyAt: number = frame?.bodyAt ?? position;
    const end = frame?.end ?? next;
    if (end === undefined) {
      return;
    }
    const bodyBytes = end - bodyAt;
    // A frame is written when the one before is on the disk: one that follows makes a bad one
    // damage.
    const isTorn =
      entries === undefined &&
      (await areCopies(runtime, journal, next)) &&
      !(
        next === undefined &&
        frame !== undefined &&
        (await hasFlippedBit(runtime, journal, frame))
      );
    yield { position, bodyAt, bodyBytes, entries, isTorn };
    position = next;
  }
}

/**
 * Whether all whole frames from there on are copies of one, or there is none: what is bad before
 * them can be of the same write, which was interrupted.
 */
async function areCopies(
  runtime: JournalRuntime,
  journal: OpenJournal,
  from: number | undefined,
): Promise<boolean> {
  let firstCrc: number | undefined;
  for (let at = from; at !== undefined;) {
    const frame = await readFrame(runtime, journal, at);
    if (frame?.entries === undefined) {
      at = await findFrame(runtime, journal, at + 1);
      continue;
    }
    firstCrc ??= frame.bodyCrc;
    if (frame.bodyCrc !== firstCrc || frame.entries.some(({ kind }) => kind === "extent")) {
      return false;
    }
    at = frame.end;
  }
  return true;
}

/** Whether the frame was written whole. A bit among its last zeros may never have been written. */
async function hasFlippedBit(
  { compute }: JournalRuntime,
  { file, header }: OpenJournal,
  { bodyAt, bodyCrc, end }: FoundFrame,
): Promise<boolean> {
  const body = await readFully(file, bodyAt, end - bodyAt);
  return body !== undefined && isFlippedBit(body, compute.crc32c(body, header.salt) ^ bodyCrc);
}

interface FoundFrame {
  readonly bodyAt: number;
  readonly bodyCrc: number;
  readonly end: number;
  /** Undefined: the body does not match its checksum. */
  readonly entries: readonly FoundEntry[] | undefined;
}

/** Undefined when no frame's header is at `position`. */
async function readFrame(
  runtime: JournalRuntime,
  journal: OpenJournal,
  position: number,
): Promise<FoundFrame | undefined> {
  const header = await readFrameHeader(runtime, journal, position);
  if (header === undefined) {
    return undefined;
  }
  const bodyAt = position + JOURNAL_FRAME_HEADER_BYTES;
  const entries = await readBody(runtime, journal, { header, at: bodyAt });
  return { bodyAt, bodyCrc: header.bodyCrc, end: bodyAt + header.bodyBytes, entries };
}

/**
 * Where the next whole frame begins, at `from` or as far behind it as the largest frame reaches.
 */
async function findFrame(
  runtime: JournalRuntime,
  journal: OpenJournal,
  from: number,
): Promise<number | undefined> {
  const { compute } = runtime;
  const {
    file,
    header: { salt },
    size,
  } = journal;
  const window = Math.min(size - from, JOURNAL_BODY_BYTES_MAX + 2 * JOURNAL_FRAME_HEADER_BYTES);
  const bytes = window > 0 ? await readFully(file, from, window) : undefined;
  for (let at = 0; bytes !== undefined && at + JOURNAL_FRAME_HEADER_BYTES <= window; at++) {
    // The length of a body, in four bytes: nearly all places are passed over by the first of them.
    const mayBegin = bytes[at] === 0 && (bytes[at + 1] ?? 0) <= JOURNAL_BODY_BYTES_MAX >> 16;
    const header = mayBegin
      ? decodeJournalFrameHeader(bytes.subarray(at, at + JOURNAL_FRAME_HEADER_BYTES), {
          salt,
          compute,
        })
      : undefined;
    const bodyAt = from + at + JOURNAL_FRAME_HEADER_BYTES;
    if (header !== undefined && (await readBody(runtime, journal, { header, at: bodyAt }))) {
      return from + at;
    }
  }
  return undefined;
}

/**
 * Where a replay would write: by the path of a segment's file, its first byte there. Reads all of
 * the journal.
 * @param path the data directory
 */
export async function journaledPlaces(
  runtime: JournalRuntime,
  path: string,
): Promise<ReadonlyMap<string, number>> {
  const places = new Map<string, number>();
  await withExtents(runtime, path, (name, extents) => {
    for (const { baseOffset, position } of extents.filter(({ kind }) => kind === "extent")) {
      const file = `${path}/${name}/${segmentFileName(baseOffset, LOG_SUFFIX)}`;
      places.set(file, Math.min(position, places.get(file) ?? position));
    }
  });
  return places;
}

/** By the log's directory: the newest leader epochs that the journal was told. Reads all of it. */
export async function journaledEpochs(
  runtime: JournalRuntime,
  path: string,
): Promise<ReadonlyMap<string, readonly EpochEntry[]>> {
  const epochs = new Map<string, readonly EpochEntry[]>();
  await withExtents(runtime, path, async (name, extents) => {
    const place = extents.findLast(({ kind }) => kind === "epochs");
    const bytes = place && (await readFully(place.file, place.at, place.sizeBytes));
    epochs.set(name, (bytes && decodeEpochCheckpoint(createTextDecoder().decode(bytes))) ?? []);
  });
  return epochs;
}

/** The log's own file may have been stored after the journal was told, and the other way round. */
export function newerEpochs(
  stored: readonly EpochEntry[],
  journaled: readonly EpochEntry[] = [],
): readonly EpochEntry[] {
  return (journaled.at(-1)?.epoch ?? -1) > (stored.at(-1)?.epoch ?? -1) ? journaled : stored;
}

async function withExtents(
  runtime: JournalRuntime,
  path: string,
  see: (name: string, extents: readonly ExtentPlace[]) => void | Promise<void>,
): Promise<void> {
  const journals = await openJournals(runtime, path);
  try {
    for (const [name, extents] of await collectExtents(runtime, journals, () => undefined)) {
      await see(name, extents);
    }
  } finally {
    await Promise.all(journals.map(({ file }) => file.close()));
  }
}

/**
 * By the log's directory: what a replay would write, in order. `onDamage`: a frame with others
 * behind it is bad.
 */
export async function collectExtents(
  runtime: JournalRuntime,
  journals: readonly OpenJournal[],
  onDamage: (file: FileHandle, position: number) => void,
): Promise<Map<string, ExtentPlace[]>> {
  const found = new Map<string, ExtentPlace[]>();
  for (const journal of journals) {
    for await (const { bodyAt, entries, isTorn } of journalFrames(runtime, journal)) {
      for (const entry of entries ?? []) {
        note(found, entry, { file: journal.file, bodyAt });
      }
      if (entries === undefined && !isTorn) {
        onDamage(journal.file, bodyAt);
      }
    }
  }
  return found;
}

function note(
  found: Map<string, ExtentPlace[]>,
  entry: FoundEntry,
  place: { readonly file: FileHandle; readonly bodyAt: number },
): void {
  if (entry.kind === "forget") {
    found.delete(entry.name);
    return;
  }
  const { baseOffset, kind, position, sizeBytes } = entry;
  const extents = found.get(entry.name) ?? [];
  extents.push({
    kind,
    file: place.file,
    at: place.bodyAt + entry.from,
    baseOffset,
    position,
    sizeBytes,
  });
  found.set(entry.name, extents);
}

async function readFrameHeader(
  { compute }: JournalRuntime,
  { file, header, size }: OpenJournal,
  at: number,
): Promise<JournalFrameHeader | undefined> {
  const bytes = await readFully(file, at, JOURNAL_FRAME_HEADER_BYTES);
  const frame = bytes && decodeJournalFrameHeader(bytes, { salt: header.salt, compute });
  return frame !== undefined && at + JOURNAL_FRAME_HEADER_BYTES + frame.bodyBytes <= size
    ? frame
    : undefined;
}

async function readBody(
  { compute }: JournalRuntime,
  { file, header: { salt } }: OpenJournal,
  frame: { readonly header: JournalFrameHeader; readonly at: number },
): Promise<FoundEntry[] | undefined> {
  const { bodyBytes, bodyCrc } = frame.header;
  const body = await readFully(file, frame.at, bodyBytes);
  return body !== undefined && compute.crc32c(body, salt) === bodyCrc
    ? decodeJournalEntries(body)
    : undefined;
}

/**
 * The base offset of the segment that was appended to; undefined when there is no such directory,
 * or no segment.
 */
export async function lastSegment(
  fileSystem: FileSystem,
  directory: string,
): Promise<number | undefined> {
  try {
    return segmentBases(await fileSystem.readDirectory(directory)).at(-1);
  } catch (error) {
    if (isFileError(error, "NOT_FOUND")) {
      return undefined;
    }
    throw error;
  }
}
