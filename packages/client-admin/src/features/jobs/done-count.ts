// Counts the jobs that the list of done jobs has. Each leader counts its partition, in as many steps as it needs.

import { isMillraceError, MillraceError, type Offset, resultsTopicOf } from "@millrace/protocol";
import { call, currentTopic } from "../../calls/call.js";
import { mapBounded } from "../../calls/map-bounded.js";
import type { JobQuery } from "./job-query.js";

export interface DoneQuestion {
  readonly topic: string;
  /** Whether done jobs are those with a result. Default: they are if the caller may read the queue's results. */
  readonly withResult?: boolean | undefined;
  /** The most requests for each partition. The leaders remember what they have read. Default: no limit. */
  readonly stepsMax?: number;
}

export interface DoneCount {
  readonly count: number;
  /** False if the count has ended at `stepsMax`. */
  readonly isComplete: boolean;
}

const lacksResults = (error: unknown, ...codes: string[]): boolean =>
  isMillraceError(error) && ["UNKNOWN_TOPIC_OR_PARTITION", ...codes].includes(error.code);

export async function countDone(query: JobQuery, question: DoneQuestion): Promise<DoneCount> {
  const { topic, withResult } = question;
  if (withResult ?? query.groupId === topic) {
    try {
      return await countIn(query, question, "results");
    } catch (error) {
      // The first worker creates the topic of results.
      if (withResult && lacksResults(error)) {
        return { count: 0, isComplete: true };
      }
      if (withResult || !lacksResults(error, "TOPIC_AUTHORIZATION_FAILED")) {
        throw error;
      }
    }
  }
  return await countIn(query, question, "jobs");
}

async function countIn(
  { context, groupId, options }: JobQuery,
  { stepsMax = Number.POSITIVE_INFINITY, topic }: DoneQuestion,
  source: "jobs" | "results",
): Promise<DoneCount> {
  const name = source === "jobs" ? topic : resultsTopicOf(topic);
  const known = await call(context, options, (attempt) => currentTopic(context, name, attempt));
  const step = (partition: number, from: Offset) =>
    call(context, options, async (attempt) => {
      const { partitions } =
        attempt.number > 0 ? await currentTopic(context, name, attempt) : known;
      const nodeId = partitions[partition]?.leaderId ?? -1;
      if (nodeId < 0) {
        throw new MillraceError("LEADER_NOT_AVAILABLE", `${name}-${partition} has no leader`);
      }
      const request = { groupId, topic, source, partition, from };
      return (await context.client.request({ nodeId }, "countDoneJobs", request, attempt)).body;
    });
  const total = { count: 0, isComplete: true };
  // Results use only the first partition.
  const partitions = source === "jobs" ? known.partitions : known.partitions.slice(0, 1);
  await mapBounded(partitions, async ({ partition }) => {
    let from: Offset | null = 0;
    for (let steps = 0; from !== null && steps < stepsMax; steps++) {
      const { count, next }: { count: number; next: Offset | null } = await step(partition, from);
      total.count += count;
      from = next;
    }
    total.isComplete &&= from === null;
  });
  return total;
}
