// The state that a run's agenda keeps for each record, lane and partition.

import type { Offset } from "@millrace/protocol";
import type { ConsumerRecord } from "../consumer-record.js";
import type { PartitionState } from "../partitions/partition-state.js";

/**
 * A record taken in, or a list of `runBatches`. As a literal, V8 would allocate it in the old
 * generation, where it keeps its record and the whole response until a full collection (ADR 23).
 */
export class RunTask {
  /** A list's first record. A task that moves on gets the next record of its batch. */
  record: ConsumerRecord;
  /** Undefined in a `run`. A list loses the records that expire. */
  list: readonly ConsumerRecord[] | undefined = undefined;
  /** The list is a half of one that has failed finally. */
  isHalf = false;
  readonly partitionState: PartitionState;
  readonly generation: number;
  bytes = 0;
  readonly lane: TaskLane;
  /** How often it was tried without success. */
  attempts = 0;
  /** The first and the last attempt that this run has counted, by the monotonic clock. */
  failure:
    | { readonly firstMs: number; readonly lastMs: number; readonly isList: boolean }
    | undefined = undefined;
  state: "waiting" | "running" | "resting" | "setAside" | "done" = "waiting";
  /** Its output waits for a commit, which therefore reports the record as done. */
  isCommitting = false;
  /** When its handler was called, by the monotonic clock. */
  startedAtMs = 0;

  constructor(
    partitionState: PartitionState,
    generation: number,
    record: ConsumerRecord,
    lane: TaskLane,
  ) {
    this.record = record;
    this.partitionState = partitionState;
    this.generation = generation;
    this.lane = lane;
  }
}

export const isList = ({ list }: RunTask): boolean => (list?.length ?? 1) > 1;

/** Counts an attempt that has failed, or that may end the process. */
export function countAttempt(task: RunTask, nowMs: number): void {
  task.attempts++;
  task.failure = { firstMs: task.failure?.firstMs ?? nowMs, lastMs: nowMs, isList: isList(task) };
}

/** Tasks that run one after the other. */
export class TaskLane {
  readonly tasks: RunTask[] = [];
  bytes = 0;
  /** By the monotonic clock; undefined: it does not rest. */
  restsUntilMs: number | undefined = undefined;
  /** One of its records had to be tried again, and it was not empty since. */
  isSlow = false;
  /** Its neighbours in `ReadyLanes`. */
  previousReady: TaskLane | undefined = undefined;
  nextReady: TaskLane | undefined = undefined;
  /** The progress of its first task, which counts the lane while the lane is ready. */
  progress: PartitionProgress | undefined = undefined;
}

/** The unfinished records of one partition. */
export interface PartitionProgress {
  readonly state: PartitionState;
  /** In the order of their offsets. It is empty, or has a task that is not done. */
  readonly tasks: RunTask[];
  /** The index of the first task that is not done. Removing each earlier one would move all others. */
  firstOpen: number;
  readonly generation: number;
  /** Behind the last record, and the empty offsets after it. */
  readTo: Offset;
  pendingRecords: number;
  pendingBytes: number;
  /** How much of that is in slow lanes. */
  slowRecords: number;
  slowBytes: number;
  runningCount: number;
  /** The lanes whose first record may start. */
  readyCount: number;
  /** Records below are under suspicion. See `Agenda.beCareful`. */
  carefulTo: Offset;
}

export const newProgress = (state: PartitionState): PartitionProgress => ({
  state,
  tasks: [],
  firstOpen: 0,
  generation: state.generation,
  readTo: -1,
  pendingRecords: 0,
  pendingBytes: 0,
  slowRecords: 0,
  slowBytes: 0,
  runningCount: 0,
  readyCount: 0,
  carefulTo: 0,
});
