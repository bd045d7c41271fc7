// Where `retention.ms` and `retention.bytes` move the start of a tiered log.

import type { TieredCopy } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import type { Holds } from "../../../extensions.js";
import type { Partition } from "../../../partitions/partition.js";
import type { Archive } from "../archive/archive.js";
import { chunksOf } from "../archive/chunk-list.js";

const isExpired = ({ config: { retentionMs } }: Log, newestMs: number, nowMs: number): boolean =>
  retentionMs >= 0 && nowMs - newestMs > retentionMs;

/**
 * Judges by the disk alone, so that retention goes on while the store is away. An old segment may
 * go only if the records before it have expired too.
 */
export function expiredOnDisk(
  partition: Partition,
  { tier }: TieredCopy,
  nowMs: number,
  keptOffset?: Offset,
): Promise<Offset> {
  const { lastStableOffset: highWatermark, log, logStartOffset, wholeLog } = partition;
  const isFirst = !wholeLog.isRemote(logStartOffset) || isExpired(log, tier.newestMs, nowMs);
  const retentionMs = isFirst ? log.config.retentionMs : -1;
  const { retentionBytes } = log.config;
  return log.expiredEnd({
    retentionMs,
    retentionBytes,
    logStartOffset,
    highWatermark,
    keptOffset,
    nowMs,
  });
}

interface StoreRules {
  readonly nowMs: number;
  /** No record from here on is deleted for its age. */
  readonly keptOffset?: Offset | undefined;
  /** Learns of the chunks that only `keptOffset` keeps. */
  readonly holds?: Pick<Holds, "noteInStore" | "unreadMsMax"> | undefined;
  readonly openArchive: () => Promise<Archive>;
}

/**
 * Returns the end of the chunks that can go. It makes no request while the oldest must stay. The
 * size is that of the tier plus the segments behind it, so no record counts twice.
 */
export async function expiredInStore(
  replica: Partition,
  copy: TieredCopy,
  { holds, keptOffset = Number.POSITIVE_INFINITY, nowMs, openArchive }: StoreRules,
): Promise<Offset> {
  const { log, partition, topicId } = replica;
  const { tier } = copy;
  const { retentionBytes } = log.config;
  let totalBytes = log.segmentSizes
    .filter(({ baseOffset }) => baseOffset >= tier.endOffset)
    .reduce((sum, { sizeBytes }) => sum + sizeBytes, tier.sizeBytes);
  type Chunk = NonNullable<typeof tier.oldest>;
  const goes = (
    { endOffset, newestMs, sizeBytes }: Chunk,
    kept = Number.POSITIVE_INFINITY,
  ): boolean =>
    endOffset <= copy.startOffset ||
    (isExpired(log, newestMs, nowMs) && endOffset <= kept) ||
    (retentionBytes >= 0 && totalBytes - sizeBytes >= retentionBytes);
  let end = 0;
  let heldBytes = 0;
  let expiredOffset = 0;
  let overdueOffset = 0;
  let newestMs = 0;
  if (tier.oldest !== null && goes(tier.oldest)) {
    for await (const chunk of chunksOf(await openArchive(), { ...copy, topicId, partition })) {
      if (chunk.endOffset > tier.endOffset || !goes(chunk)) {
        break;
      }
      if (heldBytes === 0 && goes(chunk, keptOffset)) {
        end = chunk.endOffset;
      } else {
        heldBytes += chunk.sizeBytes;
      }
      expiredOffset = chunk.endOffset;
      newestMs = Math.max(newestMs, chunk.newestMs);
      if (holds !== undefined && nowMs - newestMs > holds.unreadMsMax) {
        overdueOffset = chunk.endOffset;
      }
      totalBytes -= chunk.sizeBytes;
    }
  }
  holds?.noteInStore(replica, { heldBytes, expiredOffset, overdueOffset });
  return end;
}
