// A task runs the operators over one partition number of all inputs. It does no network I/O: the
// worker and `testStreams` feed it records, and commit what it seals.

import type { TakenRecord } from "@millrace/client-producer";
import type { InContext } from "@millrace/runtime";
import type { ConsumerRecord } from "millrace";
import { SchemaNeeded } from "millrace/internal";
import { MissedTombstone } from "../operators/missed-tombstone.js";
import { undecodable } from "../operators/topics.js";
import { NO_TIME, type OperatorState } from "../state/operator-state.js";
import type { StateChanges, StorePosition } from "../state/store.js";
import type { StreamsConfig } from "../streams-options.js";
import { type Graph, type Lateness, type Push, topicsOf } from "../topology/graph.js";
import type { Layout } from "../topology/layout.js";
import type { TaskRegistry } from "../topology/topic-serde.js";
import { CHECKPOINT_KEY, CHECKPOINT_STORE, type Checkpoint, readCheckpoint } from "./checkpoint.js";
import {
  combine,
  combineWatermarks,
  continues,
  type Link,
  parseWatermark,
  type Watermark,
} from "./event-time.js";
import { type FailureListener, Failures, type Retries, type TaskRuntime } from "./failures.js";
import { PendingWork, type PendingWorkOptions } from "./pending-work.js";
import { createPipeline, type Stage } from "./pipeline.js";
import { type Misfits, type Placement, ruleOut } from "./placement.js";
import { TaskInput } from "./task-input.js";
import { tornState } from "./torn-state.js";
import type { Warnings } from "./warnings.js";
import { WatermarkWriter } from "./watermark-writer.js";

/** Counts of one process since its start. They include work that a takeover repeats. */
export interface Counters {
  /** The processed records, including those of `keyBy` topics. */
  processed: number;
  /** The records that came too late for a join, or for all of their windows. */
  late: number;
  /** The records and timers that went to the dead-letter topic. */
  deadLetters: number;
}

/** A late record, with the input record or the position at which the task was. */
export interface LateRecord extends Lateness {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly eventTime: number;
}

export interface TaskOptions extends PendingWorkOptions {
  readonly graph: Graph;
  readonly layout: Layout;
  readonly config: StreamsConfig;
  readonly onFailed?: FailureListener | undefined;
  readonly onLate?: (record: LateRecord) => void;
  /** Returns whether a record's own timestamp is ahead of the brokers' clock. */
  readonly isEarly?: (timestamp: number) => boolean;
  readonly runtime: TaskRuntime;
  readonly counters: Counters;
  readonly placement: Placement;
  readonly warnings: Warnings;
  readonly partition: number;
  /** Returns whether the event loop needs a turn. The worker then calls `process` again. */
  mustYield(): boolean;
  /** Enters the async context in which the operators run. */
  readonly inContext: InContext;
  /** Without it, as in `testStreams`, records have no schema ids. */
  readonly registry?: TaskRegistry;
  /** The offsets at which a task without a checkpoint starts. */
  readonly firstOffsets?: ReadonlyMap<string, number>;
  /** The partitioners that the keys in the store rule out, by input. The checkpoint may lack that. */
  readonly storedMisfits?: ReadonlyMap<string, Misfits> | undefined;
}

/** The content of one commit. */
export interface SealedWork {
  readonly records: readonly TakenRecord[];
  readonly changes: StateChanges;
  readonly checkpoint: Checkpoint;
}

const YIELDING = { mayYield: true };

function watermarkOf(input: TaskInput, source: ConsumerRecord): Watermark | Link {
  try {
    return parseWatermark(source.text(), input.watermarks.length);
  } catch (cause) {
    throw undecodable(source, "watermark", cause);
  }
}

