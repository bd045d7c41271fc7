// Reading a log from one offset to its end.

import { MillraceError, type Offset } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { type Log, unlessUnreadable } from "@millrace/storage";

const READ_BYTES = new Budget("metadata.read.bytes", 1024 * 1024);

/**
 * Whole batches, back to back, from `fromOffset` to where the log ends now.
 * @throws MillraceError `CORRUPT_MESSAGE`
 */
export async function* readAll(
  log: Log,
  fromOffset: Offset,
): AsyncGenerator<Uint8Array, void, undefined> {
  const endOffset = log.logEndOffset;
  let offset = Math.max(fromOffset, log.logStartOffset);
  while (offset < endOffset) {
    const range = { offset, maxBytes: READ_BYTES.limit, endOffset, minOneBatch: true };
    const slice = await unlessUnreadable(
      () => log.read(range),
      (cause) => {
        throw new MillraceError("CORRUPT_MESSAGE", cause.message, { cause });
      },
    );
    if (slice.nextOffset <= offset) {
      throw new MillraceError(
        "CORRUPT_MESSAGE",
        `${log.topic}-${log.partition} ends at offset ${offset}, not at ${endOffset}`,
      );
    }
    yield* slice.chunks;
    offset = slice.nextOffset;
  }
}
