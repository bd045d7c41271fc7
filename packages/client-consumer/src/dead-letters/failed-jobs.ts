// Retries or drops the failed jobs of a queue. Only the letters that are open at the start count, so
// the work ends even if the jobs fail again.

import { throwIfAborted } from "@millrace/client-core";
import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import { deadLetterHeaders, deadLetterTopicOf, recordIdProblem } from "@millrace/protocol/internal";
import { counted } from "@millrace/runtime/internal";
import { DeadLetterTopic, type FailedRecord } from "./dead-letter-topic.js";
import { findLettersOfJobs } from "./find-letters.js";
import { jobIdOfLetter } from "./job-letters.js";
import { byAge, findSuccessors, type JobPlace, type QueueSource } from "./later-jobs.js";
import {
  type PlannedLetters,
  planRetries,
  type ReplayOptions,
  replayLetters,
} from "./replay-letters.js";
import { noneIfMissing } from "./retry-job.js";

type Queue = Pick<QueueSource, "client" | "groupId" | "signal" | "topic">;
type Page = Omit<PlannedLetters, "verdicts">;

export interface RetryFailedOptions extends Pick<ReplayOptions, "onProgress" | "send" | "warn"> {
  /** Default: all failed jobs. */
  readonly jobIds?: readonly string[] | undefined;
}

/** A job with an open letter. */
interface Failure extends JobPlace {
  /** Undefined if the letter names no valid one. */
  readonly jobId: string | undefined;
  /** Its id's failure before it. */
  previous?: Failure | undefined;
  isPassedOn?: boolean;
}

const LISTED_IDS_MAX = 5;

const OUTDATED =
  "Left letters open whose key has a newer value, because the queue's topic is compacted and one of its brokers is silent or old.";

const keyOf = ({ record }: FailedRecord): string => `${record.partition}@${record.offset}`;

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

/** Returns the pages with the queue's open letters, or at least with those of `jobIds`. Each iteration may read them again. */
async function readOwnLetters(
  queue: Queue,
  jobIds?: readonly string[],
): Promise<AsyncIterable<Page>> {
  const { groupId, topic } = queue;
  const pages = await readLetters(queue, jobIds).catch(noneIfMissing);
  const isOwn = ({ group, origin }: FailedRecord): boolean =>
    group === groupId && origin?.topic === topic;
  return {
    async *[Symbol.asyncIterator]() {
      for await (const letters of pages) {
        yield { letters, chosen: letters.open.filter(isOwn) };
      }
    },
  };
}

function failureOf(letter: FailedRecord): Failure {
  const { offset = -1, partition = -1 } = letter.origin ?? {};
  const timestamp = Number(letter.record.header(deadLetterHeaders.recordTimestamp));
  const jobId = jobIdOfLetter(letter);
  const isValid = Number.isSafeInteger(offset) && offset >= 0 && !recordIdProblem(jobId ?? "");
  return { partition, offset, timestamp, jobId: isValid ? jobId : undefined };
}

/** Returns the failures of each id, oldest first, and links each to the one before. */
function byId(failures: Iterable<Failure>): Map<string, Failure[]> {
  const lists = new Map<string, Failure[]>();
  for (const failure of failures) {
    if (failure.jobId !== undefined) {
      const list = lists.get(failure.jobId) ?? [];
      lists.set(failure.jobId, list);
      list.push(failure);
    }
  }
  for (const list of lists.values()) {
    for (const [at, failure] of list.sort(byAge).entries()) {
      failure.previous = list[at - 1];
    }
  }
  return lists;
}

