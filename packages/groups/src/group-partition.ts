// Where a group lives.

import { partitionForKey } from "@millrace/protocol";
import { createTextEncoder } from "@millrace/runtime";

/**
 * The partition of `__consumer_offsets` whose leader coordinates the group. It can never change.
 */
export function groupPartition(groupId: string, partitionCount: number): number {
  return partitionForKey(createTextEncoder().encode(groupId), partitionCount);
}
