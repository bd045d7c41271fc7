// A group that is moved back remembers how far it had read, until it is there again. Up to that
// point it skips the dead letters that were replayed for it, or a rebuild would count them twice.

import {
  decodeOffsetProgress,
  encodeOffsetProgress,
  ifReadable,
  type OffsetProgress,
} from "./offset-progress.js";

/** The end of what a group has read. A later leader epoch shows that the log has reused an offset. */
export type FirstPass = NonNullable<OffsetProgress["firstPass"]>;

interface Committed {
  readonly offset: number;
  readonly leaderEpoch?: number | undefined;
  readonly progress?: Uint8Array | null | undefined;
}

const NO_PROGRESS: OffsetProgress = { done: [], attempts: [], isRunning: false };

const progressOf = ({ progress }: Committed): OffsetProgress =>
  ifReadable(progress, decodeOffsetProgress) ?? NO_PROGRESS;

/** An offset without a leader epoch was set rather than reached by reading, so it proves nothing. */
export function firstPassOf(committed: Committed): FirstPass | undefined {
  const { offset, leaderEpoch = -1 } = committed;
  return progressOf(committed).firstPass ?? (leaderEpoch < 0 ? undefined : { offset, leaderEpoch });
}

/** Returns the commit, with the first pass in its progress if it lies before the end of that pass. */
export function withFirstPass<Commit extends Committed>(
  commit: Commit,
  firstPass: FirstPass | undefined,
): Commit {
  return firstPass === undefined || commit.offset >= firstPass.offset
    ? commit
    : { ...commit, progress: encodeOffsetProgress({ ...progressOf(commit), firstPass }) };
}
