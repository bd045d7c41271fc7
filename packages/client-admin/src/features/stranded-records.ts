// Delayed records that missed a forced promotion. A reversal cannot move them to the topic of lost
// records, because they are in no topic yet.

import { reasonOf } from "@millrace/protocol";
import { type AdminContext, type CallOptions, call } from "../calls/call.js";
import { delayLeaders, leading } from "./delay-leaders.js";

async function countStranded(
  context: AdminContext,
  options: CallOptions,
): Promise<Map<string, number>> {
  const pages = await call(context, options, async (attempt) => {
    const asked = (await delayLeaders(context, attempt)).map(async (nodeId, partition) => {
      const request = { partition, topicId: null, after: null, limit: 0, countsStranded: true };
      return (await context.client.request(leading(nodeId), "listScheduled", request, attempt))
        .body;
    });
    return await Promise.all(asked);
  });
  const counts = new Map<string, number>();
  for (const { records, topic } of pages.flatMap(({ stranded = [] }) => stranded)) {
    counts.set(topic, (counts.get(topic) ?? 0) + records);
  }
  return counts;
}

/** Returns a warning for each of the topics that has such records, or one that says it is unknown. */
export async function strandedWarnings(
  context: AdminContext,
  topics: readonly string[],
  options: CallOptions,
): Promise<string[]> {
  try {
    const counts = await countStranded(context, options);
    return topics.flatMap((topic) => {
      const count = counts.get(topic) ?? 0;
      return count > 0
        ? `${count} of the delayed records for topic ${topic} never reached the promoted cluster, and wait here until this cluster is promoted again. Send them again with their record ids if they must arrive earlier`
        : [];
    });
  } catch (error) {
    return [
      `it is unknown whether delayed records have missed the promoted cluster: ${reasonOf(error)}`,
    ];
  }
}
