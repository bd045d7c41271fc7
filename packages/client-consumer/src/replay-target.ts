// Recognizes the dead letters that were replayed for another group, in encoded records.

import { type RecordWalker, readRecordHeaders } from "@millrace/protocol";
import { isReplayForOthers } from "@millrace/protocol/internal";

export { REPLAY_TARGET_HEADER, replayTargetHeader } from "@millrace/protocol/internal";

const UNDERSCORE = 0x5f;
const OWN_HEADER_BYTES_MIN = 12;

/** Whether the walker's record was replayed to this topic for another group. */
export function isForOtherGroup(record: RecordWalker, topic: string, groupId: string): boolean {
  const { bytes, end, offset } = record;
  const start = record.valueStart + Math.max(0, record.valueLength);
  if (!mayHaveOwnHeader(bytes, start, end)) {
    return false;
  }
  return isReplayForOthers(readRecordHeaders({ bytes, start, end, offset }), topic, groupId);
}

/**
 * Looks for the two underscores with which Millrace's own headers begin. That spares nearly all
 * records the parsing.
 */
export function mayHaveOwnHeader(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end - OWN_HEADER_BYTES_MIN; at++) {
    if (bytes[at] === UNDERSCORE && bytes[at + 1] === UNDERSCORE) {
      return true;
    }
  }
  return false;
}
