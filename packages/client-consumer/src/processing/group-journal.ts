import type { Offset, WaitReason } from "@millrace/protocol";
import type { PartitionState } from "../partitions/partition-state.js";
import type { ResultsOutlet } from "./results-outlet.js";
import type { FoundProgress, RunProgress } from "./run-progress.js";

export interface RunWait {
  readonly reason: WaitReason;
  /** By the monotonic clock. */
  readonly sinceMs: number;
  /** The record that has failed or is being handled alone. */
  readonly offset?: Offset | undefined;
  readonly attempts?: number | undefined;
}

/** The interface of the current run that a group uses. */
export interface RunUnderWay {
  /** Records are counted that may have ended a process. */
  readonly countsAttempts: boolean;
  /** Returns the partition's progress beyond its processed position. */
  progress(state: PartitionState): RunProgress;
  /** Returns why the run leaves records of the partition unfinished, apart from a handler at work. */
  waitIn(state: PartitionState): RunWait | undefined;
  /** Results were committed: there is room for more. */
  wake(): void;
  /** Results cannot be committed, and trying again will not help. */
  fail(error: unknown): void;
}

/** The progress that a group stores for a partition beyond its committed offset. */
export interface GroupJournal {
  readonly groupId: string;
  /** Returns the progress that the previous owner committed; undefined for none. */
  found(state: PartitionState): FoundProgress | undefined;
  /** Commits what is known of the partition now. Never rejects. */
  store(state: PartitionState): Promise<void>;
  /** Whether the background commits have something left to store. */
  readonly isBehind: boolean;
  /** Tries for a while to commit everything. @throws MillraceError if trying again will not help */
  catchUp(): Promise<void>;
  /** Results are held that no commit has taken yet; in memory, by estimate. */
  readonly heldBytes: number;
  /** From now on each commit takes the results of its partitions along. */
  commitWith(outlet: ResultsOutlet): void;
  /** Results are held: they need not wait for the next commit in the background. */
  commitSoon(): void;
  /** Commits everything. Never rejects. */
  flush(): Promise<void>;
  /** The run is over: what it knows of the partition is for the next one, here or elsewhere. */
  keep(state: PartitionState, progress: RunProgress): void;
}
