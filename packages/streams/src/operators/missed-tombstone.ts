// The stand-in for a tombstone that compaction has removed before a task has read it.

import { ConsumerRecord } from "millrace";
import { unpackBytes } from "../state/packed.js";

/** A row of a table whose key its topic lacks. */
export interface DeletedRow {
  readonly id: string;
  /** The task whose store has the row. */
  readonly holder: number;
  readonly timestamp: number;
}

/** Its key has no schema id, like the key of the row. */
export class MissedTombstone extends ConsumerRecord {
  readonly holder: number;

  constructor(place: Pick<ConsumerRecord, "offset" | "partition" | "topic">, row: DeletedRow) {
    const key = unpackBytes(row.id);
    // The last byte is the count of the headers.
    const bytes = new Uint8Array(key.length + 1);
    bytes.set(key);
    super(place, {
      offset: place.offset,
      timestamp: row.timestamp,
      bytes,
      keyStart: 0,
      keyLength: key.length,
      valueStart: key.length,
      valueLength: -1,
      end: bytes.length,
    });
    this.holder = row.holder;
  }
}
