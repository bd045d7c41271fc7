// Which record a free handler gets next, and how far the partitions are done. Pure: the shell adds
// records in the order of their offsets, starts what `next` gives, and reports its outcome.
//
// Records of one lane run one after the other: a lane is a partition, or one key of a partition
// (records without a key have no order to keep among themselves). A record that is to be tried
// again rests, and its lane with it; other lanes go on. A partition is processed up to its oldest
// record that is not done. The finished ranges beyond it must fit into a commit, so a partition's
// open records are bounded. At the bound it waits, and others continue.
//
// Invariants, which `next` and `#stop` assert:
//   1. A task starts only while it waits or rests, so no record is in two handlers at once.
//   2. Only a started task ends, and it is the first of its lane. Otherwise its end would remove a
//      record that has not run.

import type { Offset } from "@millrace/protocol";
import { assertInvariant, YoungSet } from "@millrace/runtime";
import { ConsumerRecord } from "../consumer-record.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { ListParts } from "./failed-lists.js";
import { KeyLanes, type Lanes, PartitionLanes } from "./lanes.js";
import { ReadyLanes } from "./ready-lanes.js";
import { type RunLimit, type RunRoomOptions, reachedLimit } from "./run-capacity.js";
import { newProgress, type PartitionProgress, RunTask, TaskLane } from "./run-task.js";

export interface AgendaOptions extends RunRoomOptions {
  /** Handlers at a time. */
  readonly concurrency: number;
}

/** With two, all handlers can start together although a partition is between two batches. */
const READY_PER_HANDLER = 2;

/** `splice` would pass each part as an argument, which overflows the stack for a long list. */
function replace(tasks: RunTask[], task: RunTask, parts: readonly RunTask[]): void {
  const later = tasks.splice(tasks.indexOf(task)).slice(1);
  for (const each of [...parts, ...later]) {
    tasks.push(each);
  }
}

export class Agenda {
  readonly #options: AgendaOptions;
  readonly #progress = new Map<PartitionState, PartitionProgress>();
  /** Partitions with records that are not done. They divide the room. */
  readonly #occupied = new YoungSet<PartitionProgress>();
  /**
   * Those that are not empty; the first record of a lane that is neither ready nor resting is
   * running.
   */
  readonly #lanes: Lanes;
  readonly #readyLanes = new ReadyLanes();
  readonly #restingLanes = new Set<TaskLane>();
  #running = 0;
  #setAside = 0;
  /** Partitions with records under suspicion. */
  readonly #careful = new Set<PartitionState>();
  /** The record under suspicion that runs now. */
  #suspect: RunTask | undefined;

  constructor(options: AgendaOptions) {
    this.#options = options;
    this.#lanes = options.orderBy === "key" ? new KeyLanes() : new PartitionLanes();
  }

  /** Whether another record of this partition may be taken in. */
  hasRoom(state: PartitionState): boolean {
    const progress = this.#progressOf(state);
    return !this.#hasEnoughReady(progress) && this.#reachedLimit(progress) === undefined;
  }

