// Tells which of many ids have a delayed job.

import { LISTED_SCHEDULED_MAX, parseJobRecord } from "@millrace/protocol";
import { ScheduledAdmin, type ScheduledRecord } from "../scheduled.js";
import { findJob } from "./job-answers.js";
import type { JobQuery } from "./job-query.js";

/** To list this many delayed jobs costs about as much as to ask for one id. */
const LISTED_PER_LOOK_UP = 50;

export async function findDelayedIds(
  query: JobQuery,
  topic: string,
  jobIds: readonly string[],
): Promise<string[]> {
  // The id of a record in the topic belongs to no later job.
  const wanted = new Set(jobIds.filter((jobId) => parseJobRecord(topic, jobId) === undefined));
  if (wanted.size === 0) {
    return [];
  }
  const scheduled = new ScheduledAdmin(() => query.context);
  const options = { ...query.options, topic };
  const count = (await scheduled.list({ ...options, limit: 0 })).counts.get(topic) ?? 0;
  const found: string[] = [];
  if (count > LISTED_PER_LOOK_UP * wanted.size) {
    for (const jobId of wanted) {
      if ((await findJob(query, { topic, jobId })).status.state === "delayed") {
        found.push(jobId);
      }
    }
    return found;
  }
  for (let after: ScheduledRecord | undefined, hasMore = count > 0; hasMore; ) {
    const { records } = await scheduled.list({ ...options, limit: LISTED_SCHEDULED_MAX, after });
    found.push(...records.flatMap(({ recordId = "" }) => (wanted.has(recordId) ? recordId : [])));
    after = records.at(-1);
    hasMore = records.length === LISTED_SCHEDULED_MAX;
  }
  return found;
}
