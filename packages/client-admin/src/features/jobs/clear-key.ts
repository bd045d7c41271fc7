// Removes the unfinished jobs of one key: the client lists them, and removes them by their positions.

import { whenTransactionsEnded } from "@millrace/client-core";
import { startStep } from "../../calls/call.js";
import { partitionsOfQueue } from "../queue-jobs.js";
import type { ClearQueueOptions } from "../queue-types.js";
import { whenDelayedListed } from "../scheduled.js";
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
      if (state === "delayed") {
        await whenDelayedListed(query.context, name, options);
      } else if (state === "waiting") {
        const timeoutMs = startStep(query.context, options)();
        await whenTransactionsEnded(query.context.client, name, {
          signal: options.signal,
          timeoutMs,
        });
      }
      for await (const page of pagesOfKey(query, { key, state, topic: name })) {
        const jobs = page.map(({ status }) =>
          status.state === "delayed" ? { topic: name, id: status.scheduledId } : status,
        );
        await changeJobs(jobChange, jobs, options);
      }
    }
  }
}