/** Yields the letters in the order of their failures, but none before an older job of its id. */
async function* oldestFirst(
  pages: AsyncIterable<Page>,
  failures: ReadonlyMap<string, Failure>,
): AsyncGenerator<Page> {
  /** By the failure that each waits for. */
  const waiting = new Map<
    Failure,
    { letters: DeadLetterTopic; letter: FailedRecord; failure: Failure }
  >();
  const release = (failure: Failure) => {
    const next = waiting.get(failure);
    waiting.delete(failure);
    failure.isPassedOn = true;
    return next;
  };
  for await (const page of pages) {
    const runs: { letters: DeadLetterTopic; chosen: FailedRecord[] }[] = [];
    for (const letter of page.chosen) {
      const failure = failures.get(keyOf(letter));
      let next = failure && { letters: page.letters, letter, failure };
      if (next && failure?.previous && !failure.previous.isPassedOn) {
        waiting.set(failure.previous, next);
        continue;
      }
      for (; next !== undefined; next = release(next.failure)) {
        if (runs.at(-1)?.letters !== next.letters) {
          runs.push({ letters: next.letters, chosen: [] });
        }
        runs.at(-1)?.chosen.push(next.letter);
      }
    }
    yield* runs;
  }
  // Another program has finished the letters that these have waited for.
  for (const { letter, letters } of [...waiting.values()].sort((a, b) =>
    byAge(a.failure, b.failure),
  )) {
    yield { letters, chosen: [letter] };
  }
}

function supersededText(topic: string, superseded: readonly Failure[]): string {
  const jobIds = [...new Set(superseded.map(({ jobId }) => jobId))];
  const listed = jobIds.slice(0, LISTED_IDS_MAX).map((jobId) => JSON.stringify(jobId));
  const more = jobIds.length > listed.length ? ", and more" : "";
  return `Left ${counted(superseded.length, "letter")} open in ${deadLetterTopicOf(topic)}, because a newer job with the same id is done or unfinished: ${listed.join(", ")}${more}. Drop them, or replay them if the older data should run.`;
}

/**
 * Runs the failed jobs again under their ids, and resolves to their number.
 * @throws MillraceError with `details.changed`, if some could not be sent
 */
export async function retryFailedJobs(
  queue: QueueSource,
  { jobIds, ...options }: RetryFailedOptions,
): Promise<number> {
  const { signal, topic } = queue;
  const wanted = jobIds && new Set<string | undefined>(jobIds);
  const pages = await readOwnLetters(queue, jobIds);
  const failures = new Map<string, Failure>();
  for await (const { chosen } of pages) {
    for (const letter of chosen) {
      const failure = failureOf(letter);
      if (wanted?.has(failure.jobId) !== false) {
        failures.set(keyOf(letter), failure);
      }
    }
  }
  if (failures.size === 0) {
    return 0;
  }
  const successors = await findSuccessors(queue, byId(failures.values()));
  const superseded = [...failures.values()].filter((it) => successors.get(it) === "newer job");
  if (superseded.length > 0) {
    options.warn(supersededText(topic, superseded));
  }
  for await (const { chosen, letters } of successors.size > superseded.length ? pages : []) {
    await letters.finish(
      chosen.filter((letter) => {
        const failure = failures.get(keyOf(letter));
        return failure !== undefined && successors.get(failure) === "retried";
      }),
    );
  }
  const due = new Map([...failures].filter(([, failure]) => !successors.has(failure)));
  for (const failure of due.values()) {
    while (failure.previous && successors.has(failure.previous)) {
      failure.previous = failure.previous.previous;
    }
  }
  async function* planned(): AsyncGenerator<PlannedLetters> {
    for await (const { chosen, letters } of oldestFirst(pages, due)) {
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
  });
  const [cause] = errors;
  if (errors.length > 0) {
    const message = `retried ${sentCount} of ${counted(due.size, "failed job")}, and the others stay failed: ${reasonOf(cause)}`;
    const code = isMillraceError(cause) ? cause.code : "UNKNOWN_SERVER_ERROR";
    throw new MillraceError(code, message, { cause, details: { changed: sentCount } });
  }
  return sentCount;
}

/** Checks that the queue's open letters can be finished. The returned function does so, and resolves to their number. */
export async function prepareDrop(queue: Queue): Promise<() => Promise<number>> {
  const pages = await readOwnLetters(queue);
  for await (const { chosen, letters } of pages) {
    await letters.demandFinish(chosen);
  }
  return async () => {
    let count = 0;
    for await (const { chosen, letters } of pages) {
      throwIfAborted(queue.signal);
      await letters.finish(chosen);
      count += chosen.length;
    }
    return count;
  };
}
