// Replaces several segments by the one that compaction has made of them. A file system cannot do that
// in one step, so the file's name tells a start how far the swap had come:
//
//   name           the log consists of  a start
//   .log.cleaned   the old segments     removes the file.
//   .log.swap      the new segment      removes the old segments that it covers, and renames it.
//   .log           the new segment      has nothing to do.
//
// The directory is synced after each step. Otherwise a power cut could keep the removal of the old
// segments, but lose the rename that makes the new one count.
//
// Invariant: the new segment ends where the last old one ends, because placeholders stand for the
// removed batches. A start finds the covered segments by that end. `swapSegments` asserts it before the
// first rename.

import type { FileSystem } from "@millrace/runtime";
import { assertInvariant } from "@millrace/runtime";
import { removeIfPresent } from "../files/files.js";
import {
  CLEANED_SUFFIX,
  LOG_SUFFIX,
  parseSegmentFileName,
  SWAP_SUFFIX,
  segmentBases,
  segmentFileName,
} from "../files/segment-name.js";
import { scanBatches } from "../segment/batch-scanner.js";
import { BatchSequence } from "../segment/batch-sequence.js";
import { SEGMENT_SUFFIXES, Segment } from "../segment/segment.js";
import type { SegmentLocation } from "../segment/segment-indexes.js";
import { type LogState, segmentLocation } from "../state/log-state.js";
import { retryOnShortage, syncLogDirectory } from "../state/shortage-retry.js";
import type { CleanedSegment } from "./cleaned-segment.js";

const SWAP_FILE_SUFFIX = LOG_SUFFIX + SWAP_SUFFIX;
const CLEANED_FILE_SUFFIX = LOG_SUFFIX + CLEANED_SUFFIX;

/**
 * Puts `cleaned` in the place of `replaced`, segments of the log one after the other. Runs while
 * nothing else changes the log's files. An error after the swap has taken effect is final.
 */
export async function swapSegments(
  log: LogState,
  replaced: readonly Segment[],
  cleaned: CleanedSegment,
): Promise<void> {
  const { fileSystem } = log.runtime;
  const { directory } = log;
  const [first] = replaced as readonly [Segment, ...Segment[]];
  const path = `${directory}/${segmentFileName(first.baseOffset, LOG_SUFFIX)}`;
  const { endOffset } = cleaned.indexes;
  assertInvariant(
    endOffset === replaced.at(-1)?.endOffset,
    "a cleaned segment covers those that it replaces",
    { path, endOffset },
  );
  // Its index files get the names that the new segment's have.
  await first.leaveIndexFiles();
  await retryOnShortage(log, () => fileSystem.rename(cleaned.path, path + SWAP_SUFFIX));
  await syncLogDirectory(log);
  for (const segment of replaced) {
    await retryOnShortage(log, () => log.services.retire(segment));
  }
  await syncLogDirectory(log);
  await retryOnShortage(log, () => fileSystem.rename(path + SWAP_SUFFIX, path));
  await syncLogDirectory(log);
  const location = segmentLocation(log, first.baseOffset);
  const segment = new Segment({ ...location, summary: cleaned.indexes });
  log.segments.replace(replaced, segment);
  log.compaction.swapCount++;
  for (const old of replaced) {
    log.services.removeLater(old, log.config.fileDeleteDelayMs);
  }
  // Readers of the tail see what readers of the file see.
  log.tail.dropThrough(segment.endOffset - 1);
  await cleaned.indexes.storeOrForget();
}

/**
 * At a start: finishes swaps that a stop interrupted after they were a fact, and removes what
 * cleanings left unfinished before. Durable when it resolves; may be repeated when it did not.
 * @returns the names of all files that are there then
 */
export async function finishSwaps(
  location: Omit<SegmentLocation, "baseOffset">,
): Promise<readonly string[]> {
  const { fileSystem, directory } = location;
  const list = async (): Promise<string[]> =>
    (await fileSystem.readDirectory(directory)).map(({ name }) => name);
  const names = await list();
  const swaps: number[] = [];
  let hasLeftovers = false;
  for (const name of names) {
    const parsed = parseSegmentFileName(name);
    if (parsed?.suffix === CLEANED_FILE_SUFFIX) {
      hasLeftovers = true;
      await removeIfPresent(fileSystem, `${directory}/${name}`);
    } else if (parsed?.suffix === SWAP_FILE_SUFFIX) {
      swaps.push(parsed.baseOffset);
    }
  }
  for (const baseOffset of swaps) {
    await finishSwap({ ...location, baseOffset });
  }
  return hasLeftovers || swaps.length > 0 ? await list() : names;
}

async function finishSwap(location: SegmentLocation): Promise<void> {
  const { fileSystem, directory, baseOffset } = location;
  const path = `${directory}/${segmentFileName(baseOffset, LOG_SUFFIX)}`;
  const endOffset = await endOf(location, path + SWAP_SUFFIX);
  const bases = segmentBases(await fileSystem.readDirectory(directory));
  if (endOffset === undefined && bases.includes(baseOffset)) {
    // Damaged, and the segments it was to replace are still there.
    await removeIfPresent(fileSystem, path + SWAP_SUFFIX);
    await fileSystem.syncDirectory(directory);
    return;
  }
  for (const covered of bases) {
    if (covered >= baseOffset && covered < (endOffset ?? baseOffset + 1)) {
      await removeSegment(fileSystem, directory, covered);
    }
  }
  // Also the hints of segments whose batches went before theirs.
  await removeSegment(fileSystem, directory, baseOffset);
  await fileSystem.syncDirectory(directory);
  await fileSystem.rename(path + SWAP_SUFFIX, path);
  await fileSystem.syncDirectory(directory);
}

/** Where the segment file ends, exclusive; undefined when it is damaged. */
async function endOf(location: SegmentLocation, path: string): Promise<number | undefined> {
  const file = await location.fileSystem.open(path, "read");
  try {
    const sequence = new BatchSequence(location.baseOffset);
    const { problem } = await scanBatches({
      file,
      from: 0,
      to: await file.size(),
      verifyCrc: location.compute,
      sequence,
      visit: () => undefined,
    });
    return problem === undefined ? sequence.nextOffset : undefined;
  } finally {
    await file.close();
  }
}

async function removeSegment(
  fileSystem: FileSystem,
  directory: string,
  baseOffset: number,
): Promise<void> {
  for (const suffix of SEGMENT_SUFFIXES) {
    await removeIfPresent(fileSystem, `${directory}/${segmentFileName(baseOffset, suffix)}`);
  }
}
