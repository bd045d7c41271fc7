// How many producers all logs together know. A log has a bound of its own, which ten thousand logs
// could each reach.

import type { Log } from "../log/log.js";

/**
 * Forgets producers until at most `max` are known. Logs that know few lose none: those that know
 * the most do.
 */
export function boundProducers(logs: readonly Log[], max: number): void {
  const all = logs.map(({ producers }) => producers);
  let total = all.reduce((sum, { size }) => sum + size, 0);
  if (total <= max) {
    return;
  }
  all.sort((one, other) => other.size - one.size);
  for (const [index, { size }] of all.entries()) {
    total -= size;
    const share = Math.floor((max - total) / (index + 1));
    // Those behind are as they are; all up to here get the same.
    if (share >= (all[index + 1]?.size ?? 0)) {
      for (const producers of all.slice(0, index + 1)) {
        producers.keepNewest(share);
      }
      return;
    }
  }
}
