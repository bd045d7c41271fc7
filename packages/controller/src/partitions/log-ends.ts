// How the ends of two logs compare. Pure.

import type { LogEnd } from "../image/metadata-image.js";

/**
 * Whether `longer` goes on beyond `shorter`, and their last epochs show no divergence. A newer epoch
 * alone does not count, because its records may never have been committed.
 */
export function continues(longer: LogEnd, shorter: LogEnd): boolean {
  if (longer.endOffset <= shorter.endOffset) {
    return false;
  }
  // A log without an epoch has no records that could differ.
  if (longer.epoch === shorter.epoch || longer.epoch < 0 || shorter.epoch < 0) {
    return true;
  }
  return longer.epoch > shorter.epoch && longer.epochStartOffset >= shorter.endOffset;
}

/** Whether a log has newer records than another, even if the two have diverged. */
export const isNewer = (one: LogEnd, other: LogEnd): boolean =>
  continues(one, other) || (one.epoch > other.epoch && !continues(other, one));
