// The parts of a queue's calls that concern steps: look-ups, and the notes of a child's worker.

import { type JobStatus, runOfJob } from "@millrace/client-admin";
import { type ConsumerRecord, jobIdOf } from "@millrace/client-consumer";
import { refusal } from "@millrace/client-core";
import { JOB_PARENT_HEADER } from "@millrace/protocol";
import { hasCode, isMissing } from "../error-codes.js";
import { parseChildId } from "./children.js";
import type { QueueRuns } from "./queue-runs.js";
import { VALUE_BYTES_MAX } from "./run-log.js";
import { stepListOf } from "./step-list.js";
import type { JobStep, JobWait } from "./step-types.js";
import { bytesOf } from "./values.js";

const TELL_TIMEOUT_MS = 10_000;

/** The fields that a look-up adds in a queue with steps. */
export interface StepsOfJob {
  /** The calls at which a `retrying` job waits. */
  readonly waitingFor?: readonly JobWait[];
  /** With the option `steps`: the job's stored steps, waits and notifications. */
  readonly steps?: readonly JobStep[];
}

export async function stepsOfJob(
  runs: QueueRuns,
  status: JobStatus,
  withSteps: boolean,
): Promise<StepsOfJob> {
  const runId = runOfJob(status);
  if (runId === undefined || !(withSteps || status.state === "retrying")) {
    return {};
  }
  const { history } = await runs.read(runId);
  return {
    ...(status.state === "retrying" && history.waits.length > 0 && { waitingFor: history.waits }),
    ...(withSteps && { steps: stepListOf(runId, history) }),
  };
}

/** Resolves to the calls that a retry from this step forgets. @throws MillraceError if that retry is refused */
export async function forgottenFrom(
  runs: QueueRuns,
  status: JobStatus,
  from: string,
): Promise<JobStep[]> {
  const runId = runOfJob(status);
  if (runId === undefined || status.state !== "failed") {
    throw refusal(
      `from: only a failed job can be retried from a step, and this one is ${status.state}`,
    );
  }
  const { history } = await runs.read(runId);
  const problem = history.refusalFrom(from);
  if (problem !== undefined) {
    throw refusal(`from: the job cannot be retried from that step, because ${problem}`);
  }
  const forgotten = new Map(history.callsFrom(from));
  return stepListOf(runId, history).filter(({ name }) => forgotten.has(name));
}

/** Tells a child's parent how the child has ended; undefined for any other job. It can be repeated. */
export function tellParent(
  runs: () => QueueRuns,
  record: ConsumerRecord,
  end: { readonly value: Uint8Array | string | null } | { readonly error: string },
): Promise<void> | undefined {
  const queue = record.recordId?.startsWith("job-") ? record.header(JOB_PARENT_HEADER) : null;
  const child = queue ? parseChildId(jobIdOf(record)) : undefined;
  if (!queue || child === undefined) {
    return undefined;
  }
  const tell = async (): Promise<void> => {
    const { index, name, runId } = child;
    const parent = runs().of(queue);
    await parent.note(
      runId,
      { jobId: runId },
      { type: "child", name, index, ...childEnd(end) },
      { timeoutMs: TELL_TIMEOUT_MS },
    );
    await parent.wake(runId, { key: record.key });
  };
  // The parent's queue has been deleted, or the header names no queue.
  return tell().catch((error: unknown) =>
    isMissing(error) || hasCode(error, "INVALID_ARGUMENT", "INVALID_TOPIC_EXCEPTION")
      ? undefined
      : Promise.reject(error),
  );
}

export function childEnd(
  end: { readonly value: Uint8Array | string | null } | { readonly error: string },
): { readonly value: Uint8Array | null } | { readonly error: string } {
  const value = "value" in end ? bytesOf(end.value) : null;
  if (value !== null && value.length > VALUE_BYTES_MAX) {
    return { error: `its result has ${value.length} bytes, and a child's limit is 1 MiB` };
  }
  return "error" in end ? end : { value };
}
