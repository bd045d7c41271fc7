// Retries or drops the failed jobs of a queue. Only the letters that are open at the start count, so
// the work ends even if the jobs fail again.

import { throwIfAborted } from "@millrace/client-core";
import { deadLetterTopicOf, isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { DeadLetterTopic, type FailedRecord } from "./dead-letter-topic.js";
import { findLettersOfJobs } from "./find-letters.js";
import { jobIdOfLetter } from "./job-letters.js";
import { JobVerdicts } from "./job-verdicts.js";
import type { QueueSource } from "./later-jobs.js";
import type { ChosenLetters } from "./letter-order.js";
import {
  type PlannedLetters,
  planRetries,
  type ReplayOptions,
  replayLetters,
} from "./replay-letters.js";
import { noneIfMissing } from "./retry-job.js";

type Queue = Pick<QueueSource, "client" | "groupId" | "signal" | "topic">;

export interface RetryFailedOptions extends Pick<ReplayOptions, "onProgress" | "send" | "warn"> {
  /** Default: all failed jobs. */
  readonly jobIds?: readonly string[] | undefined;
}

const OUTDATED =
  "Left letters open whose key has a newer value, because the queue's topic is compacted and one of its brokers is silent or old.";

async function readLetters(
  { client, signal, topic }: Queue,
  jobIds: readonly string[] | undefined,
): Promise<AsyncIterable<DeadLetterTopic> | DeadLetterTopic[]> {
  const place = { client, signal, topic: deadLetterTopicOf(topic) };
  const found = jobIds && (await findLettersOfJobs(place, topic, jobIds));
  return found === undefined
    ? await DeadLetterTopic.readPages(client, place.topic, signal ? { signal } : {})
    : [await DeadLetterTopic.readAt(place, found)];
}

/** Returns the pages with the queue's open letters, or with those of `jobIds`. Each iteration may read them again. */
async function readOwnLetters(
  queue: Queue,
  jobIds?: readonly string[],
): Promise<AsyncIterable<ChosenLetters>> {
  const { groupId, topic } = queue;
  const pages = await readLetters(queue, jobIds).catch(noneIfMissing);
  const wanted = jobIds && new Set<string | undefined>(jobIds);
  const isOwn = (letter: FailedRecord): boolean =>
    letter.group === groupId &&
    letter.origin?.topic === topic &&
    wanted?.has(jobIdOfLetter(letter)) !== false;
  return {
    async *[Symbol.asyncIterator]() {
      for await (const letters of pages) {
        yield { letters, chosen: letters.open.filter(isOwn) };
      }
    },
  };
}

/**
 * Runs the failed jobs again under their ids, and counts them and those that are superseded.
 * @throws MillraceError with `details.changed`, if some could not be sent
 */
export async function retryFailedJobs(
  queue: QueueSource,
  { jobIds, ...options }: RetryFailedOptions,
): Promise<{ readonly sentCount: number; readonly supersededCount: number }> {
  const { signal, topic } = queue;
  const pages = await readOwnLetters(queue, jobIds);
  const verdicts = await JobVerdicts.of({ ...queue, lookUpsOf: () => queue, areJobs: true }, pages);
  for (const text of [...verdicts.heldNotes, ...verdicts.warnings]) {
    options.warn(text);
  }
  async function* planned(): AsyncGenerator<PlannedLetters> {
    for await (const { chosen, letters } of verdicts.due(pages)) {
      const plan = await planRetries(queue, topic, letters, chosen);
      if ([...plan.verdicts.values()].some(({ recipients }) => recipients === "none")) {
        options.warn(OUTDATED);
      }
      yield plan;
    }
  }
  const { errors, sentCount } = await replayLetters(planned(), {
    ...options,
    signal,
    needsLock: true,
    guard: verdicts.guard,
  });
  const [cause] = errors;
  if (errors.length > 0) {
    const message = `retried ${sentCount} of ${counted(verdicts.dueCount, "failed job")}, and the others stay failed: ${reasonOf(cause)}`;
    const code = isMillraceError(cause) ? cause.code : "UNKNOWN_SERVER_ERROR";
    throw new MillraceError(code, message, { cause, details: { changed: sentCount } });
  }
  return { sentCount, supersededCount: verdicts.supersededCount };
}

export interface FailedJobFilter extends Pick<RetryFailedOptions, "jobIds"> {
  /** Only the jobs that failed at least this long ago. */
  readonly olderThanMs?: number | undefined;
}

/** Checks that the queue's open letters can be finished. The returned function does so, and resolves to their number. */
export async function prepareDrop(
  queue: Queue,
  { jobIds, olderThanMs = 0 }: FailedJobFilter = {},
): Promise<() => Promise<number>> {
  const pages = await readOwnLetters(queue, jobIds);
  let failedByMs: number | undefined;
  const oldOnes = async ({ chosen, letters }: ChosenLetters): Promise<readonly FailedRecord[]> => {
    failedByMs ??= (await letters.replayTime()) - olderThanMs;
    const limitMs = failedByMs;
    return olderThanMs === 0 ? chosen : chosen.filter(({ failedAtMs }) => failedAtMs <= limitMs);
  };
  for await (const page of pages) {
    await page.letters.demandFinish(await oldOnes(page));
  }
  return async () => {
    let count = 0;
    for await (const page of pages) {
      throwIfAborted(queue.signal);
      const dropped = await oldOnes(page);
      await page.letters.finish(dropped);
      count += dropped.length;
    }
    return count;
  };
}
