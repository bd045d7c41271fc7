// Brings one partition's copy up to its high watermark. Unless the topic is tiered, the copy follows
// the leader's log: records that retention, compaction or an unclean election removed leave it, and
// stay in older snapshots.

import { copyOf, type PartitionCopy } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import type { Partition } from "../../../partitions/partition.js";
import { assertCaughtUp, isPrefixOf, Upload, type UploadContext } from "./upload.js";
import { uploadTier } from "./upload-tier.js";

/**
 * Whether compaction calls for a new copy: the cleaner may have removed a tombstone that was never
 * uploaded, or the copy is mostly replaced records.
 */
const isOutdated = (log: Log, copy: { endOffset: Offset | undefined; sizeBytes: number }) =>
  log.cleanedTo > log.logStartOffset &&
  (log.cleanedTo > (copy.endOffset ?? 0) || copy.sizeBytes > 2 * log.sizeBytes);

const isCurrent = (log: Log, copy: PartitionCopy, endOffset: Offset): boolean =>
  copy.startOffset === log.logStartOffset &&
  copy.endOffset === endOffset &&
  (copy.manifest === null || (isPrefixOf(log, copy) && !isOutdated(log, copy)));

/** Makes no request if the copy is current. */
export async function uploadPartition(partition: Partition, context: UploadContext): Promise<void> {
  const { broker, generation, renewal, scope } = context;
  const { highWatermark: endOffset, log, wholeLog } = partition;
  if (wholeLog.copy !== undefined) {
    return await uploadTier(partition, wholeLog.copy, context);
  }
  const committed = copyOf(broker.controller.image, partition);
  const previous = committed?.generation === generation ? committed : undefined;
  const upload = new Upload(partition, context, committed);
  const maySkip = scope === "new" && renewal?.isCompacted !== true && renewal?.isTrimmed !== true;
  if (scope === "backlog" || (previous && maySkip && isCurrent(log, previous, endOffset))) {
    return;
  }
  if (previous !== undefined) {
    assertCaughtUp(partition, previous);
  }
  if (previous !== undefined && scope === "new" && renewal?.isCompacted !== true) {
    await upload.continueFrom(previous, async () => {
      await upload.list.dropLastWhile((chunk) => !isPrefixOf(log, chunk));
      await upload.dropSmallChunks(log.cleanedTo);
      if (isOutdated(log, upload.list)) {
        upload.list.clear();
      }
    });
  }
  const committableFrom = Math.max(previous?.endOffset ?? 0, log.cleanedTo);
  await upload.extend({ endOffset, committableFrom });
  await upload.commit();
}
