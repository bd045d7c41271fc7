// Producer state from disk: the newest snapshot, and the headers of the batches behind it.

import { isCommitMarker, type OffsetRange } from "@millrace/protocol";
import { readFully } from "../files/files.js";
import { type ScanEnd, type ScannedBatch, scanBatches } from "../segment/batch-scanner.js";
import type { Segment } from "../segment/segment.js";
import { SegmentDamage } from "../segment/segment-damage.js";
import { surveyDamaged } from "../segment/survey.js";
import type { LogState } from "./log-state.js";
import { loadProducerSnapshot } from "./producer-snapshots.js";

/**
 * Makes `log.producers` what they are when the log ends at `endOffset`. Returns the first damage
 * that it had to skip, for which the caller must quarantine the log.
 * @param snapshots the offsets of those that are there
 */
export async function replayProducers(
  log: LogState,
  endOffset: number,
  snapshots: readonly number[],
): Promise<SegmentDamage | undefined> {
  const state = log.producers;
  const { fileSystem, compute } = log.runtime;
  const location = { fileSystem, compute, directory: log.directory };
  const loaded = await loadProducerSnapshot(location, endOffset, snapshots);
  // Batches between an old snapshot and the first segment cannot be replayed any more: its content
  // may be outdated, and would refuse its producers for ever. Unknown ones may begin anywhere.
  const isConnected = loaded !== undefined && loaded.offset >= log.segments.first.baseOffset;
  const snapshot = isConnected ? loaded : undefined;
  const from = snapshot?.offset ?? 0;
  state.restore(snapshot?.producers ?? [], snapshot?.transactions);
  log.bytesSinceSnapshot = 0;
  let damage: SegmentDamage | undefined;
  for (const segment of log.segments.all) {
    if (segment.endOffset > from) {
      const found = await replaySegment(log, segment, { from, to: endOffset });
      damage ??= found;
    }
  }
  return damage;
}

async function replaySegment(
  log: LogState,
  segment: Segment,
  range: OffsetRange,
): Promise<SegmentDamage | undefined> {
  const indexes = await segment.indexes(log.config.indexIntervalBytes);
  const entry = indexes.offsets.lookup(range.from);
  const bytes = { segment, from: entry?.position ?? 0, to: segment.sizeBytes };
  const { position, problem } = await replayBytes(log, bytes, range);
  if (problem === undefined) {
    return undefined;
  }
  // The batches behind the damage are still served, so their aborted transactions must be known.
  const known = { epochs: log.epochs, compute: log.runtime.compute };
  const runs = segment.runs ?? (await surveyDamaged(segment, known)).good;
  for (const { from, to } of runs.filter((run) => run.from > position)) {
    await replayBytes(log, { segment, from, to }, range);
  }
  return new SegmentDamage(segment.path, position, problem);
}

function replayBytes(
  log: LogState,
  { segment, from, to }: { readonly segment: Segment; readonly from: number; readonly to: number },
  range: OffsetRange,
): Promise<ScanEnd> {
  const nowMs = log.runtime.clock.nowMs();
  // A start must not hold a file for each log: there may be more logs than the process has files.
  return segment.glancing((file) => {
    const replay = (header: ScannedBatch["header"], isCommit?: boolean): undefined => {
      log.producers.replay(isCommit === undefined ? header : { ...header, isCommit }, nowMs);
      if (header.producerId >= 0) {
        log.producers.keepNewest(log.storage.producersPerLogMax);
      }
    };
    return scanBatches({
      file,
      from,
      to,
      visit: ({ header, position }) => {
        if (header.lastOffset >= range.to) {
          return false;
        }
        if (header.baseOffset < range.from) {
          return undefined;
        }
        log.bytesSinceSnapshot += header.sizeBytes;
        return header.isControl && header.isTransactional
          ? readFully(file, position, header.sizeBytes).then((bytes) =>
              replay(header, bytes !== undefined && isCommitMarker(bytes, 0, header)),
            )
          : replay(header);
      },
    });
  });
}
