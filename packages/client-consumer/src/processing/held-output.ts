// Commits what the handlers of a transactional run have sent, and reports whether it was stored.

import type { RequestOf } from "@millrace/protocol";
import type { Result } from "../partitions/held-results.js";
import { type OutputRefusal, ResultsChanged, type ResultsOutlet } from "./results-outlet.js";

/** The output of one record's handler. Its partition buffers it until the next commit. */
export interface HeldOutput extends Result {
  readonly output: Result;
  /** Rises with the time at which its handler returned. */
  readonly sequence: number;
  onStored?(): void;
  /** Takes the output out of its partition's results. It throws if the record cannot do without it. */
  onRefused(refusal: OutputRefusal): void | Promise<void>;
}

/** Wraps an outlet, so that a commit calls `onStored` or `onRefused` of its `HeldOutput`s. */
export function withOutputCallbacks(outlet: ResultsOutlet): ResultsOutlet {
  return {
    get progressAtMs() {
      return outlet.progressAtMs ?? Number.NEGATIVE_INFINITY;
    },
    collect: (work, about) => outlet.collect(work, about),
    commit: (results, offsets) => commit(outlet, results as readonly HeldOutput[], offsets),
  };
}

async function commit(
  outlet: ResultsOutlet,
  given: readonly HeldOutput[],
  offsets: RequestOf<"offsetCommit">,
): Promise<void> {
  // A key's oldest append goes first, so none is put off for ever.
  const held = given.some(({ output }) => output.hasAppends)
    ? [...given].sort((one, other) => one.sequence - other.sequence)
    : given;
  const outputs = held.map(({ output }) => output);
  const refusals = await (outlet.tryCommit?.(outputs, offsets) ?? outlet.commit(outputs, offsets));
  if (!refusals || refusals.size === 0) {
    for (const each of held) {
      each.onStored?.();
    }
    return;
  }
  for (const each of held) {
    const refusal = refusals.get(each.output);
    if (refusal !== undefined) {
      await each.onRefused(refusal);
    }
  }
  throw new ResultsChanged();
}
