// Removes the newest records from a tiered partition's copy, for the reversal of a mirror.

import type { Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import { withEpochs } from "../../../partitions/tier-epochs.js";
import type { WholeLog } from "../../../partitions/whole-log.js";
import type { Archive, PartitionFolder } from "../archive/archive.js";
import { hasBlocks } from "../archive/blocks.js";
import { ChunkList } from "../archive/chunk-list.js";
import { cutChunk } from "../archive/cut-chunk.js";
import type { UploadContext } from "../uploads/upload.js";

/** Commits a copy without the batches from the offset on. Returns the offset at which they began. */
export async function truncateTier(
  { copy, leaderEpoch, local }: WholeLog,
  offset: Offset,
  { archive, broker }: Pick<UploadContext, "archive" | "broker">,
): Promise<Offset> {
  if (copy === undefined) {
    return offset;
  }
  const id = { topicId: local.topicId, partition: local.partition };
  const place = { ...id, generation: copy.generation };
  const list = new ChunkList(archive, place, { commit: copy.commit + 1, isTiered: true });
  if (copy.tier.oldest !== null && offset > copy.startOffset) {
    await list.load(copy);
    await list.dropLastWhile((chunk) => !hasBlocks(chunk) || chunk.startOffset >= offset);
    await shortenLastChunk(list, offset, { archive, place });
    await list.dropBefore(copy.startOffset);
  }
  const shorter = withEpochs(await list.save(Math.min(offset, copy.startOffset)), copy.tier, local);
  const ends = { ...id, offset, endOffset: shorter.endOffset };
  assertInvariant(shorter.endOffset <= offset, "a truncated tier has no later record", ends);
  await broker.controller.submit("commitCopy", { ...id, leaderEpoch, copy: shorter, isCut: true });
  return offset < copy.tier.endOffset ? shorter.endOffset : offset;
}

async function shortenLastChunk(
  list: ChunkList,
  offset: Offset,
  store: { readonly archive: Archive; readonly place: PartitionFolder },
): Promise<void> {
  const chunk = list.recent.at(-1);
  if (chunk === undefined || chunk.endOffset <= offset) {
    return;
  }
  const kept = await cutChunk(store, chunk, ({ lastOffset }) => lastOffset < offset);
  await list.dropLastWhile((it) => it === chunk);
  if (kept !== undefined) {
    await list.append(kept.bytes, kept.fields);
  }
}
