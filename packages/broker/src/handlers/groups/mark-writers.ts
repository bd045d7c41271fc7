// Clients up to 0.8.0 commit the marks of dead letters as a bare offset if those have no gaps, which
// looks like a reset. Only the request before it differs: such a client has loaded all the marks,
// while a reset asks for the progress of the partitions that it moves, or for none.

import type { RequestOf } from "@millrace/protocol";
import { DEAD_LETTER_MARKS_PREFIX } from "@millrace/protocol/internal";

/** The connections whose last look at marks was such a load. */
const writers = new WeakSet<object>();

export function noteOffsetFetch(connection: object, request: RequestOf<"offsetFetch">): void {
  if (!request.withProgress || !request.groupId.startsWith(DEAD_LETTER_MARKS_PREFIX)) {
    return;
  }
  if (request.partitions === null && !request.withStandstills) {
    writers.add(connection);
  } else {
    writers.delete(connection);
  }
}

export const isMarkWriter = (connection: object): boolean => writers.has(connection);
