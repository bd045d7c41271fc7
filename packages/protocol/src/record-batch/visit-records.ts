// Finds records of a batch by their offsets, without parsing the others.

import { ProtocolError } from "../errors.js";
import type { Offset } from "../ids.js";
import type { RecordBatch } from "./decode.js";
import { RecordWalker } from "./record-walker.js";
import { VarintReader } from "./varint.js";

/**
 * Visits the records at the offsets, and may visit others too.
 * @param offsets ascending, also outside the batch; undefined for all records
 * @throws ProtocolError `CORRUPT_MESSAGE`
 */
export function visitRecords(
  { header, payload }: RecordBatch,
  offsets: readonly Offset[] | undefined,
  visit: (record: RecordWalker) => void,
): void {
  const { baseOffset, lastOffset, recordCount } = header;
  // Where compaction has left gaps, an offset does not tell its record's place.
  if (offsets === undefined || recordCount <= lastOffset - baseOffset) {
    for (const walker = new RecordWalker(header, payload); walker.next();) {
      visit(walker);
    }
    return;
  }
  const reader = new VarintReader(payload, 0, payload.length);
  let next = baseOffset;
  for (const offset of offsets) {
    if (offset >= next && offset <= lastOffset) {
      for (; next < offset; next++) {
        const length = reader.readInt();
        reader.position += Math.max(0, length);
      }
      const walker = new RecordWalker(header, payload.subarray(reader.position));
      walker.next();
      assertAt(walker, offset);
      reader.position += walker.end;
      next++;
      visit(walker);
    }
  }
}

function assertAt(walker: RecordWalker, offset: Offset): void {
  if (walker.offset !== offset) {
    throw new ProtocolError("CORRUPT_MESSAGE", `the record at offset ${offset} is out of place`, {
      details: { offset },
    });
  }
}
