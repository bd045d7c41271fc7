// Makes room in a mirror's cut, which has a limit for the positions of all queues together.

import { openPage } from "../jobs/job-page.js";
import { isRemovalPage } from "../jobs/removed-jobs.js";
import type { QueuePosition } from "./queue-progress.js";
import { truncateProgress } from "./truncate-progress.js";

/** A truncated progress can be a few bytes longer. */
const SPARE_BYTES = 1_024;

export const pageBytesOf = ({ pages = [] }: QueuePosition): number =>
  pages.reduce((sum, { jobs }) => sum + jobs.length, 0);

/**
 * Frees `excessBytes` by ending the positions with the longest backlogs of held-back jobs earlier. The
 * jobs behind such an end count as undelivered, so none is lost, but a finished one can run again.
 */
export function shortenBacklogs<Position extends QueuePosition & { readonly groupId: string }>(
  positions: readonly Position[],
  excessBytes: number,
): { positions: readonly Position[]; shortenedQueues: string[] } {
  const longestFirst = positions
    .map((position, index) => ({ position, index, bytes: pageBytesOf(position) }))
    .sort((one, other) => other.bytes - one.bytes);
  const shortened = [...positions];
  const groupIds: string[] = [];
  let left = excessBytes + SPARE_BYTES;
  for (const { bytes, index, position } of longestFirst) {
    const offset = left > 0 ? endThatFrees(position, left) : undefined;
    if (offset !== undefined) {
      const truncated = truncateProgress(position, offset, { keepsRecords: true });
      shortened[index] = truncated;
      left -= bytes - pageBytesOf(truncated);
      groupIds.push(position.groupId);
    }
  }
  return { positions: shortened, shortenedQueues: groupIds };
}

/** Returns undefined if the position holds back no job. */
function endThatFrees({ pages = [] }: QueuePosition, bytes: number): number | undefined {
  // The pages of failures have still higher numbers than those of removals.
  const lastFirst = pages.filter((it) => !isRemovalPage(it)).sort((a, b) => b.number - a.number);
  let end: number | undefined;
  let freed = 0;
  for (const page of lastFirst) {
    const { first, heldBackCount } = openPage(page);
    freed += page.jobs.length;
    end = heldBackCount > 0 ? first : end;
    if (freed >= bytes && end === first) {
      break;
    }
  }
  return end;
}
