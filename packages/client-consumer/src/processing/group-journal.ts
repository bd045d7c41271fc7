import type { OffsetProgress } from "@millrace/protocol";
import type { PartitionState } from "../partitions/partition-state.js";
import type { ResultsOutlet } from "./results-outlet.js";
import type { FoundProgress } from "./run-progress.js";

/** The interface of the current run that a group uses. */
export interface RunUnderWay {
  /** Records are counted that may have ended a process. */
  readonly countsAttempts: boolean;
  /** Returns the partition's progress beyond its processed position. */
  progress(state: PartitionState): Pick<OffsetProgress, "done" | "attempts">;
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
  keep(state: PartitionState, progress: Pick<OffsetProgress, "done" | "attempts">): void;
}
