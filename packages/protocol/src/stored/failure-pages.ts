// Tells the pages with a queue's failed jobs from its other pages.

import type { QueuePage } from "../messages/groups/groups.js";

export const FIRST_FAILURE_PAGE = 2 ** 46;

export const isFailurePage = ({ number }: QueuePage): boolean => number >= FIRST_FAILURE_PAGE;

/** Returns a position for release 0.6.0, which would take these pages for damaged removals, and forget all of those. */
export function withoutFailurePages<
  Position extends { readonly pages?: readonly QueuePage[] | undefined },
>(position: Position): Position {
  if (position.pages?.some(isFailurePage) !== true) {
    return position;
  }
  const pages = position.pages.filter((page) => !isFailurePage(page));
  return { ...position, pages: pages.length === 0 ? undefined : pages };
}