  /**
   * Reading ahead only serves to find free keys. Records that wait needlessly outlive the young
   * generation and the processor's cache, which doubles their cost.
   */
  #hasEnoughReady({ readyCount }: PartitionProgress): boolean {
    const { concurrency, orderBy } = this.#options;
    return orderBy === "key" && readyCount * this.#occupied.size >= READY_PER_HANDLER * concurrency;
  }

  /** Returns a partition whose fetched records cannot reach a free handler, and the reason. */
  get blocked(): { readonly state: PartitionState; readonly limit: RunLimit } | undefined {
    if (this.#options.orderBy !== "key" || !this.hasFreeHandler || this.#readyLanes.size > 0) {
      return undefined;
    }
    for (const [state, progress] of this.#progress) {
      const isWaiting = state.hasOpenBatch && progress.generation === state.generation;
      const limit = isWaiting && !state.isPaused ? this.#reachedLimit(progress) : undefined;
      if (limit !== undefined) {
        return { state, limit };
      }
    }
    return undefined;
  }

  #reachedLimit(progress: PartitionProgress): RunLimit | undefined {
    return reachedLimit(progress, this.#options, Math.max(1, this.#occupied.size));
  }

  /** Whether a handler could begin a record now. Suspects run alone. */
  get hasFreeHandler(): boolean {
    return this.#running < (this.#careful.size === 0 ? this.#options.concurrency : 1);
  }

  /** The bytes of the records that are taken in and not done. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const { generation, pendingBytes, state } of this.#occupied) {
      bytes += generation === state.generation ? pendingBytes : 0;
    }
    return bytes;
  }

  /** Records that are being worked on, in a handler or beside. */
  get busyCount(): number {
    return this.#running + this.#setAside;
  }

  /** The most records that `next` could give now. Paused partitions and suspects make it fewer. */
  get startableCount(): number {
    return Math.min(this.#options.concurrency - this.#running, this.#readyLanes.size);
  }

  /** Returns the partition's task whose handler has been at work longest; undefined: none is. */
  oldestRunning(state: PartitionState): RunTask | undefined {
    return this.tasksOf(state)
      .filter((task) => task.state === "running")
      .sort((one, other) => one.startedAtMs - other.startedAtMs)[0];
  }

  /** Returns what keeps the partition's records from starting; undefined: none waits. */
  waitsFor(state: PartitionState): "handler" | "retry" | undefined {
    const tasks = this.tasksOf(state);
    if (tasks.some(({ lane }) => this.#readyLanes.has(lane))) {
      return "handler";
    }
    return tasks.some((task) => task.state === "resting") ? "retry" : undefined;
  }

  /** Whether a handler is at work on a record of this partition. */
  isRunning(state: PartitionState): boolean {
    return (this.#progress.get(state)?.runningCount ?? 0) > 0;
  }

  /**
   * One of the partition's records below `offset` ends its process, it seems. While one of them
   * runs, no other record of any partition does: so it is clear which one it is.
   */
  beCareful(state: PartitionState, offset: Offset): void {
    this.#progressOf(state).carefulTo = offset;
    if (offset > 0) {
      this.#careful.add(state);
    }
  }

  /** Whether the record is under suspicion. */
  isCareful({ partitionState, record }: RunTask): boolean {
    return this.isSuspect(partitionState, record.offset);
  }

  isSuspect(state: PartitionState, offset: Offset): boolean {
    return this.#careful.size > 0 && offset < (this.#progress.get(state)?.carefulTo ?? 0);
  }

  /** Takes in the next record of its partition, which was tried `attempts` times before. */
  add(state: PartitionState, record: ConsumerRecord, attempts = 0): void {
    this.#add(state, record, undefined, attempts, ConsumerRecord.contentBytesOf(record));
  }

  /** Takes in the next records of their partition as one task. Call `readTo` with their end. */
  addList(
    state: PartitionState,
    list: readonly ConsumerRecord[],
    { attempts, bytes }: Pick<RunTask, "attempts" | "bytes">,
  ): void {
    this.#add(state, list[0] as ConsumerRecord, list, attempts, bytes);
  }

  #add(
    state: PartitionState,
    record: ConsumerRecord,
    list: RunTask["list"],
    attempts: number,
    bytes: number,
  ): void {
    // First: it may empty lanes, and drops those.
    const progress = this.#progressOf(state);
    const lane = this.#lanes.of(state, record);
    const task = new RunTask(state, state.generation, record, lane);
    task.list = list;
    task.bytes = bytes;
    task.attempts = attempts;
    progress.tasks.push(task);
    progress.readTo = record.offset + 1;
    if (++progress.pendingRecords === 1) {
      this.#occupied.add(progress);
    }
    progress.pendingBytes += bytes;
    lane.bytes += bytes;
    lane.tasks.push(task);
    if (lane.tasks.length === 1) {
      lane.progress = progress;
      this.#readyLanes.add(lane);
    }
    if (lane.isSlow) {
      this.#countSlow(task, 1);
    }
  }

  /** The next record of its partition was processed before, by another member of the group. */
  skip(state: PartitionState, record: ConsumerRecord): void {
    const progress = this.#progressOf(state);
    const task = new RunTask(state, state.generation, record, new TaskLane());
    task.state = "done";
    progress.tasks.push(task);
    progress.readTo = record.offset + 1;
    this.#advance(state, progress);
  }

  /** No record is left before `offset`: the rest of a batch was empty. */
  readTo(state: PartitionState, offset: Offset): void {
    const progress = this.#progressOf(state);
    progress.readTo = Math.max(progress.readTo, offset);
    this.#advance(state, progress);
  }

  /** The record for a free handler, now running; undefined when none is free, or none may run. */
  next(): RunTask | undefined {
    if (this.#running >= this.#options.concurrency || this.#suspect !== undefined) {
      return undefined;
    }
    const suspect =
      this.#careful.size === 0 ? undefined : this.#ready((task) => this.isCareful(task));
    if (suspect !== undefined && this.#running > 0) {
      return undefined;
    }
    this.#suspect = suspect;
    const task = suspect ?? this.#ready(() => true);
    if (task !== undefined) {
      const isIdle = task.state === "waiting" || task.state === "resting";
      assertInvariant(isIdle, "a task starts only while it waits or rests", task.state);
      this.#readyLanes.delete(task.lane);
      this.#running++;
      this.#progressOf(task.partitionState).runningCount++;
      task.state = "running";
    }
    return task;
  }

  /** Whether the running task is its partition's only one, and has had no trouble. */
  mayMoveOn({ failure, generation, lane, partitionState }: RunTask): boolean {
    const isAlone = lane.tasks.length === 1 && !lane.isSlow && this.#careful.size === 0;
    return isAlone && failure === undefined && generation === partitionState.generation;
  }

  /** The task's record is done, and its handler begins `record`. Ask `mayMoveOn` first. */
  moveOn(task: RunTask, record: ConsumerRecord): void {
    const progress = this.#progressOf(task.partitionState);
    const bytes = ConsumerRecord.contentBytesOf(record);
    progress.pendingBytes += bytes - task.bytes;
    progress.readTo = record.offset + 1;
    task.lane.bytes = bytes;
    task.bytes = bytes;
    task.record = record;
    task.attempts = 0;
    task.partitionState.processed(record.offset);
  }

  /** The record that `next` gave is done. */
  finish(task: RunTask): void {
    const progress = this.#stop(task);
    task.state = "done";
    this.#shift(task);
    if (progress !== undefined) {
      progress.pendingRecords--;
      progress.pendingBytes -= task.bytes;
      if (progress.pendingRecords === 0) {
        this.#occupied.delete(progress);
      }
      this.#advance(task.partitionState, progress);
    }
  }

  /**
   * Frees the task's handler while the record's dead letter is still in flight. Only its lane
   * waits. `finish` or `fail` ends that.
   */
  setAside(task: RunTask): void {
    this.#free(task);
    task.state = "setAside";
    this.#setAside++;
    this.#slowDown(task.lane);
  }

  /** Gives up a task: its partition is processed up to this record and no further. */
  fail(task: RunTask): void {
    this.#stop(task);
    this.#shift(task);
  }

  /** Replaces a running list by its parts, which have had no attempt. */
  split(task: RunTask, { isHalved: isHalf, lists }: ListParts): void {
    const progress = this.#stop(task);
    const { lane } = task;
    if (progress === undefined) {
      this.#shift(task);
      return;
    }
    const parts = lists.map((list, index): RunTask => {
      // A listener of the failure may have called `seek`, which makes the parts obsolete too.
      const part = new RunTask(
        task.partitionState,
        task.generation,
        list[0] as ConsumerRecord,
        lane,
      );
      part.list = list;
      part.isHalf = isHalf;
      // The memory is free only with the last part.
      part.bytes = index === lists.length - 1 ? task.bytes : 0;
      return part;
    });
    replace(lane.tasks, task, parts);
    replace(progress.tasks, task, parts);
    progress.pendingRecords += parts.length - 1;
    progress.slowRecords += lane.isSlow ? parts.length - 1 : 0;
    this.#readyLanes.add(lane);
  }

  /** Schedules a task's retry, not before `untilMs` on the monotonic clock. */
  rest(task: RunTask, untilMs: number): void {
    this.#stop(task);
    task.state = "resting";
    task.lane.restsUntilMs = untilMs;
    this.#restingLanes.add(task.lane);
    this.#slowDown(task.lane);
  }

  /**
   * Ends the rest of lanes whose time has come. Returns when the next one is due; undefined: none
   * rests.
   */
  wake(nowMs: number): number | undefined {
    let nextMs: number | undefined;
    for (const lane of this.#restingLanes) {
      const { restsUntilMs = nowMs } = lane;
      if (restsUntilMs <= nowMs) {
        this.#restingLanes.delete(lane);
        lane.restsUntilMs = undefined;
        this.#readyLanes.add(lane);
      } else {
        nextMs = Math.min(nextMs ?? restsUntilMs, restsUntilMs);
      }
    }
    return nextMs;
  }

  /** Taken in and not done, or done out of turn, in the order of the offsets. */
  tasksOf(state: PartitionState): readonly RunTask[] {
    const progress = this.#progress.get(state);
    return progress?.generation === state.generation
      ? progress.tasks.slice(progress.firstOpen)
      : [];
  }

  hasUnfinished(state: PartitionState): boolean {
    const progress = this.#progress.get(state);
    return progress?.generation === state.generation && progress.tasks.length > 0;
  }

  /** Partitions with records taken in and not done. */
  *unfinished(): Iterable<PartitionState> {
    for (const [state, { tasks, generation }] of this.#progress) {
      if (tasks.length > 0 && generation === state.generation) {
        yield state;
      }
    }
  }

  /** The first of these that may run. */
  #ready(isWanted: (task: RunTask) => boolean): RunTask | undefined {
    for (let lane = this.#readyLanes.first; lane !== undefined;) {
      // `#head` may take the lane off the list.
      const { nextReady }: TaskLane = lane;
      const task = this.#head(lane);
      lane = nextReady;
      if (task !== undefined && !task.partitionState.isSuspended && isWanted(task)) {
        return task;
      }
    }
    return undefined;
  }

  /** Begins again where the consumer was sent elsewhere. */
  #progressOf(state: PartitionState): PartitionProgress {
    const { generation } = state;
    const progress = this.#progress.get(state);
    if (progress !== undefined && progress.generation === generation) {
      return progress;
    }
    if (progress === undefined) {
      this.#forgetLeft();
    } else {
      this.#forgetAll(progress);
    }
    const fresh = newProgress(state);
    this.#progress.set(state, fresh);
    return fresh;
  }

  /** Partitions that went to other members leave nothing behind. */
  #forgetLeft(): void {
    for (const [state, progress] of this.#progress) {
      if (progress.generation !== state.generation && progress.runningCount === 0) {
        this.#forgetAll(progress);
        this.#progress.delete(state);
        this.#careful.delete(state);
      }
    }
  }

  /** Tasks that no handler has, and none shall get. */
  #forgetAll(progress: PartitionProgress): void {
    this.#occupied.delete(progress);
    for (const task of progress.tasks) {
      const { lane } = task;
      const at = lane.tasks.indexOf(task);
      if (at >= 0 && task.state !== "running" && task.state !== "setAside") {
        lane.tasks.splice(at, 1);
        this.#left(task);
        if (task.state === "resting") {
          this.#restingLanes.delete(lane);
          lane.restsUntilMs = undefined;
          this.#readyLanes.add(lane);
        }
        this.#dropIfEmpty(lane);
      }
    }
  }

  #advance(state: PartitionState, progress: PartitionProgress): void {
    const { tasks } = progress;
    while (progress.firstOpen < tasks.length && tasks[progress.firstOpen]?.state === "done") {
      progress.firstOpen++;
    }
    if (2 * progress.firstOpen >= tasks.length) {
      tasks.splice(0, progress.firstOpen);
      progress.firstOpen = 0;
    }
    const processedTo = tasks[progress.firstOpen]?.record.offset ?? progress.readTo;
    if (this.#careful.size > 0 && processedTo >= progress.carefulTo) {
      this.#careful.delete(state);
    }
    if (progress.generation === state.generation) {
      state.processed(processedTo);
    }
  }

  /**
   * The lane's first task that still counts; those for a place the consumer has left are dropped.
   */
  #head(lane: TaskLane): RunTask | undefined {
    for (;;) {
      const task = lane.tasks[0];
      if (task === undefined || task.generation === task.partitionState.generation) {
        this.#dropIfEmpty(lane);
        return task;
      }
      lane.tasks.shift();
      this.#left(task);
    }
  }

  #slowDown(lane: TaskLane): void {
    if (!lane.isSlow) {
      lane.isSlow = true;
      for (const each of lane.tasks) {
        this.#countSlow(each, 1);
      }
    }
  }

  /** The record is one of a slow lane now, or (-1) no longer. */
  #countSlow({ partitionState, generation, bytes }: RunTask, sign: 1 | -1): void {
    const progress = this.#progress.get(partitionState);
    if (progress?.generation === generation) {
      progress.slowRecords += sign;
      progress.slowBytes += sign * bytes;
    }
  }

  #free(task: RunTask): void {
    this.#running--;
    if (this.#suspect === task) {
      this.#suspect = undefined;
    }
  }

  /**
   * Nothing is done about it any more. Undefined when the consumer was sent elsewhere meanwhile.
   */
  #stop(task: RunTask): PartitionProgress | undefined {
    const isStarted = task.state === "running" || task.state === "setAside";
    assertInvariant(isStarted, "only a started task ends", task.state);
    assertInvariant(task.lane.tasks[0] === task, "a lane's first task runs", task.record.offset);
    if (task.state === "setAside") {
      this.#setAside--;
    } else {
      this.#free(task);
    }
    const progress = this.#progress.get(task.partitionState);
    if (progress === undefined || progress.generation !== task.generation) {
      return undefined;
    }
    progress.runningCount--;
    return progress;
  }

  #shift(task: RunTask): void {
    const { lane } = task;
    lane.tasks.shift();
    this.#left(task);
    this.#readyLanes.add(lane);
    this.#dropIfEmpty(lane);
  }

  /** The task is in its lane no more. */
  #left(task: RunTask): void {
    task.lane.bytes -= task.bytes;
    if (task.lane.isSlow) {
      this.#countSlow(task, -1);
    }
  }

  #dropIfEmpty(lane: TaskLane): void {
    if (lane.tasks.length === 0) {
      this.#lanes.delete(lane);
      this.#readyLanes.delete(lane);
    }
  }
}
