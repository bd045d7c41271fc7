// Extends a tiered partition's copy. A chunk may hold the only copy of its records, so it is replaced
// only while the disk has all of them.

import type { TieredCopy } from "@millrace/controller";
import { MillraceError, type Offset } from "@millrace/protocol";
import { joined } from "@millrace/runtime";
import { placeholderBatches } from "@millrace/storage";
import type { Partition } from "../../../partitions/partition.js";
import { encodeBlocks, hasBlocks } from "../archive/blocks.js";
import type { ChunkList } from "../archive/chunk-list.js";
import type { Chunk } from "../archive/formats.js";
import { assertCaughtUp, isPrefixOf, Upload, type UploadContext } from "./upload.js";

/** Whether the stable records from the offset on fill a chunk, or keep a sealed segment on disk. */
export function hasBacklog(
  { finalOffset, log }: Partition,
  offset: Offset,
  chunkBytes: number,
): boolean {
  const sealedEnd = log.segmentSizes.at(-1)?.baseOffset ?? 0;
  return (
    (offset < sealedEnd && sealedEnd <= finalOffset) ||
    log.availableBytes(offset, finalOffset) >= chunkBytes
  );
}

const isCurrent = (partition: Partition, copy: TieredCopy): boolean =>
  copy.endOffset === partition.highWatermark &&
  copy.tier.endOffset >= partition.finalOffset &&
  (copy.tier.oldest?.endOffset ?? Number.POSITIVE_INFINITY) > copy.startOffset &&
  (copy.endOffset === copy.tier.endOffset || isPrefixOf(partition.log, copy));

export async function uploadTier(
  partition: Partition,
  previous: TieredCopy,
  context: UploadContext,
): Promise<void> {
  const { broker, generation, renewal, scope } = context;
  const { highWatermark, finalOffset, log } = partition;
  const { tier } = previous;
  const isInStore = previous.generation === generation;
  if (!isInStore && tier.oldest !== null) {
    throw new MillraceError(
      "INVALID_CONFIG",
      "the object store lacks the partition's tiered records: check remote.storage.url",
    );
  }
  if (
    isInStore &&
    scope !== "full" &&
    renewal?.isTrimmed !== true &&
    isCurrent(partition, previous)
  ) {
    return;
  }
  assertCaughtUp(partition, previous);
  const upload = new Upload(partition, context, previous);
  const { list } = upload;
  if (tier.oldest !== null) {
    await upload.continueFrom(previous, async () => {
      await list.dropLastWhile((chunk) => !hasBlocks(chunk));
      if (finalOffset >= tier.endOffset) {
        const isOnDisk = ({ startOffset }: Chunk): boolean =>
          Math.max(startOffset, previous.startOffset) >= log.logStartOffset;
        await (scope === "full"
          ? list.dropLastWhile(isOnDisk)
          : upload.dropSmallChunks(log.logStartOffset));
      }
    });
    if (upload.endOffset === tier.endOffset && tier.endOffset < log.logStartOffset) {
      await bridgeGap(partition, list, context);
    }
  }
  // A round may be about to put the previous copy into its snapshot, so the copy must not shrink.
  const committableFrom = Math.max(tier.endOffset, Math.min(previous.endOffset, highWatermark));
  const chunkBytes = broker.config["remote.storage.chunk.bytes"];
  await upload.extend({
    endOffset: finalOffset,
    committableFrom,
    withBlocks: true,
    continuesAt: (offset) =>
      scope !== "backlog" || offset < committableFrom || hasBacklog(partition, offset, chunkBytes),
  });
  const endOffset = scope === "backlog" ? Math.min(committableFrom, highWatermark) : highWatermark;
  await upload.extend({ endOffset, committableFrom });
  await upload.commit();
}

/**
 * The leader's log begins behind the tier's end if retention ran while tiering began, or if the
 * metadata lost commits. Placeholders keep the older records readable.
 */
async function bridgeGap(
  partition: Partition,
  list: ChunkList,
  { archive, broker }: UploadContext,
): Promise<void> {
  const last = list.recent.at(-1);
  if (last !== undefined) {
    const { endOffset: startOffset, lastEpoch } = last;
    const endOffset = partition.log.logStartOffset;
    const fields = {
      topic: partition.topic,
      partition: partition.partition,
      startOffset,
      endOffset,
    };
    broker.runtime.logger.error(
      fields,
      "these offsets are neither on disk nor in the object store",
    );
    const gap = {
      firstOffset: startOffset,
      lastOffset: endOffset - 1,
      leaderEpoch: lastEpoch,
      maxTimestamp: -1,
    };
    const batches = joined(placeholderBatches(gap, archive.runtime.compute));
    const { bytes, index } = await encodeBlocks(archive, batches, { has: () => false });
    await list.append(bytes, { ...index, startOffset, endOffset, lastEpoch });
  }
}
