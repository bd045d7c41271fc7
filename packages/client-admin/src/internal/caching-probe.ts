// Remembers first records, so that repeated checks do not fetch the same batches of a stalled
// group again and add to the traffic that they report.

import type { ClientRuntime } from "@millrace/runtime";
import type { OffsetRange, RecordFacts, RecordProbe } from "./work-sources.js";

/** The cache is emptied this often, which bounds its size and covers recreated topics. */
const CACHE_MS = 300_000;

const nameOf = ({ partition, topic }: OffsetRange): string => `${topic}-${partition}`;
const placeOf = (range: OffsetRange): string => `${nameOf(range)}@${range.offset}`;

export function cachingProbe(probe: RecordProbe, clock: ClientRuntime["clock"]): RecordProbe {
  let known = new Map<string, RecordFacts>();
  let expiresAtMs = 0;
  return {
    countOpenLetters: (topic, signal) => probe.countOpenLetters(topic, signal),
    async firstRecords(ranges, signal) {
      if (clock.nowMs() >= expiresAtMs) {
        known = new Map();
        expiresAtMs = clock.nowMs() + CACHE_MS;
      }
      const cache = known;
      const missing = ranges.filter((range) => !cache.has(placeOf(range)));
      const facts = new Map(await probe.firstRecords(missing, signal));
      for (const range of ranges) {
        const fact = facts.get(nameOf(range)) ?? cache.get(placeOf(range));
        if (fact !== undefined) {
          cache.set(placeOf(range), fact);
          facts.set(nameOf(range), fact);
        }
      }
      return facts;
    },
  };
}
