// A planned promotion and a single copy wait for their source. They give up on a fault that only an
// operator can end, because a blocked source and a read-only copy are an outage.

import { emptySelection } from "../notes.js";
import { isIncurable, type Problem } from "../problems.js";
import type { SourceView } from "../sources/source.js";
import type { Pass } from "../workers/pass.js";
import type { Drain } from "./promotion.js";

/** A fault that an operator has just ended stays in the brokers' reports for a moment. */
const FAULT_REPORT_GRACE_MS = 2_000;

/** Needs the pass's progress. Returns whether every partition can still reach its source's end. */
export function canFinish(pass: Pass, view: SourceView): boolean {
  const topics = pass.topics("copying");
  const isIntact = topics.every(({ entry, topic }) =>
    (view.topics.get(topic.name)?.partitions ?? []).every((there, partition) => {
      const here = pass.progressOf(topic.topicId, partition)?.endOffset ?? -1;
      const position = Math.max(here, entry.starts[partition] ?? 0);
      const end = pass.mirror.isOnce ? (entry.stops[partition] ?? 0) : Number.POSITIVE_INFINITY;
      return (
        position >= end ||
        (there !== undefined &&
          here >= 0 &&
          there.startOffset <= position &&
          position <= there.endOffset)
      );
    }),
  );
  const hasProblem = pass.reported?.some(({ subject }) => subject !== "promotion") === true;
  return topics.length > 0 && isIntact && (pass.mirror.isOnce || !hasProblem);
}

export class Obstacles {
  readonly #drain: Drain;
  #sinceMs: number | undefined;

  constructor(drain: Drain) {
    this.#drain = drain;
  }

  /** Ends a promotion that cannot finish, and stores the reason. */
  async review(pass: Pass): Promise<void> {
    const { failure: stored, isOnce, state } = pass.mirror;
    const isWaiting = state === "draining" || (isOnce && state === "running");
    const failure = isWaiting ? await obstacleOf(pass) : undefined;
    const nowMs = pass.broker.runtime.clock.monotonicMs();
    this.#sinceMs = failure === undefined ? undefined : (this.#sinceMs ?? nowMs);
    if (
      failure !== undefined &&
      stored === null &&
      nowMs - (this.#sinceMs ?? nowMs) >= FAULT_REPORT_GRACE_MS
    ) {
      this.#sinceMs = undefined;
      // A running mirror repeats this until the source responds.
      await pass.problems.attempt("promotion", () => this.#drain.release(pass));
      await pass.store({ state: "running", failure });
    }
  }
}

async function obstacleOf(pass: Pass): Promise<string | undefined> {
  if (pass.reported === undefined) {
    await pass.readProgress();
  } else if (pass.topics("copying").length === 0 && pass.problems.isEmpty) {
    return emptySelection(pass.mirror);
  }
  const found = pass.reported?.find(isIncurable);
  return found && describe(found);
}

const describe = ({ cause, message, subject }: Problem): string =>
  `${subject === "" ? "" : `${subject}: `}${message}${cause === "login" ? "; give the login that right at the source, or change it with mirrors alter" : ""}`;
