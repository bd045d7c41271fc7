// A replay for one group names its topic. In a copy of that topic under another name it needs the new
// name, or every reader would take it for a second event.

import { createTextEncoder, joined } from "@millrace/runtime";
import { type RecordBatch, readRecordHeaders } from "../record-batch/decode.js";
import { RecordWalker } from "../record-batch/record-walker.js";
import { VarintReader, varintSize, writeVarint } from "../record-batch/varint.js";
import { mayHaveHeader, REPLAY_TARGET_HEADER } from "./control-headers.js";
import { replayGroupIn, replayTargetHeader } from "./replay-target.js";

const encoder = createTextEncoder();

export interface TopicRenaming {
  readonly from: string;
  readonly to: string;
}

/**
 * Returns the uncompressed payload with the new name in each replay; undefined if it has no replay.
 * @throws ProtocolError `CORRUPT_MESSAGE`
 */
export function readdressedPayload(
  { header, payload }: RecordBatch,
  renaming: TopicRenaming,
): Uint8Array | undefined {
  const parts: Uint8Array[] = [];
  let copiedTo = 0;
  for (const walker = new RecordWalker(header, payload); walker.next();) {
    const record = readdressedRecord(walker, renaming);
    if (record !== undefined) {
      parts.push(payload.subarray(copiedTo, walker.start), record);
      copiedTo = walker.end;
    }
  }
  return parts.length === 0 ? undefined : joined([...parts, payload.subarray(copiedTo)]);
}

function readdressedRecord(
  record: RecordWalker,
  { from, to }: TopicRenaming,
): Uint8Array | undefined {
  const { bytes, end, offset } = record;
  const start = record.valueStart + Math.max(0, record.valueLength);
  if (!mayHaveHeader(REPLAY_TARGET_HEADER, bytes, start, end)) {
    return undefined;
  }
  const headers = readRecordHeaders({ bytes, start, end, offset });
  const group = replayGroupIn(headers, from);
  if (group === undefined) {
    return undefined;
  }
  const kept = headers.filter(({ key }) => key !== REPLAY_TARGET_HEADER);
  const all = [...kept, replayTargetHeader(to, group)];
  const length = new VarintReader(bytes, record.start, end).readInt();
  const fields = all.flatMap(({ key, value }) => [field(encoder.encode(key)), field(value)]);
  return field(joined([bytes.subarray(end - length, start), varint(all.length), ...fields]));
}

/** Returns the bytes with their length in front. */
const field = (bytes: Uint8Array | null): Uint8Array =>
  bytes === null ? varint(-1) : joined([varint(bytes.length), bytes]);

function varint(value: number): Uint8Array {
  const bytes = new Uint8Array(varintSize(value));
  writeVarint(bytes, 0, value);
  return bytes;
}
