// The tiers of the whole cluster, and the store that must hold them.

import type { MetadataImage } from "@millrace/controller";
import { copyOf, isTiered, type TieredCopy } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import { type Archive, isDamage, type PartitionFolder } from "./archive.js";
import { readManifest } from "./chunk-list.js";

export type PlacedTier = TieredCopy & PartitionFolder & { readonly topic: string };

/** Returns the copies that may hold records which no disk has. */
export const tiersOf = (image: MetadataImage): PlacedTier[] =>
  [...image.topicsById.values()].flatMap(({ name: topic, partitions, topicId }) =>
    partitions.flatMap(({ partition }) => {
      const copy = copyOf(image, { topicId, partition });
      return isTiered(copy) && copy.tier.oldest !== null
        ? [{ ...copy, topic, topicId, partition }]
        : [];
    }),
  );

/**
 * Returns the tiers' generation, and writes its marker again if the store has lost only that. A new
 * generation would abandon the tiered records.
 * @throws MillraceError `INVALID_CONFIG` if the store is another one
 */
export async function recoverGeneration(archive: Archive, tier: PlacedTier): Promise<string> {
  const { generation, manifest, topic } = tier;
  try {
    if (manifest) {
      await readManifest(archive, tier, manifest);
    }
  } catch (error) {
    const message = `the object store lacks the tiered records of topic ${topic}: set the previous remote.storage.url, or give them up with remote.storage.enable=false`;
    throw isDamage(error) ? new MillraceError("INVALID_CONFIG", message) : error;
  }
  return await archive.beginGeneration(generation);
}
