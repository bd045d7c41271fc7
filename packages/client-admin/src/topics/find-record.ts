// Finds a record by its id. A key may have placed the record anywhere, so every partition is asked.

import { MillraceError, type Offset, recordIdProblem, type TimestampMs } from "@millrace/protocol";
import { type AdminContext, type CallOptions, call, currentTopic } from "../calls/call.js";

/** The place of the record that has an id. */
export interface FoundRecord {
  readonly partition: number;
  readonly offset: Offset;
  readonly timestamp: TimestampMs;
}

export async function findRecord(
  context: AdminContext,
  { recordId, topic }: { readonly topic: string; readonly recordId: string },
  options: CallOptions,
): Promise<FoundRecord | undefined> {
  const { client } = context;
  const problem = recordIdProblem(recordId);
  if (problem !== undefined) {
    throw new MillraceError("INVALID_ARGUMENT", `recordId: ${problem}`);
  }
  return await call(context, options, async (attempt) => {
    const { partitions, topicId } = await currentTopic(context, topic, attempt);
    const searches = partitions.map(async ({ leaderId: nodeId, partition }) => {
      if (nodeId < 0) {
        throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
      }
      const request = { topicId, partition, recordId };
      const { body } = await client.request({ nodeId }, "findRecord", request, attempt);
      return { partition, ...body };
    });
    // A partition that fails matters only if no other one has the record.
    const found = (await Promise.allSettled(searches)).flatMap((search) =>
      search.status === "fulfilled" && search.value.offset >= 0 ? search.value : [],
    );
    if (found.length === 0) {
      await Promise.all(searches);
    }
    // Added partitions move a debounced id, and its newest record counts.
    return found.sort((one, other) => other.timestamp - one.timestamp)[0];
  });
}
