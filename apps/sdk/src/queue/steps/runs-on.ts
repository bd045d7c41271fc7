// A queue's runs for the command line, the dashboard and the test broker, which have no definition of it.

import { findJob, type JobStatus, type QueueJob, runOfJob } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import {
  jobIdAt,
  MillraceError,
  NOTED_WAITS_MAX,
  stepsTopicOf,
  wakesQueueOf,
} from "@millrace/protocol";
import { keyOn } from "../../keys/key-on.js";
import { hasCode } from "../error-codes.js";
import { notify } from "./notifications.js";
import { QueueRuns } from "./queue-runs.js";
import { forgottenFrom, type StepsOfJob, stepsOfJob } from "./queue-steps.js";
import type { JobStep } from "./step-types.js";
import { stepsNoteOf } from "./steps-note.js";
import { noteOf } from "./values.js";

/** The calls take a job that `admin.queues.job` has returned. */
export interface Runs {
  stepsOf(job: JobStatus): Promise<StepsOfJob>;
  /** Resolves to the calls that a retry from this step forgets. It rejects if that retry is refused. */
  forgottenFrom(job: JobStatus, step: string): Promise<JobStep[]>;
  /**
   * Completes a listed job whose waits its leader does not know, as after a change of leader.
   * @param onRefused is called if the job stays as it is, because the user may not read its steps
   */
  withWaits<Job extends QueueJob>(job: Job, onRefused?: () => void): Promise<Job>;
  /** Resolves to why the job cannot get the value, or to undefined if it can. */
  notify(job: JobStatus, name: string, value: unknown): Promise<string | undefined>;
}

const onlyInWorkers = (): never => {
  throw new MillraceError("INVALID_ARGUMENT", "only a worker starts children");
};

async function queueRunsOn(cluster: ClusterClient, queue: string): Promise<QueueRuns | undefined> {
  try {
    await Promise.all(
      [stepsTopicOf(queue), wakesQueueOf(queue)].map((topic) => cluster.metadata.topic(topic)),
    );
  } catch (error) {
    if (
      hasCode(
        error,
        "INVALID_TOPIC_EXCEPTION",
        "TOPIC_AUTHORIZATION_FAILED",
        "UNKNOWN_TOPIC_OR_PARTITION",
      )
    ) {
      return undefined;
    }
    throw error;
  }
  const add = async (job: unknown, { key }: { readonly key: string | null }): Promise<void> => {
    const producer = new Producer({ client: cluster });
    await producer
      .send({ topic: wakesQueueOf(queue), key, value: JSON.stringify(job) })
      .finally(() => producer.close());
  };
  return new QueueRuns(
    {
      cluster,
      key: (topic, key) => keyOn(cluster, topic, key),
      transaction: onlyInWorkers,
      wakeQueue: () => ({ ready: onlyInWorkers, add }),
      traceStep: undefined,
    },
    queue,
  );
}

const LOOK_UP_TIMEOUT_MS = 10_000;
const KNOWN_JOBS_MAX = 50_000;

type Waits = Pick<QueueJob, "error" | "failedTries" | "waitingFor">;

function waitReader(cluster: ClusterClient, runs: QueueRuns): Runs["withWaits"] {
  const context = { client: cluster, timeoutMs: LOOK_UP_TIMEOUT_MS };
  // A job keeps its waits for as long as it keeps its due time.
  const known = new Map<string, Waits>();
  const read = async ({ offset, partition, timestamp, topic }: QueueJob): Promise<Waits> => {
    const query = { context, groupId: runs.queue, options: {} };
    const runId = runOfJob((await findJob(query, { topic, partition, offset })).status);
    if (runId === undefined) {
      return {};
    }
    const { history } = await runs.read(runId);
    const { error, failedTries } = stepsNoteOf(
      history,
      jobIdAt({ offset, partition, timestamp, topic }),
    );
    return {
      ...(history.waits.length > 0 && { waitingFor: history.waits }),
      ...(failedTries > 0 && { failedTries }),
      ...(error !== null && { error }),
    };
  };
  let isRefused = false;
  const refused = (error: unknown): undefined => {
    if (!hasCode(error, "TOPIC_AUTHORIZATION_FAILED")) {
      throw error;
    }
    isRefused = true;
  };
  return async (job, onRefused) => {
    if (job.state !== "retrying" || (job.waitingFor?.length ?? NOTED_WAITS_MAX) < NOTED_WAITS_MAX) {
      return job;
    }
    const key = `${jobIdAt(job)} ${Math.round((job.retryAt ?? 0) / 1_000)}`;
    const waits = known.get(key) ?? (isRefused ? undefined : await read(job).catch(refused));
    if (waits === undefined) {
      onRefused?.();
      return job;
    }
    if (known.size >= KNOWN_JOBS_MAX) {
      known.clear();
    }
    known.set(key, waits);
    return { ...job, ...waits, ...(job.error !== undefined && { error: job.error }) };
  };
}

/** Resolves to undefined for a queue without steps, and if the caller may not know of them. */
export async function runsOn(cluster: ClusterClient, queue: string): Promise<Runs | undefined> {
  const runs = await queueRunsOn(cluster, queue);
  return (
    runs && {
      stepsOf: (job) => stepsOfJob(runs, job, true),
      forgottenFrom: (job, step) => forgottenFrom(runs, job, step),
      withWaits: waitReader(cluster, runs),
      notify: (job, name, value) => notify(runs, job, noteOf(name, value)),
    }
  );
}
