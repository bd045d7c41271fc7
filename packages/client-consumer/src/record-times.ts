// When records were written, by looking at them: how old the first open record of a group is, for example.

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
 * Of the record at each place or, if it is gone, the next one; by `topic-partition`, each partition once. What is not there when
 * `signal` aborts is left out.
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
