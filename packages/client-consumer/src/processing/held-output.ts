// Commits the held output of a transactional run, and tells each output what has become of it.

import type { RequestOf } from "@millrace/protocol";
import type { Result } from "../partitions/held-results.js";
import { type Obstacle, ResultsChanged, type ResultsOutlet } from "./results-outlet.js";

/** The output of one record, beside its partition. */
export interface HeldOutput extends Result {
  readonly output: Result;
  /** Rises with the time at which its handler returned. */
  readonly sequence: number;
  onStored?(): void;
  /** Takes the output out of its partition's results. It throws if the record cannot do without it. */
  onObstacle(obstacle: Obstacle): void | Promise<void>;
}

/** Returns the outlet for a group's commits, whose results are `HeldOutput`s. */
export function outletOfHeld(outlet: ResultsOutlet): ResultsOutlet {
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
  const obstacles = await (outlet.tryCommit?.(outputs, offsets) ?? outlet.commit(outputs, offsets));
  if (!obstacles || obstacles.size === 0) {
    for (const each of held) {
      each.onStored?.();
    }
    return;
  }
  for (const each of held) {
    const obstacle = obstacles.get(each.output);
    if (obstacle !== undefined) {
      await each.onObstacle(obstacle);
    }
  }
  throw new ResultsChanged();
}
