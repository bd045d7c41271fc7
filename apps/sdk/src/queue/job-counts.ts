// The result of `queue.counts()`.

import { countDone, countStates, type JobQuery } from "@millrace/client-admin";
import { listOf, type Rule } from "@millrace/client-core";
import { listedState } from "./job-pages.js";

/** A state that plain `counts()` has. Its option `states` also takes `"done"`. */
export type CountedState = "delayed" | "waiting" | "running" | "retrying" | "failed";

export const countedStates: Rule<readonly (CountedState | "done")[]> = listOf(listedState);

/** Done jobs are counted last, so that a job which ends meanwhile is not missed. */
export async function countChosen(
  query: JobQuery,
  states: readonly (CountedState | "done")[],
  { withResult }: { readonly withResult: boolean },
): Promise<Record<string, number | undefined>> {
  const topic = query.groupId;
  const others = states.filter((state) => state !== "done");
  const counts = others.length === 0 ? {} : await countStates(query, topic, others);
  if (others.length < states.length) {
    counts["done"] = (await countDone(query, { topic, withResult })).count;
  }
  return Object.fromEntries(states.map((state) => [state, counts[state]]));
}

/** The unfinished jobs of a queue, by state. */
export type JobCounts = Readonly<Record<"delayed" | "retrying" | "running" | "waiting", number>>;

/** The result of `counts`. */
export type QueueCounts = JobCounts & {
  /**
   * The jobs with an open dead letter. It is not enumerable, so `Object.values` gives only the unfinished jobs.
   * It is absent while the dead-letter topic has no leader.
   */
  readonly failed?: number;
  /** Set if `waiting` may be too high, by up to this many offsets that the broker has not read. Not enumerable. */
  readonly unreadWaiting?: number;
  /** The same for `failed`. */
  readonly unreadFailed?: number;
};

/** Programs add up the values to wait for an empty queue, and a failed job must not keep them waiting. */
export function queueCountsOf(
  counts: JobCounts & { readonly [Name in keyof QueueCounts]?: number | undefined },
): QueueCounts {
  const { failed, unreadFailed, unreadWaiting, ...unfinished } = counts;
  const hidden = Object.entries({ failed, unreadFailed, unreadWaiting }).filter(
    ([, value]) => value !== undefined,
  );
  const shownForm = {
    value(this: Record<string, number>): object {
      return { ...this, ...Object.fromEntries(hidden.map(([name]) => [name, this[name]])) };
    },
  };
  return hidden.length === 0
    ? unfinished
    : Object.defineProperties(unfinished, {
        ...Object.fromEntries(hidden.map(([name, value]) => [name, { value, writable: true }])),
        toJSON: shownForm,
        [Symbol.for("nodejs.util.inspect.custom")]: shownForm,
      });
}
