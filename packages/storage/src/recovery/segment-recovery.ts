// Opening one segment after a stop of any kind. A sealed segment is taken at its index state's
// word, or its headers are walked. The active one is trusted up to the recovery point; what lies
// beyond is verified batch by batch, written again and synced before it counts: after a failed sync
// the page cache shows bytes that the disk does not have.

import type { FileHandle } from "@millrace/runtime";
import { CHUNK_BYTES, readFully, writeFully } from "../files/files.js";
import { LOG_SUFFIX, segmentFileName } from "../files/segment-name.js";
import { scanBatches } from "../segment/batch-scanner.js";
import { BatchSequence } from "../segment/batch-sequence.js";
import type { LeaderEpochs } from "../segment/leader-epochs.js";
import { rewind } from "../segment/rewind.js";
import type { UndamagedRun } from "../segment/segment.js";
import { Segment } from "../segment/segment.js";
import {
  readIndexState,
  SegmentIndexes,
  type SegmentLocation,
} from "../segment/segment-indexes.js";
import { damageText, surveySegment } from "../segment/survey.js";

export interface SealedRecovery {
  readonly segment: Segment;
  /** Why the segment is not whole; undefined when it is. */
  readonly damage: string | undefined;
}

export interface SealedRecoveryOptions {
  /** The next segment's base offset: where this one must end. */
  readonly endOffset: number;
  /** The epochs from the checkpoint file; undefined when it is lost. */
  readonly epochs: LeaderEpochs | undefined;
  readonly indexIntervalBytes: number;
}

export async function recoverSealed(
  location: SegmentLocation,
  options: SealedRecoveryOptions,
): Promise<SealedRecovery> {
  const path = `${location.directory}/${segmentFileName(location.baseOffset, LOG_SUFFIX)}`;
  const { epochs, endOffset, indexIntervalBytes } = options;
  const { size } = await location.fileSystem.status(path);
  const state = await readIndexState(location);
  if (state?.logBytes === size && state.endOffset === endOffset) {
    return { segment: new Segment({ ...location, summary: state }), damage: undefined };
  }
  const indexes = new SegmentIndexes(location);
  const file = await location.fileSystem.open(path, "read");
  try {
    const end = await scanBatches({
      file,
      from: 0,
      to: size,
      sequence: new BatchSequence(location.baseOffset, epochs),
      visit: ({ header }) => {
        indexes.add(header, indexIntervalBytes);
        return undefined;
      },
    });
    indexes.finish();
    const { maxTimestamp, maxTimestampOffset, firstTimestamp } = indexes;
    const summary = { logBytes: size, endOffset, maxTimestamp, maxTimestampOffset, firstTimestamp };
    if (end.problem === undefined && indexes.endOffset === endOffset) {
      await indexes.storeOrForget();
      return { segment: new Segment({ ...location, summary }), damage: undefined };
    }
    const survey = await surveySegment({
      ...location,
      file,
      size,
      nextSegment: endOffset,
      recoveryPoint: endOffset,
      isQuarantined: true,
      epochs,
    });
    const segment = new Segment({ ...location, summary, runs: survey.good });
    return { segment, damage: damageText(path, survey) };
  } finally {
    await file.close();
  }
}

export interface ActiveRecovery {
  readonly segment: Segment;
  readonly verifiedBytes: number;
  readonly cutBytes: number;
  readonly cutReason: string | undefined;
  readonly damage: string | undefined;
}

export interface ActiveRecoveryOptions {
  /** Everything before it was on the disk once. */
  readonly recoveryPoint: number;
  /** Whether a power cut may have lost earlier writes and kept later ones, as with `flush=os`. */
  readonly mayHaveHoles: boolean;
  /** The epochs from the checkpoint file; undefined when it is lost. */
  readonly epochs: LeaderEpochs | undefined;
  readonly indexIntervalBytes: number;
  /**
   * Damage of the log was found before: nothing is cut, for what looks like a torn tail may be that
   * damage.
   */
  readonly isQuarantined: boolean;
  /** Some bytes that are read are not the file's, so none are written again. */
  readonly isUnreadable: boolean;
  /**
   * After a clean stop. A size that is set again counts as a write, by which retention judges a
   * file's age.
   */
  readonly isSizeDurable: boolean;
  /** Most small logs have no stored indexes, and a look for a missing file is dear. */
  readonly hasIndexState: boolean;
  /** Stores the evidence that the tail, which is cut next, may have been acknowledged. */
  readonly onDoubt: (evidence: string) => Promise<void>;
}

