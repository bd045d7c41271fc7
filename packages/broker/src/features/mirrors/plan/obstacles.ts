// A planned promotion and a single copy wait for their source. They give up on a fault that only an
// operator can end, because a blocked source and a read-only copy are an outage.

import { emptySelection } from "../notes.js";
import { isIncurable, type Problem } from "../problems.js";
import type { SourceView } from "../sources/source.js";
import type { Drain } from "./promotion.js";
import type { Round } from "./round.js";

/** A fault that an operator has just ended stays in the brokers' reports for a moment. */
const PATIENCE_MS = 2_000;

/** Needs the round's progress. Returns whether every partition can still reach its source's end. */
export function canFinish(round: Round, view: SourceView): boolean {
  const topics = round.topics("copying");
  const isIntact = topics.every(({ entry, topic }) =>
    (view.topics.get(topic.name)?.partitions ?? []).every((there, partition) => {
      const here = round.progressOf(topic.topicId, partition)?.endOffset ?? -1;
      const position = Math.max(here, entry.starts[partition] ?? 0);
      const end = round.mirror.isOnce ? (entry.stops[partition] ?? 0) : Number.POSITIVE_INFINITY;
      return (
        position >= end ||
        (there !== undefined &&
          here >= 0 &&
          there.startOffset <= position &&
          position <= there.endOffset)
      );
    }),
  );
  const hasProblem = round.reported?.some(({ subject }) => subject !== "promotion") === true;
  return topics.length > 0 && isIntact && (round.mirror.isOnce || !hasProblem);
}

export class Obstacles {
  readonly #drain: Drain;
  #sinceMs: number | undefined;

  constructor(drain: Drain) {
    this.#drain = drain;
  }

  /** Ends a promotion that cannot finish, and stores the reason. */
  async review(round: Round): Promise<void> {
    const { failure: stored, isOnce, state } = round.mirror;
    const isWaiting = state === "draining" || (isOnce && state === "running");
    const failure = isWaiting ? await obstacleOf(round) : undefined;
    const nowMs = round.broker.runtime.clock.monotonicMs();
    this.#sinceMs = failure === undefined ? undefined : (this.#sinceMs ?? nowMs);
    if (
      failure !== undefined &&
      stored === null &&
      nowMs - (this.#sinceMs ?? nowMs) >= PATIENCE_MS
    ) {
      this.#sinceMs = undefined;
      // A running mirror repeats this until the source responds.
      await round.problems.attempt("promotion", () => this.#drain.release(round));
      await round.store({ state: "running", failure });
    }
  }
}

async function obstacleOf(round: Round): Promise<string | undefined> {
  if (round.reported === undefined) {
    await round.readProgress();
  } else if (round.topics("copying").length === 0 && round.problems.isEmpty) {
    return emptySelection(round.mirror);
  }
  const found = round.reported?.find(isIncurable);
  return found && describe(found);
}

const describe = ({ cause, message, subject }: Problem): string =>
  `${subject === "" ? "" : `${subject}: `}${message}${cause === "login" ? "; give the login that right at the source, or change it with mirrors alter" : ""}`;
