// The recent departures of members, which a group keeps in memory.

import type { Departure, Member } from "./group-state.js";

const KEPT_MAX = 8;
export const KEPT_MS = 300_000;
/** Closer departures are thinned out, so that the kept ones span more than a minute. */
const SPACING_MS = 15_000;

export const isSubscribed = (member: Member | null | undefined): boolean =>
  Boolean(member?.settings.topics.length || member?.settings.pattern || member?.regex);

/** Returns the departures to keep, the oldest first. */
export function withDeparture(earlier: readonly Departure[], next: Departure): Departure[] {
  const recent = earlier.filter(({ atMs }) => next.atMs - atMs < KEPT_MS);
  const [previous, last] = recent.slice(-2);
  const isDense = previous && last && last.atMs - previous.atMs < SPACING_MS;
  return [...(isDense ? recent.slice(0, -1) : recent), next].slice(-KEPT_MAX);
}