export class Task {
  /** The inputs that have the task's partition, tables first. */
  readonly inputs: readonly TaskInput[];
  readonly #options: TaskOptions;
  readonly #work: PendingWork;
  readonly #failures: Failures;
  readonly #stages: readonly Stage[];
  readonly #entrances = new Map<TaskInput, Push>();
  readonly #watermarks: WatermarkWriter;
  /** The states with timers whose event time depends on a `keyBy` topic. */
  readonly #timedByWatermarks: readonly OperatorState[];
  /** The record in the operators, until its partition has been checked. */
  #current: { readonly input: TaskInput; readonly source: ConsumerRecord } | undefined;
  /** The late records of the current step. They count once the step is kept. */
  #late: Lateness[] = [];
  #sequence: number;
  #isChanged = false;
  /** False while the operators lag behind the event time of the inputs. */
  #isSettled = false;

  constructor(options: TaskOptions) {
    const { config, firstOffsets, graph, layout, partition, registry, runtime } = options;
    const checkpoint = readCheckpoint(options.store);
    const work = new PendingWork(options);
    const partitionsOf = (topic: string): number => layout.partitions.get(topic) as number;
    this.#options = options;
    this.#work = work;
    this.#failures = new Failures(config, runtime, options.onFailed);
    this.#sequence = checkpoint?.sequence ?? 0;
    this.#stages = createPipeline(graph, {
      state: (name) => work.state(name),
      send: (record) => work.send(record),
      hasSchemaIds: registry !== undefined,
      stampsOf: (output) => {
        const stamps = registry === undefined ? [] : registry.stampsOf(output);
        work.hasUncheckedOutput ||= stamps === undefined;
        return stamps;
      },
      partitionsOf,
      noteLate: (lateness) => this.#late.push(lateness),
      checkKey: () => this.#checkKey(),
      warnings: options.warnings,
    });
    for (const [name, time] of checkpoint?.times ?? []) {
      work.state(name).time = time;
    }
    const saved = new Map(checkpoint?.inputs);
    for (const { node, operator, sources } of this.#stages) {
      if (node.input !== undefined && partition < partitionsOf(node.input.topic)) {
        const { topic } = node.input;
        // An empty table must read its topic whole, whatever offsets a reset has kept.
        const offset = node.input.role === "stream" ? firstOffsets?.get(topic) : 0;
        const start = saved.get(topic) ?? { offset: offset ?? 0 };
        const writers = layout.writers.get(topic) ?? 0;
        const input = new TaskInput(node.input, writers, start, runtime.clock.monotonicMs());
        sources.push(input);
        this.#entrances.set(input, operator.inputs[0] as Push);
      }
    }
    this.#timedByWatermarks = this.#stages.flatMap(({ node, operator, state }) =>
      state && operator.fire && topicsOf(node).some((topic) => layout.writers.has(topic))
        ? state
        : [],
    );
    const { idleMs } = config;
    this.#watermarks = new WatermarkWriter({
      stages: this.#stages,
      layout,
      task: partition,
      idleMs,
      checkpoint,
      tableOffsetOf: (topic) => {
        const table = graph.inputs.find((input) => input.topic === topic)?.copiesTable;
        const input = this.inputs.find(({ definition }) => definition.topic === table);
        // The readers must not take a table with deleted rows for current.
        return input?.isStale ? 0 : input?.position;
      },
    });
    this.inputs = [...this.#entrances.keys()].sort((a, b) => Number(b.isTable) - Number(a.isTable));
    for (const { definition, misfits } of this.inputs) {
      Object.assign(misfits, options.storedMisfits?.get(definition.topic));
      if (options.config.checkPartitioning) {
        options.placement.add(definition.topic, options.partition, misfits);
      }
    }
  }

  /** The monotonic time at which a failed operator is tried again; infinite until `wake`. */
  get retryAtMs(): number | undefined {
    return this.#failures.retryAtMs;
  }

  /** The failures of the operator that waits for its next attempt. */
  get retries(): Retries | undefined {
    return Number.isFinite(this.retryAtMs) ? this.#failures.retries : undefined;
  }

  /** The least event time of the operators with timers; null while one of them has none. */
  get eventTime(): number | null {
    const timed = this.#stages.filter(({ operator }) => operator.fire !== undefined);
    const time = Math.min(...timed.map((stage) => stage.time));
    return time === NO_TIME || timed.length === 0 ? null : time;
  }

  /**
   * Processes due timers and queued records, until none is left, the budget or the slice of time is
   * spent, or an operator must be retried.
   * @throws the final error of an operator, without a dead-letter topic; the errors of the store
   */
  process(): void {
    if ((this.retryAtMs ?? 0) > this.#options.runtime.clock.monotonicMs()) {
      return;
    }
    this.#failures.retryAtMs = undefined;
    // A record may have set a timer that is due already.
    this.#isSettled = false;
    if (!this.#settle()) {
      return;
    }
    for (const input of this.inputs) {
      for (let record = input.next(); record !== undefined; record = input.next()) {
        if (this.#mustPause() || !this.#processInContext(input, record)) {
          return;
        }
        input.pop(record);
        this.#isChanged = true;
      }
      // The watermark that ends the idleness of a `keyBy` topic is behind its held records.
      if (input.isIdle && input.isHeld) {
        input.isIdle = false;
        this.#isSettled = false;
      }
    }
  }

  /** Ends the wait for a schema, or for the description of an output topic. */
  wake(): void {
    if (this.retryAtMs === Number.POSITIVE_INFINITY) {
      this.#failures.retryAtMs = undefined;
    }
  }

  /** Moves an input without queued records past offsets that hold none. */
  skipTo(input: TaskInput, offset: number): void {
    if (offset > input.position && input.peek() === undefined) {
      input.position = offset;
      this.#isChanged = true;
    }
  }

  /** Has the next commit store the inputs, although no position has moved. */
  touch(): void {
    this.#isChanged = true;
  }

  /** Gives an input the stamp of its log's present history, and has the next commit store it. */
  restamp(input: TaskInput, stamp: string): void {
    this.#isChanged ||= input.stamp !== stamp;
    input.stamp = stamp;
  }

  /** Lets the readers of `keyBy` topics check a checkpoint without watermarks. Call it first. */
  linkByTime(): void {
    if (this.#settle({ mayYield: false })) {
      this.#watermarks.linkByTime(Math.floor(this.#options.runtime.clock.nowMs()));
    }
  }

  /** Advances the event time of a quiet input by the wall clock. */
  followClock(input: TaskInput): void {
    input.followClock(this.#options.runtime.clock.monotonicMs());
    this.#isSettled = false;
  }

  /** Advances the event time of an input that has had an early record. */
  moveTime(input: TaskInput, time: number): void {
    input.time = Math.max(input.time, time);
    input.restartSilence(this.#options.runtime.clock.monotonicMs());
    this.#isSettled = false;
    this.#isChanged = true;
  }

  /**
   * Returns the wall-clock time at which the event time can reach the task's next timer behind a
   * `keyBy` topic; infinite without such a timer. Idle writers can stay silent until then.
   */
  wakeAtMs(): number {
    const nowMs = Math.floor(this.#options.runtime.clock.nowMs());
    const dueAt = Math.min(
      ...this.#timedByWatermarks.map(
        (state) => state.nextDue(Number.MAX_SAFE_INTEGER)?.dueAt ?? Number.POSITIVE_INFINITY,
      ),
    );
    const time = Math.max(...this.inputs.map((input) => input.greatestTimeAt(nowMs)));
    if (dueAt === Number.POSITIVE_INFINITY) {
      return dueAt;
    }
    return time === NO_TIME ? 0 : Math.max(0, nowMs + dueAt - time);
  }

  /**
   * Takes the work since the last commit; undefined when there is none.
   * @param isTimeWanted whether the `wakeAtMs` of any task of the application is near
   */
  seal(isTimeWanted = true): SealedWork | undefined {
    const { before, after } = this.#watermarks.enclose((topic) => this.#work.writesTo(topic), {
      isSettled: this.#isSettled,
      isTimeWanted,
      nowMs: Math.floor(this.#options.runtime.clock.nowMs()),
    });
    if (!this.#isChanged && after.length === 0) {
      return undefined;
    }
    this.#isChanged = false;
    const checkpoint: Checkpoint = {
      sequence: ++this.#sequence,
      inputs: this.inputs.map((input) => [input.definition.topic, input.checkpoint]),
      times: this.#stages.flatMap(({ state }) =>
        state ? [[state.name, state.time] as const] : [],
      ),
      watermarks: this.#watermarks.checkpoint,
    };
    this.#work.state(CHECKPOINT_STORE).set(CHECKPOINT_KEY, JSON.stringify(checkpoint));
    this.#work.keep();
    const { changes, records } = this.#work.seal();
    return { records: before.concat(records, after), changes, checkpoint };
  }

  committed({ changes }: SealedWork, position: StorePosition): void {
    this.#work.committed(changes, position);
  }

  #mustPause(mayYield = true): boolean {
    return this.#options.budget.bytes <= 0 || (mayYield && this.#options.mustYield());
  }

  #processInContext(input: TaskInput, source: ConsumerRecord): boolean {
    return this.#options.inContext(() => this.#processRecord(input, source));
  }

  /** Returns false when the record must be processed again later. */
  #processRecord(input: TaskInput, source: ConsumerRecord): boolean {
    const isKeyBy = input.definition.role === "keyBy";
    let decoded: ReturnType<TaskInput["definition"]["decode"]> | undefined;
    let watermark: Watermark | Link | undefined;
    try {
      if (isKeyBy && source.key === null) {
        watermark = watermarkOf(input, source);
      } else {
        decoded = input.definition.decode(source, this.#options.registry !== undefined);
      }
    } catch (error) {
      return this.#recordFailed(input, source, error);
    }
    if (watermark !== undefined) {
      this.#takeWatermark(input, watermark);
    }
    if (decoded !== undefined && !isKeyBy && decoded.record.timestamp > input.time) {
      this.#takeTime(input, decoded.record.timestamp);
    }
    // Timers up to the record's time fire before the record.
    if (!this.#settle()) {
      return false;
    }
    if (decoded !== undefined) {
      try {
        const isChecked = !(isKeyBy || source instanceof MissedTombstone);
        this.#current = isChecked ? { input, source } : undefined;
        (this.#entrances.get(input) as Push)(decoded.record, decoded.id);
      } catch (error) {
        return this.#recordFailed(input, source, error);
      } finally {
        this.#current = undefined;
      }
      if (!this.#keepStep()) {
        return false;
      }
      this.#options.counters.processed++;
      this.#reportLate(input, source.offset);
    }
    return true;
  }

  #takeTime(input: TaskInput, timestamp: number): void {
    if (input.definition.computesTime !== true && this.#options.isEarly?.(timestamp) === true) {
      input.earlyTime = Math.max(input.earlyTime ?? 0, timestamp);
    } else {
      input.time = timestamp;
      this.#isSettled = false;
    }
  }

  #reportLate(input: TaskInput, offset: number): void {
    if (this.#late.length === 0) {
      return;
    }
    const { counters, onLate, partition, runtime } = this.#options;
    const { topic } = input.definition;
    const lastAtMs = Math.floor(runtime.clock.nowMs());
    for (const lateness of this.#late.splice(0)) {
      counters.late += lateness.isLeftOut ? 1 : 0;
      input.late = { count: (input.late?.count ?? 0) + 1, lastAtMs };
      const eventTime = this.#work.state(lateness.store).time;
      onLate?.({ ...lateness, topic, partition, offset, eventTime });
    }
  }

  #rollBack(): void {
    this.#late.length = 0;
    this.#work.rollBack();
  }

  #checkKey(): void {
    const { config, layout, partition, placement } = this.#options;
    if (!config.checkPartitioning) {
      return;
    }
    if (this.#current !== undefined) {
      const { input, source } = this.#current;
      const partitions = layout.partitions.get(source.topic) as number;
      this.#current = undefined;
      if (
        partitions > 1 &&
        source.key &&
        ruleOut(input.misfits, source.key, { partition, partitions })
      ) {
        placement.add(source.topic, partition, input.misfits);
      }
    }
    placement.check();
  }

  #takeWatermark(input: TaskInput, watermark: Watermark | Link): void {
    const { config, partition } = this.#options;
    if (!("repeats" in watermark)) {
      input.watermarks[watermark.task] = watermark;
      combineWatermarks(input, input.watermarks, config.idleMs);
      this.#isSettled = false;
    } else if (!continues(watermark, input.watermarks[watermark.task] as Watermark)) {
      const problem = `${input.definition.topic}-${partition} and the changelog have different commits of task ${watermark.task}`;
      throw tornState(config.name, problem);
    }
  }

  #recordFailed(input: TaskInput, source: ConsumerRecord, error: unknown): boolean {
    this.#rollBack();
    return (
      !this.#awaitsSchema(error) &&
      this.#sendLetter(this.#failures.handle(source, error, ++input.attempts))
    );
  }

  /** Returns true if the error only asks for a schema, for which the task then waits. */
  #awaitsSchema(error: unknown): boolean {
    if (error instanceof SchemaNeeded) {
      this.#options.registry?.load(error);
      this.#failures.retryAtMs = Number.POSITIVE_INFINITY;
    }
    return error instanceof SchemaNeeded;
  }

  #sendLetter(letter: TakenRecord | undefined): boolean {
    if (letter === undefined) {
      return false;
    }
    this.#work.send(letter);
    const isKept = this.#keepStep();
    this.#options.counters.deadLetters += isKept ? 1 : 0;
    return isKept;
  }

  /** Returns false if the step is rolled back, to run again when its output can be checked. */
  #keepStep(): boolean {
    if (this.#work.hasUncheckedOutput) {
      this.#rollBack();
      this.#failures.retryAtMs = Number.POSITIVE_INFINITY;
      return false;
    }
    this.#work.keep();
    return true;
  }

  /** Passes the event time down the stages and fires their timers. False: it must be resumed. */
  #settle({ mayYield } = YIELDING): boolean {
    for (const stage of this.#isSettled ? [] : this.#stages) {
      const { state } = stage;
      combine(stage, stage.sources);
      if (state !== undefined && stage.operator.fire !== undefined) {
        state.time = Math.max(state.time, stage.time);
        stage.time = state.time;
        if (!this.#fireTimers(stage, state, mayYield)) {
          return false;
        }
      }
      for (const { progress, delayMs } of stage.outputs) {
        progress.time = Math.max(NO_TIME, stage.time - delayMs);
        progress.isIdle = stage.isIdle;
      }
    }
    this.#isSettled = true;
    return true;
  }

  #fireTimers(stage: Stage, state: OperatorState, mayYield: boolean): boolean {
    const { inContext, partition } = this.#options;
    for (let due = state.nextDue(); due !== undefined; due = state.nextDue()) {
      const { key, dueAt } = due;
      if (this.#mustPause(mayYield)) {
        return false;
      }
      try {
        inContext(() => stage.operator.fire?.(key, dueAt));
      } catch (error) {
        this.#rollBack();
        if (this.#awaitsSchema(error)) {
          return false;
        }
        const value = stage.operator.contentOf?.(key) ?? (state.get(key) as string);
        const entry = { store: state.name, partition, key, value };
        if (!this.#sendLetter(this.#failures.handle(entry, error, ++stage.attempts))) {
          return false;
        }
        (stage.operator.discard ?? state.delete.bind(state))(key);
      }
      if (!this.#keepStep()) {
        return false;
      }
      if (this.#late.length > 0) {
        const topics = topicsOf(stage.node);
        const input = this.inputs.find(({ definition }) => topics.includes(definition.topic));
        this.#reportLate(input as TaskInput, (input as TaskInput).position);
      }
      stage.attempts = 0;
      this.#isChanged = true;
    }
    return true;
  }
}
