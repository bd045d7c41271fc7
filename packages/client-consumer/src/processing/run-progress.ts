// A run's progress beyond a partition's processed position. It lets the next owner skip finished
// records and continue the attempt counts. Pure.

import {
  decodeRanges,
  type LeaderEpoch,
  type Offset,
  type OffsetProgress,
  type OffsetRange,
} from "@millrace/protocol";
import type { PartitionState } from "../partitions/partition-state.js";

/**
 * All entries must fit into 64 KiB. The ranges of done records always do, because a partition has
 * at most 4,000 open records between them. Attempt counts get the rest.
 */
const PROGRESS_BYTES_MAX = 65_000;

/** Returns the size of a pair of numbers in CBOR. */
const pairBytes = (one: number, other: number): number => 1 + numberBytes(one) + numberBytes(other);

function numberBytes(value: number): number {
  if (value < 24) {
    return 1;
  }
  return value < 256 ? 2 : value < 65_536 ? 3 : value < 2 ** 32 ? 5 : 9;
}

export type RunProgress = Pick<OffsetProgress, "done" | "attempts" | "isList" | "leaderEpoch">;

/** Something to remember about one record, or about a range of them that are done. */
type Fact =
  | OffsetRange
  | { readonly offset: Offset; readonly attempts: number; readonly isList: boolean | undefined };

interface Task {
  readonly record: { readonly offset: Offset };
  readonly attempts: number;
  readonly state: string;
  readonly isCommitting?: boolean;
  readonly failure?: { readonly isList: boolean } | undefined;
}

/** The previous owner's progress. */
export class FoundProgress {
  readonly #facts: readonly Fact[];
  /** It knows no record from this offset on. */
  readonly endOffset: Offset;
  /** The member before vanished while it was at work. */
  readonly wasRunning: boolean;
  /** Whether its attempts were those of a list; undefined if it has not said. */
  readonly isList: boolean | undefined;
  /**
   * The member before knew that its own predecessor had vanished, and had begun no record from this
   * offset on. So one of the records below ends its process, it seems. 0: none is under suspicion.
   */
  readonly suspectsTo: Offset;
  /** That of its last record; undefined if it is unknown. */
  readonly leaderEpoch: LeaderEpoch | undefined;

  constructor(committed: Offset, progress: OffsetProgress) {
    const { done, attempts, isList, isRunning } = progress;
    const ranges = decodeRanges(committed, done);
    const tried = attempts
      .filter((entry) => entry.attempts > 0)
      .map((entry) => ({ offset: committed + entry.distance, attempts: entry.attempts, isList }));
    const suspect = attempts.find((entry) => entry.attempts === 0);
    this.suspectsTo = isRunning && suspect !== undefined ? committed + suspect.distance + 1 : 0;
    this.#facts = [...ranges, ...tried];
    this.endOffset = Math.max(
      ranges.at(-1)?.to ?? committed,
      ...tried.map(({ offset }) => offset + 1),
    );
    this.wasRunning = isRunning;
    this.isList = isList;
    this.leaderEpoch = progress.leaderEpoch;
  }

  /** A record of a later epoch has taken the offset of a lost one, and so have all after it. */
  describes(epoch: LeaderEpoch): boolean {
    return epoch <= (this.leaderEpoch ?? epoch);
  }

  isDone(offset: Offset): boolean {
    const isIn = (fact: Fact): boolean => "to" in fact && offset >= fact.from && offset < fact.to;
    return offset < this.endOffset && this.#facts.some(isIn);
  }

  attemptsOf(offset: Offset): number {
    const found =
      offset < this.endOffset
        ? this.#facts.find((fact) => "offset" in fact && fact.offset === offset)
        : undefined;
    return found !== undefined && "attempts" in found ? found.attempts : 0;
  }

  /** Returns the progress from `offset` on, clipping a range that begins earlier. */
  from(offset: Offset): readonly Fact[] {
    return offset < this.endOffset
      ? this.#facts.flatMap((fact): Fact[] => {
          if ("to" in fact) {
            return fact.to > offset ? [{ from: Math.max(fact.from, offset), to: fact.to }] : [];
          }
          return fact.offset >= offset ? [fact] : [];
        })
      : [];
  }
}

/** An entry without attempts: records behind it were not begun. See `FoundProgress.suspectsTo`. */
export function markOf(
  start: Offset,
  begunTo = Number.POSITIVE_INFINITY,
): { distance: number; attempts: number }[] {
  return begunTo > start && begunTo < Number.POSITIVE_INFINITY
    ? [{ distance: begunTo - 1 - start, attempts: 0 }]
    : [];
}

/**
 * Returns the progress to commit with the processed position. `tasks`: what was taken in
 * and is not done, or done out of turn, in the order of the offsets. `found` describes records that
 * were not taken in yet. `onCut` is called when attempt counts are left out.
 */
export function progressOf(
  { epochs, processedPosition: start }: Pick<PartitionState, "epochs" | "processedPosition">,
  tasks: readonly Task[],
  found: FoundProgress | undefined,
  onCut?: () => void,
): RunProgress {
  const takenTo = (tasks.at(-1)?.record.offset ?? start - 1) + 1;
  const taken = factsOf(tasks, found?.isList);
  const takenEpoch = epochs.before(takenTo);
  const ahead = found?.describes(takenEpoch) ? found.from(takenTo) : [];
  const epoch = ahead.length > 0 ? found?.leaderEpoch : takenEpoch;
  const facts = [...taken, ...ahead];
  const leaderEpoch = facts.length > 0 && epoch !== -1 ? epoch : undefined;
  return { ...progressFrom(start, facts, onCut), leaderEpoch };
}

/** Returns as much of the facts as fits into a commit. */
function progressFrom(start: Offset, facts: readonly Fact[], onCut?: () => void): RunProgress {
  const done: { open: number; done: number }[] = [];
  const attempts: { distance: number; attempts: number }[] = [];
  let at = start;
  let bytes = 0;
  for (const { from, to } of facts.filter((fact) => "to" in fact)) {
    bytes += pairBytes(from - at, to - from);
    if (bytes > PROGRESS_BYTES_MAX) {
      // Only a foreign commit can hold this many ranges.
      break;
    }
    done.push({ open: from - at, done: to - from });
    at = to;
  }
  const tried = facts.filter((each) => "offset" in each);
  for (const fact of tried) {
    bytes += pairBytes(fact.offset - start, fact.attempts);
    if (bytes > PROGRESS_BYTES_MAX) {
      onCut?.();
      break;
    }
    attempts.push({ distance: fact.offset - start, attempts: fact.attempts });
  }
  return { done, attempts, isList: tried[0]?.isList };
}

/** @param wasList holds for the attempts that a task has taken over from the previous owner */
function factsOf(tasks: readonly Task[], wasList: boolean | undefined): Fact[] {
  const facts: Fact[] = [];
  /** Where the range began that is being built. */
  let from: Offset | undefined;
  let to = 0;
  const endRange = (): void => {
    if (from !== undefined) {
      facts.push({ from, to });
      from = undefined;
    }
  };
  for (const { attempts, failure, isCommitting, record, state } of tasks) {
    const { offset } = record;
    if (state === "done" || isCommitting) {
      from ??= offset;
      to = offset + 1;
      continue;
    }
    endRange();
    if (attempts > 0) {
      facts.push({ offset, attempts, isList: failure?.isList ?? wasList });
    }
  }
  endRange();
  return facts;
}
