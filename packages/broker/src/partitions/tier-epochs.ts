// The leader epochs of a tiered log. The disk forgets an epoch with its segments, so the tier keeps
// it for the readers that ask where their log ends (KIP-320).

import type { PartitionCopy, Tier } from "@millrace/controller";
import type { Log } from "@millrace/storage";

/** This bounds the metadata. An earlier epoch counts as ending where the oldest known one begins. */
const EPOCHS_MAX = 64;

/** Returns the epochs of the evicted records, followed by those of the disk. */
export function wholeEpochs(tier: Tier | undefined, local: Log): Tier["epochs"] {
  const { leaderEpochs, logStartOffset } = local;
  // The epochs of a gap between the tier and the disk are unknown.
  if (tier === undefined || tier.endOffset < logStartOffset) {
    return leaderEpochs;
  }
  const evicted = tier.epochs.filter(({ startOffset }) => startOffset < logStartOffset);
  const lastEvicted = evicted.at(-1)?.epoch ?? -1;
  return [...evicted, ...leaderEpochs.filter(({ epoch }) => epoch > lastEvicted)];
}

/** Returns a new copy of the log with the epochs of its tier, which succeeds `previous`. */
export function withEpochs(
  copy: PartitionCopy,
  previous: Tier | undefined,
  local: Log,
): PartitionCopy {
  const { tier } = copy;
  if (tier === undefined) {
    return copy;
  }
  const epochs = wholeEpochs(previous, local).filter((it) => it.startOffset < tier.endOffset);
  return { ...copy, tier: { ...tier, epochs: epochs.slice(-EPOCHS_MAX) } };
}
