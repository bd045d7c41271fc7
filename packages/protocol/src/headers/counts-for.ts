// Decides whether a committed record counts for a kind of reader. Brokers and clients both ask here, so
// that they see the same history. ADR 55 has the reasons for this table:
//
//   a replay for one group    log   history   its group   other groups   compaction
//   with a seal               yes   no        once        no             no
//   without a seal            yes   yes       yes         no             only as a tombstone
//
// Every other record counts for all. A consumer judges an expiry later, by its own clock.

import type { Offset } from "../ids.js";
import { readRecordHeaders } from "../record-batch/decode.js";
import type { RecordWalker } from "../record-batch/record-walker.js";
import { mayHaveHeader, REPLAY_TARGET_HEADER } from "./control-headers.js";
import { isSealed, type RecordContent, replayGroupIn } from "./replay-target.js";

export type RecordReader =
  | { readonly kind: "compaction" | "history" | "log" }
  | {
      readonly kind: "group";
      readonly groupId: string;
      /** The group has had its replays below this offset, before it was moved back. */
      readonly replaysFrom?: Offset;
    };

export const readers = {
  /** Shows or copies all that is stored. */
  log: { kind: "log" },
  /** Wants each event once: keys and their versions, tables, HTTP, and consumers without a group. */
  history: { kind: "history" },
  /** A record that counts for compaction replaces the earlier values of its key. */
  compaction: { kind: "compaction" },
} as const satisfies Record<string, RecordReader>;

type EncodedRecord = Pick<
  RecordWalker,
  "bytes" | "end" | "keyLength" | "keyStart" | "offset" | "valueLength" | "valueStart"
>;

export function countsFor(
  reader: RecordReader,
  record: EncodedRecord | RecordContent,
  topic: string,
): boolean {
  if (reader.kind === "log") {
    return true;
  }
  const content = "headers" in record ? record : decodeIfMarked(record);
  if (content === undefined) {
    return true;
  }
  const target = replayGroupIn(content.headers, topic);
  // A tombstone that readers see must delete the earlier values, or they would return when it expires.
  if (reader.kind === "compaction" && content.value !== null) {
    // A seal alone is enough, because a restore by 0.7.0 kept the former name of its topic.
    return target === undefined && !isSealed(content);
  }
  if (target === undefined) {
    return true;
  }
  if (reader.kind !== "group") {
    return !isSealed(content);
  }
  const isRepeated = content.offset < (reader.replaysFrom ?? 0) && isSealed(content);
  return target === reader.groupId && !isRepeated;
}

/** Returns undefined for a record that cannot be a replay. */
function decodeIfMarked(record: EncodedRecord): RecordContent | undefined {
  const { bytes, end, keyLength, keyStart, offset, valueLength, valueStart } = record;
  const start = valueStart + Math.max(0, valueLength);
  // The name of the seal begins like that of the target.
  if (!mayHaveHeader(REPLAY_TARGET_HEADER, bytes, start, end)) {
    return undefined;
  }
  const key = keyLength < 0 ? null : bytes.subarray(keyStart, keyStart + keyLength);
  const value = valueLength < 0 ? null : bytes.subarray(valueStart, start);
  try {
    return { key, value, offset, headers: readRecordHeaders({ bytes, start, end, offset }) };
  } catch {
    // Malformed headers fail the reader that asks for them, and must not stop compaction.
    return undefined;
  }
}
