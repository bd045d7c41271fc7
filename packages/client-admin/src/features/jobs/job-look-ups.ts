// The look-ups by which a retry learns about the other jobs of an id.

import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import type { JobStatus } from "../queue-types.js";
import { findDelayedIds } from "./delayed-ids.js";
import { findJob } from "./job-answers.js";
import type { JobQuery } from "./job-query.js";

type Job = { readonly partition: number; readonly offset: number } | { readonly jobId: string };

export interface JobLookUps {
  readonly find: (job: Job) => Promise<JobStatus>;
  readonly findDelayed: (jobIds: readonly string[]) => Promise<string[]>;
}

export const jobLookUps = (query: JobQuery, topic: string): JobLookUps => ({
  async find(job) {
    const name =
      "offset" in job ? { partition: job.partition, offset: job.offset } : { jobId: job.jobId };
    return (await findJob(query, { ...name, topic })).status;
  },
  findDelayed: (jobIds) => findDelayedIds(query, topic, jobIds),
});

/** Returns the look-ups for any queue, each with the client's own timeout. */
export const jobLookUpsBy =
  (client: ClusterClient, signal?: AbortSignalLike) =>
  (groupId: string, topic: string): JobLookUps => {
    const context = { client, timeoutMs: client.requestTimeoutMs, isIdleTimeout: true };
    return jobLookUps({ context, groupId, options: { signal } }, topic);
  };
