// The times of waiting records. The leaders give them, and a record is downloaded only if its leader
// cannot. Known times are kept, so that repeated checks of a stalled group read nothing.

import { isMillraceError } from "@millrace/protocol";
import type { ClientRuntime } from "@millrace/runtime";
import { nameOf, type OffsetRange, type RecordTimes, type WorkSources } from "./work-sources.js";

/** The cache is emptied this often, which bounds its size and covers recreated topics. */
const CACHE_TTL_MS = 300_000;

const placeOf = (range: OffsetRange): string => `${nameOf(range)}@${range.offset}`;

export function recordTimesOf(
  { brokers, probe }: Pick<WorkSources, "brokers" | "probe">,
  clock: ClientRuntime["clock"],
): RecordTimes {
  let known = new Map<string, number>();
  let expiresAtMs = 0;
  return async (ranges, signal) => {
    if (clock.nowMs() >= expiresAtMs) {
      known = new Map();
      expiresAtMs = clock.nowMs() + CACHE_TTL_MS;
    }
    const cache = known;
    const missing = ranges.filter((range) => !cache.has(placeOf(range)));
    const times = new Map(await brokers.recordTimes(missing, signal));
    const unanswered = missing.filter((range) => !times.has(nameOf(range)));
    for (const [name, facts] of await probe
      .firstRecords(unanswered, signal)
      .catch(noneIfForbidden)) {
      times.set(name, facts?.timestamp ?? null);
    }
    for (const range of ranges) {
      const time = times.get(nameOf(range)) ?? cache.get(placeOf(range));
      if (time !== undefined) {
        cache.set(placeOf(range), time);
        times.set(nameOf(range), time);
      }
    }
    return times;
  };
}

/** A user who may describe a topic but not read it still gets the rest of the check. */
function noneIfForbidden(error: unknown): [] {
  if (isMillraceError(error) && error.code === "TOPIC_AUTHORIZATION_FAILED") {
    return [];
  }
  throw error;
}
