// A worker's note to the queue's leader about a job's steps, for lists, counts and health.

import { errorNote, type HeldJob } from "@millrace/client-consumer";
import { NOTED_WAITS_MAX } from "@millrace/protocol";
import type { RunHistory } from "./history.js";

type Note = ReturnType<NonNullable<HeldJob["stepsNote"]>>;

/** Returns the failed tries that another has followed or will follow, for the job's record at `place`. */
const retriedTries = ({ calls }: RunHistory, place: string) =>
  [...calls.values()].flatMap(({ done, tries }) =>
    tries
      .filter((it) => it.place === place && it.untilMs !== undefined)
      .map(({ error }) => ({
        error,
        isOpen: done === undefined && tries.at(-1)?.untilMs !== undefined,
      })),
  );

/** The error is that of a step which has not succeeded yet. */
export function stepsNoteOf(history: RunHistory, place: string): Note {
  const tries = retriedTries(history, place);
  const open = tries.findLast(({ isOpen }) => isOpen)?.error;
  return {
    waits: history.waits
      .toSorted((one, other) => Number(other.kind === "step") - Number(one.kind === "step"))
      .slice(0, NOTED_WAITS_MAX)
      .map((wait) => ({ ...wait, untilMs: wait.untilMs && Math.ceil(wait.untilMs) })),
    failedTries: tries.length,
    error: open ? errorNote(`${open.name}: ${open.message}`) : null,
  };
}
