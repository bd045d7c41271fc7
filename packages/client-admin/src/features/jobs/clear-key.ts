// Removes the unfinished jobs of one key: the client lists them, and removes them by their positions.

import { partitionsOfQueue } from "../queue-jobs.js";
import type { ClearQueueOptions } from "../queue-types.js";
import { pagesOfKey } from "./job-lists.js";
import { changeJobs, type JobChange } from "./listed-changes.js";

/** Jobs move through the states in this order, so none passes the scan unseen. */
const scanned = ["delayed", "retrying", "waiting"] as const;

export async function clearKey(
  jobChange: JobChange,
  key: Uint8Array,
  { states = ["waiting", "retrying"], topic, ...options }: Omit<ClearQueueOptions, "key">,
): Promise<void> {
  const { groupId, newContext } = jobChange;
  const partitions = await partitionsOfQueue(newContext(), groupId, { ...options, topic });
  const query = { context: { ...newContext(), isIdleTimeout: true }, groupId, options };
  for (const name of new Set(partitions.map((each) => each.topic))) {
    for (const state of scanned.filter((each) => states.includes(each))) {
      for await (const page of pagesOfKey(query, { key, state, topic: name })) {
        const jobs = page.map(({ status }) =>
          status.state === "delayed" ? { topic: name, id: status.scheduledId } : status,
        );
        await changeJobs(jobChange, jobs, options);
      }
    }
  }
}
