// The error of a call that must cover all acknowledged records, while a transaction hides some.

import { MillraceError } from "../errors.js";
import type { Offset, ProducerId } from "../ids.js";

/** Returns a retriable error that names the transaction. */
export function behindTransaction(
  { partition, topic }: { readonly topic: string; readonly partition: number },
  { firstOffset, producerId }: { readonly producerId: ProducerId; readonly firstOffset: Offset },
): MillraceError {
  return new MillraceError(
    "OFFSET_NOT_AVAILABLE",
    `${topic}-${partition} has records behind the open transaction ${producerId} at offset ${firstOffset}. Repeat the call when it has ended; millrace transactions list shows it`,
  );
}
