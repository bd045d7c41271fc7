// The number of each user's tokens, so that creating one need not read all the others.

import type { MutableMetadataImage } from "./metadata-image.js";

/** A token's resource is this prefix and its id, and has one entry. */
export const TOKEN_PREFIX = "token:";

/** Adds or subtracts a token's stored entry. Null counts nothing. */
export function countToken(
  { tokenCounts }: MutableMetadataImage,
  stored: string | null,
  sign: 1 | -1,
): void {
  if (stored === null) {
    return;
  }
  const owner = ownerIn(stored);
  const count = (tokenCounts.get(owner) ?? 0) + sign;
  if (count === 0) {
    tokenCounts.delete(owner);
  } else {
    tokenCounts.set(owner, count);
  }
}

/** A committed record always takes effect, so an unreadable entry is left for its readers to report. */
function ownerIn(stored: string): string {
  try {
    return String((JSON.parse(stored) as { readonly owner: unknown }).owner);
  } catch {
    return "";
  }
}
