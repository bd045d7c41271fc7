// The jobs that share one id, for an outbox. Its rows may come late or again, so it must choose among them.

import {
  type CallOptions,
  findJob,
  type JobIdentifier,
  type JobStatus,
  jobBefore,
} from "@millrace/client-admin";
import type { RecordHeader } from "@millrace/protocol";
import { readContent } from "./job-data.js";
import type { QueueParts } from "./queue-parts.js";
import type { DefinedSteps } from "./steps/defined-steps.js";
import type { Notification } from "./steps/notifications.js";

export type KnownJob = Exclude<JobStatus, { readonly state: "unknown" }> & {
  /** The header `__send.at` of a delayed job. */
  readonly sentAt?: number | undefined;
};

export class JobsOfId {
  readonly #parts: QueueParts;
  readonly #steps: DefinedSteps;
  readonly #name: JobIdentifier;

  constructor(parts: QueueParts, steps: DefinedSteps, name: JobIdentifier) {
    this.#parts = parts;
    this.#steps = steps;
    this.#name = name;
  }

  /** Yields an unfinished job or else the newest, and then each one in the topic since that time, a partition's newest first. */
  async *all(options: CallOptions, sinceMs = Number.NEGATIVE_INFINITY): AsyncGenerator<KnownJob> {
    const { jobId, topic } = this.#name;
    const query = this.#parts.queryOf(options);
    const { sentAt, status } = await findJob(query, this.#name);
    if (status.state !== "unknown") {
      // A copy would not know its run.
      yield Object.assign(status, { sentAt });
    }
    const { partitions } = await this.#parts.cluster.metadata.topic(topic, options);
    for (const partition of partitions.keys()) {
      const end = { topic, partition, offset: Number.MAX_SAFE_INTEGER, timestamp: 0 };
      for (
        let job = await jobBefore(query, jobId, end);
        job && job.timestamp >= sinceMs;
        job = await jobBefore(query, jobId, job)
      ) {
        yield job;
      }
    }
  }

  /** Resolves to none for a job whose record is deleted, or not in the topic yet. */
  async headersOf(job: KnownJob, options: CallOptions): Promise<readonly RecordHeader[]> {
    const source = { cluster: this.#parts.cluster, query: this.#parts.queryOf(options) };
    const isStored = job.state !== "delayed" && job.offset >= 0;
    return (isStored ? await readContent(job, source, true) : undefined)?.headers ?? [];
  }

  /** Checks a notification, and encodes its value. */
  noteOf(name: string, value: unknown): Notification {
    return this.#steps.noteOf(name, value);
  }

  /** Resolves to why the job cannot get the value, or to undefined if it can. */
  notify(job: KnownJob, note: Notification, options: CallOptions): Promise<string | undefined> {
    return this.#steps.notify(job, note, options);
  }

  /** Resolves to false if the job has ended, or has left the delay log. */
  remove(job: KnownJob, options: CallOptions): Promise<boolean> {
    const { topic } = job;
    const chosen = job.state === "delayed" ? { topic, id: job.scheduledId } : job;
    return this.#parts.admin.queues.remove(topic, chosen, options);
  }
}
