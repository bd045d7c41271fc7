// The calls of a defined queue that concern its steps.

import { type CallOptions, findJob, type JobStatus } from "@millrace/client-admin";
import type { QueueConsumer } from "@millrace/client-consumer";
import { refusal, underSignal } from "@millrace/client-core";
import { wakesQueueOf } from "@millrace/protocol";
import { hasCode, isMissing } from "../error-codes.js";
import type { QueueParts } from "../queue-parts.js";
import { type Definition, ensureQueue } from "../queue-setup.js";
import { type ChildQueue, childJobsOf } from "./child-jobs.js";
import type { StepOptions } from "./job-steps.js";
import { type Notification, notify } from "./notifications.js";
import { forgottenFrom, type StepsOfJob, stepsOfJob } from "./queue-steps.js";
import { noteOf } from "./values.js";
import { WakeJobs } from "./wakes.js";

export interface WorkerSteps extends StepOptions {
  readonly wakes: WakeJobs;
  readonly wakeConsumer: QueueConsumer;
}

export class DefinedSteps {
  readonly #parts: QueueParts;
  readonly #definition: Definition;

  constructor(parts: QueueParts, definition: Definition) {
    this.#parts = parts;
    this.#definition = definition;
  }

  get #hasSteps(): boolean {
    return this.#definition.steps === true;
  }

  checkTtl(options: { readonly ttlMs?: unknown } | undefined): void {
    if (this.#hasSteps && options?.ttlMs !== undefined) {
      throw refusal(
        "ttlMs: it would end a job in the middle of its steps; compare job.timestamp with the time in the first step",
      );
    }
  }

  /** Resolves to the job with its waits, and on request with its steps. */
  async addTo(status: JobStatus, withSteps: boolean): Promise<JobStatus & StepsOfJob> {
    if (!(withSteps || this.#hasSteps)) {
      return status;
    }
    this.#demand("steps");
    // A user who may see jobs need not be able to read their steps.
    const found = await stepsOfJob(this.#parts.runs, status, withSteps).catch((error: unknown) =>
      isMissing(error) || (!withSteps && hasCode(error, "TOPIC_AUTHORIZATION_FAILED"))
        ? {}
        : Promise.reject(error),
    );
    return { ...status, ...found };
  }

  /** Resolves to false unless the job has failed. @throws MillraceError if it cannot go on from this step */
  async mayRetryFrom(jobId: string, from: string, options: CallOptions): Promise<boolean> {
    this.#demand("from");
    const job = { topic: this.#definition.name, jobId };
    await underSignal(this.#parts.workers.whenFailuresStored([jobId]), options.signal);
    const { status } = await findJob(this.#parts.queryOf(options), job);
    if (status.state === "failed") {
      await underSignal(forgottenFrom(this.#parts.runs, status, from), options.signal);
    }
    return status.state === "failed";
  }

  /** Checks a notification. */
  noteOf(name: string, value: unknown): Notification {
    const note = noteOf(name, value);
    this.#demand("notify");
    return note;
  }

  /** Resolves to why the job cannot get the value, or to undefined if it can. */
  notify(status: JobStatus, note: Notification, options: CallOptions): Promise<string | undefined> {
    const [parts, definition] = [this.#parts, this.#definition];
    const send = (): Promise<string | undefined> =>
      notify(parts.runs, status, note, { ...options, keepMs: definition.keepMs });
    // No worker may have started yet.
    return send().catch((error: unknown) =>
      isMissing(error) ? ensureQueue(parts, definition, "steps").then(send) : Promise.reject(error),
    );
  }

  /** Returns undefined for a queue without steps. */
  ofWorker(
    consumerOf: (queue: string) => QueueConsumer,
    childQueueOf: (given: unknown) => ChildQueue,
  ): WorkerSteps | undefined {
    if (!this.#hasSteps) {
      return undefined;
    }
    const { keepMs, name } = this.#definition;
    const { admin, runs } = this.#parts;
    const query = this.#parts.queryOf({});
    return {
      runs,
      keepMs,
      wakes: new WakeJobs(runs, admin, query),
      wakeConsumer: consumerOf(wakesQueueOf(name)),
      childJobs: (given, call) => childJobsOf(childQueueOf(given), call),
    };
  }

  #demand(subject: string): void {
    if (!this.#hasSteps) {
      throw refusal(
        `${subject}: queue ${this.#definition.name} has no steps; give defineQueue the option steps: true`,
      );
    }
  }
}
