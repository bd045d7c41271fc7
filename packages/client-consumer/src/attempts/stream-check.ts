// A loop's record counts as processed when the next one is requested. A Node or web stream requests
// records ahead of its sink, so a failure loses those in its buffer. To an iterator, a stream looks
// like any other loop, and only the call stack tells them apart.

import { MillraceError } from "@millrace/protocol";

/** The frames of `pipeline`, of `Readable.from`, and of a web stream that pulls. */
const streamFrame = /\bpumpTo(Node|Web)\b|internal\/streams\/from\b|PullIfNeeded\b/;

const READS_AHEAD =
  "a stream reads this consumer ahead of its sink, so records would count as processed before they are written, and a failure would lose them; use pipeRecords(consumer, sink) in place of pipeline() or Readable.from()";

/**
 * Call it within a loop's first request for a record, if the reader commits by itself.
 * @throws MillraceError `INVALID_ARGUMENT`
 */
export function refuseStream(): void {
  if (streamFrame.test(new Error().stack ?? "")) {
    throw new MillraceError("INVALID_ARGUMENT", READS_AHEAD, { fatal: false });
  }
}
