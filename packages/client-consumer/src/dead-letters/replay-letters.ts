// Runs a list of dead letters again. The SDK, the command line and the dashboard all do so here.

import { type ClusterClient, throwIfAborted } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { LockOptions } from "./dead-letter-marks.js";
import type {
  DeadLetterTopic,
  FailedRecord,
  ReplayGuard,
  ReplayOutcome,
} from "./dead-letter-topic.js";
import { planReplay, type ReplayVerdict, replayOf } from "./replay-plan.js";

/** The letters between two marks. After a crash, at most this many are sent and still open. */
const STEP = new Budget("dead.replay.letters", 500);

/** Letters of one `DeadLetterTopic`, in the order in which they are sent. */
export interface PlannedLetters {
  readonly letters: DeadLetterTopic;
  readonly chosen: readonly FailedRecord[];
  /** A letter without a verdict stays open. */
  readonly verdicts: ReadonlyMap<FailedRecord, ReplayVerdict>;
}

export interface ReplayOptions extends LockOptions {
  /** Needs a producer with `compressToFit`. */
  readonly send: (
    record: ReturnType<typeof replayOf> & { readonly timestamp: number },
    letter: FailedRecord,
  ) => Promise<unknown>;
  /** The topic for all records. Default: each letter's source. */
  readonly to?: string | undefined;
  /** The id of the one job, if a broker has told it. Default: the id that each letter shows. */
  readonly jobId?: string;
  readonly guard?: ReplayGuard | undefined;
  readonly onProgress?: (sentCount: number) => void;
}

export const lettersToSend = ({ chosen, verdicts }: PlannedLetters): FailedRecord[] =>
  chosen.filter((letter) => (verdicts.get(letter)?.recipients ?? "none") !== "none");

/** The error concerns one record, so the other letters may still succeed. */
const isOfOneRecord = (error: unknown): boolean =>
  isMillraceError(error) && /TOO_LARGE$|^INVALID_RECORD$/.test(error.code);

/** Sends the letters that are still open, and finishes them. A job keeps its id in its own topic. */
export async function replayLetters(
  pages: AsyncIterable<PlannedLetters> | Iterable<PlannedLetters>,
  { jobId: knownId, onProgress, send, to, warn, ...options }: ReplayOptions,
): Promise<ReplayOutcome> {
  const errors: unknown[] = [];
  let sentCount = 0;
  const warned = new Set<string>();
  const warnOnce = (text: string): void => {
    if (!warned.has(text)) {
      warned.add(text);
      warn(text);
    }
  };
  for await (const page of pages) {
    const { letters, verdicts } = page;
    const chosen = lettersToSend(page);
    letters.checkFinish(chosen);
    for (let from = 0; from < chosen.length; from += STEP.limit) {
      throwIfAborted(options.signal);
      const timestamp = await letters.replayTime();
      const outcome = await letters.replay(chosen.slice(from, from + STEP.limit), {
        ...options,
        warn: warnOnce,
        to,
        // The readers of another topic are not the groups that have failed.
        isForAll: (letter) => to === undefined && verdicts.get(letter)?.recipients === "all",
        send: (letter, jobId) =>
          send(
            {
              ...replayOf(
                letter,
                to ?? letter.origin?.topic ?? "",
                verdicts.get(letter),
                knownId ?? jobId,
              ),
              timestamp,
            },
            letter,
          ),
      });
      errors.push(...outcome.errors);
      sentCount += outcome.sentCount;
      onProgress?.(sentCount);
      if (!outcome.errors.every(isOfOneRecord)) {
        return { sentCount, errors };
      }
    }
  }
  return { sentCount, errors };
}

/** Plans the replay of a queue's letters for that queue alone. The caller has named their topic. */
export async function planRetries(
  { client, signal }: { readonly client: ClusterClient } & Pick<LockOptions, "signal">,
  topic: string,
  letters: DeadLetterTopic,
  chosen: readonly FailedRecord[],
): Promise<PlannedLetters> {
  const request = {
    allowed: [topic],
    isForAll: false,
    isLoggedIn: true,
    areGroupsKnown: true,
    signal,
  };
  return { letters, chosen, verdicts: await planReplay(client, chosen, request) };
}
