// When records were written, by looking at them: how old the first open record of a group is, for
// example.

import type { TimestampMs } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { ClusterPort } from "./cluster-port.js";
import { firstRecords } from "./first-records.js";

/** Where a record is. */
export interface RecordPlace {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/**
 * Returns the timestamp of the record at each place, or of its successor if it was deleted, keyed
 * by `topic-partition`. Each partition may be named once. Records that have not arrived when
 * `signal` aborts are omitted.
 */
export async function recordTimes(
  client: ClusterPort,
  places: readonly RecordPlace[],
  signal: AbortSignalLike,
): Promise<ReadonlyMap<string, TimestampMs>> {
  const records = await firstRecords(client, places, signal);
  return new Map(
    [...records].flatMap(([name, record]) => (record ? [[name, record.timestamp]] : [])),
  );
}
