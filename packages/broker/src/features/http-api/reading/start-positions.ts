// Finds the offsets at which a reader without a cursor begins.

import type { StartPosition } from "@millrace/client-core";
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from "@millrace/protocol";
import { invalid } from "../parameters.js";
import type { Position } from "./cursor.js";

/** @param list asks the leaders as `listOffsets` does, and returns the partitions in order */
export async function startPositions(
  start: StartPosition,
  partitions: readonly number[],
  list: (timestamp: number) => Promise<Position[]>,
): Promise<Position[]> {
  if (typeof start === "string") {
    return await list(start === "earliest" ? EARLIEST_TIMESTAMP : LATEST_TIMESTAMP);
  }
  if ("offset" in start) {
    if (partitions.length > 1) {
      throw invalid(
        "each partition has its own offsets: add partition=N, or use offset=-1 for the start",
      );
    }
    return partitions.map((partition) => ({ partition, offset: start.offset, epoch: -1 }));
  }
  // The ends come first, so that a record that arrives between the two requests is read.
  const ends = await list(LATEST_TIMESTAMP);
  const found = await list("last" in start ? EARLIEST_TIMESTAMP : start.timestamp);
  return ends.map((end, index) => {
    const first = found[index]?.offset ?? -1;
    const offset = "last" in start ? Math.max(first, end.offset - start.last) : first;
    return offset < 0 ? end : { ...end, offset };
  });
}
