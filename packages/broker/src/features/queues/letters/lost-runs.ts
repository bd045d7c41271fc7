// Keeps the retry of a failed job from repeating steps that have been deleted (ADR 75).

import { readOnlyReason, type TopicImage, topicOfQueue } from "@millrace/controller";
import {
  asJobToken,
  JOB_TOKEN_HEADER,
  MillraceError,
  pasteable,
  runIdOf,
} from "@millrace/protocol";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { QueueBroker } from "../services.js";
import type { StoredLetter } from "./letter-topic.js";
import { KEEP_MS_DEFAULT, StoredRun } from "./stored-run.js";

/** A run that gets old within this time counts as old, because its retry is not written yet. */
const MARGIN_MS = 60_000;
const RUNS_AT_ONCE = 32;

interface Retry {
  readonly isDryRun?: boolean | undefined;
  /** The caller accepts that a job without its steps repeats them. */
  readonly startsAfresh?: boolean | undefined;
}

/** Resolves to false if the run has lost its steps. */
async function admit(
  read: () => Promise<StoredRun>,
  nowMs: number,
  retry: Retry,
): Promise<boolean> {
  for (;;) {
    const run = await read();
    const { facts, last } = run;
    const isLost = facts?.type === "lost";
    if (isLost && retry.startsAfresh !== true) {
      return false;
    }
    const keepMs = facts?.keepMs ?? KEEP_MS_DEFAULT;
    const isOld = keepMs >= 0 && (last?.timestamp ?? 0) + keepMs <= nowMs + MARGIN_MS;
    if (
      facts === undefined ||
      retry.isDryRun === true ||
      !(isLost || isOld) ||
      (await run.append(isLost ? "restart" : "resume", facts))
    ) {
      return true;
    }
  }
}

/** Prepares the runs of these failed jobs for their retries. Resolves to the refusals of those without their steps. */
export async function admitRetries(
  broker: QueueBroker,
  { name: queue }: TopicImage,
  letters: readonly StoredLetter[],
  retry: Retry,
): Promise<Map<StoredLetter, MillraceError>> {
  const { image } = broker.controller;
  const steps = topicOfQueue(image, queue, "steps");
  const refusals = new Map<StoredLetter, MillraceError>();
  if (steps === undefined || readOnlyReason(image, steps.topicId) !== undefined) {
    return refusals;
  }
  const check = async (letter: StoredLetter): Promise<void> => {
    const { first, jobId = "" } = letter;
    const token = asJobToken(letter.text(JOB_TOKEN_HEADER));
    const runId = runIdOf({ topic: queue, jobId, token, first });
    const read = (): Promise<StoredRun> => StoredRun.read(broker, steps, runId);
    if (!(await admit(read, broker.runtime.clock.nowMs(), retry))) {
      const command = pasteable`millrace queues retry ${queue} ${jobId} --start-afresh`;
      const message = `the stored steps of job ${JSON.stringify(jobId)} have been deleted, so a retry would repeat them; to accept that, retry it by its id with startAfresh, or run: ${command}`;
      refusals.set(letter, new MillraceError("POLICY_VIOLATION", message));
    }
  };
  const own = letters.filter(({ group, origin }) => group === queue && origin?.topic === queue);
  await inParallel(own, check, RUNS_AT_ONCE);
  return refusals;
}
