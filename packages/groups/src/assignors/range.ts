// Kafka's "range": each member gets a stretch of neighbouring partitions of every topic. Topics
// with equally many partitions and the same members match number by number.

import type { Assignor } from "./assignor.js";
import { assignmentOf, bundlesOf } from "./bundles.js";

export const range: Assignor = function* (input) {
  const bundled = yield* bundlesOf(input);
  for (const { members, owners } of bundled.bundles) {
    yield;
    for (const partition of owners.keys()) {
      owners[partition] = members[memberOf(partition, owners.length, members.length)] ?? -1;
    }
  }
  return yield* assignmentOf(bundled);
};

/** The first members get one more when it does not come out even. */
function memberOf(partition: number, partitionCount: number, memberCount: number): number {
  const least = Math.floor(partitionCount / memberCount);
  const larger = partitionCount % memberCount;
  const inLarger = larger * (least + 1);
  return partition < inLarger
    ? Math.floor(partition / (least + 1))
    : larger + Math.floor((partition - inLarger) / least);
}
