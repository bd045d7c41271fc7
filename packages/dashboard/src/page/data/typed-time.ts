// Reads typed times with the parser of the command line, in the zone that the page displays.

import { parseMoment } from "@millrace/client-core";

/**
 * Returns milliseconds since 1970. A time without a zone is in UTC when `isUtc` is set.
 * @throws InputError when the text is malformed, ambiguous or impossible
 */
export function typedMoment(text: string, isUtc: boolean, nowMs = Date.now()): number {
  if (isUtc && !/utc|gmt|:\d\d(?:[.,]\d+)?\s*(?:z|[+-]\d[\d:]*)\s*$/i.test(text)) {
    try {
      return parseMoment(`${text.trim()} UTC`, nowMs);
    } catch {
      // Durations and Unix times take no zone, and an error should quote the text as typed.
    }
  }
  return parseMoment(text, nowMs);
}