export async function recoverActive(
  location: SegmentLocation,
  options: ActiveRecoveryOptions,
): Promise<ActiveRecovery> {
  const path = `${location.directory}/${segmentFileName(location.baseOffset, LOG_SUFFIX)}`;
  const { isQuarantined, isSizeDurable } = options;
  const { size } = await location.fileSystem.status(path);
  const file = await location.fileSystem.open(path, "readWrite");
  try {
    const trusted = await trustedPart({ location, file, size, options });
    const indexes = trusted ?? new SegmentIndexes(location);
    const from = indexes.logBytes;
    const survey = await surveySegment({
      ...options,
      compute: location.compute,
      file,
      size,
      from,
      baseOffset: indexes.endOffset,
      nextSegment: undefined,
      visit: ({ header, position }) => {
        if (position === indexes.logBytes) {
          indexes.add(header, options.indexIntervalBytes);
        }
        return undefined;
      },
    });
    const { torn } = survey;
    const isDamaged = survey.damaged.length > 0 || (isQuarantined && torn !== undefined);
    if (!isDamaged && torn?.isDoubtful === true) {
      await options.onDoubt(
        `${path}: the last batch, at byte ${torn.at}, is damaged: ${torn.problem}`,
      );
    }
    const to = isDamaged ? size : indexes.logBytes;
    await writeAgain(file, {
      from: options.isUnreadable ? to : trusted === undefined ? indexes.logBytes : from,
      to,
      size,
      isSizeDurable,
    });
    const stored = options.hasIndexState ? await readIndexState(location) : undefined;
    if (stored !== undefined && stored.logBytes !== indexes.logBytes) {
      // It may describe batches that are gone, and must not be believed when others take their
      // place.
      await indexes.storeOrForget();
    }
    const segment = isDamaged
      ? damagedSegment(location, { indexes, size, good: survey.good })
      : new Segment({ ...location, summary: indexes, indexes });
    const tornText =
      isDamaged && torn !== undefined
        ? `${path}: the batch at byte ${torn.at} is damaged: ${torn.problem}`
        : undefined;
    return {
      segment,
      damage: damageText(path, survey) ?? tornText,
      verifiedBytes: trusted === undefined ? 0 : indexes.logBytes - from,
      cutBytes: size - to,
      cutReason: isDamaged ? undefined : torn?.problem,
    };
  } finally {
    await file.close();
  }
}

/** `indexes` describes the first undamaged batches; `good` may hold some of them again. */
function damagedSegment(
  location: SegmentLocation,
  damaged: {
    readonly indexes: SegmentIndexes;
    readonly size: number;
    readonly good: readonly UndamagedRun[];
  },
): Segment {
  const { indexes, size, good } = damaged;
  const { baseOffset, maxTimestamp, maxTimestampOffset, firstTimestamp } = indexes;
  const first = { from: 0, to: indexes.logBytes, baseOffset, endOffset: indexes.endOffset };
  const runs = [first, ...good.filter(({ from }) => from >= first.to)];
  const endOffset = runs.at(-1)?.endOffset ?? indexes.endOffset;
  const summary = { logBytes: size, endOffset, maxTimestamp, maxTimestampOffset, firstTimestamp };
  return new Segment({ ...location, summary, indexes, runs });
}

interface TrustedWalk {
  readonly location: SegmentLocation;
  readonly file: FileHandle;
  readonly size: number;
  readonly options: ActiveRecoveryOptions;
}

/**
 * Everything before the recovery point, by its headers: from the stored indexes if they lead there,
 * else from the beginning. Undefined when something is wrong with it.
 */
async function trustedPart(walk: TrustedWalk): Promise<SegmentIndexes | undefined> {
  const stored = walk.options.hasIndexState ? await loadRewound(walk) : undefined;
  const found = stored && (await walkToRecoveryPoint(walk, stored));
  return found ?? (await walkToRecoveryPoint(walk, new SegmentIndexes(walk.location)));
}

async function loadRewound(walk: TrustedWalk): Promise<SegmentIndexes | undefined> {
  const { location, file, size, options } = walk;
  const indexes = await SegmentIndexes.load(location);
  if (indexes === undefined) {
    return undefined;
  }
  if (indexes.endOffset <= options.recoveryPoint && indexes.logBytes <= size) {
    return indexes;
  }
  return (await rewind(indexes, file, options.recoveryPoint)) ? indexes : undefined;
}

/** Undefined when the headers do not lead there. */
async function walkToRecoveryPoint(
  walk: TrustedWalk,
  indexes: SegmentIndexes,
): Promise<SegmentIndexes | undefined> {
  const { recoveryPoint, indexIntervalBytes, epochs } = walk.options;
  if (indexes.endOffset >= recoveryPoint) {
    return indexes;
  }
  let last = indexes.logBytes;
  await scanBatches({
    file: walk.file,
    from: indexes.logBytes,
    to: walk.size,
    sequence: new BatchSequence(indexes.endOffset, epochs),
    visit: ({ header, position }) => {
      if (header.baseOffset >= recoveryPoint) {
        return false;
      }
      last = position;
      indexes.add(header, indexIntervalBytes);
      return undefined;
    },
  });
  // A batch's size is confirmed by its successor; the last one's has only its CRC.
  const isWhole =
    indexes.endOffset >= recoveryPoint &&
    (await isGenuine(walk, { from: last, to: indexes.logBytes }));
  return isWhole ? indexes : undefined;
}

async function isGenuine(
  { file, location }: TrustedWalk,
  batch: { readonly from: number; readonly to: number },
): Promise<boolean> {
  const { position } = await scanBatches({
    file,
    ...batch,
    verifyCrc: location.compute,
    visit: () => undefined,
  });
  return position === batch.to;
}

interface AgainRange {
  readonly from: number;
  readonly to: number;
  readonly size: number;
  readonly isSizeDurable: boolean;
}

/**
 * Cuts the file at `to`, and writes and syncs what lies between `from` and there. It is cut even if
 * it ends there already: after a truncation whose sync failed the page cache shows a size that the
 * disk does not have, and what was cut must not come back. After a clean stop there is mostly
 * nothing to do.
 */
async function writeAgain(file: FileHandle, range: AgainRange): Promise<void> {
  const { from, to, size, isSizeDurable } = range;
  if (from === to && to === size && isSizeDurable) {
    return;
  }
  if (to < size || !isSizeDurable) {
    await file.truncate(to);
  }
  for (let position = from; position < to; position += CHUNK_BYTES) {
    const bytes = await readFully(file, position, Math.min(CHUNK_BYTES, to - position));
    if (bytes === undefined) {
      throw new Error(`${file.path}: the file shrank while it was recovered`);
    }
    await writeFully(file, [bytes], position);
  }
  await file.sync();
}
