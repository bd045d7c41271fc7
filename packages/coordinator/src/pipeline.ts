// The way of a command from its decision to its response. Records are applied at once. At the end
// of the turn of the event loop all of them go to the log as one batch. Changes are undone when the
// log rolls their records back.

import { MillraceError, type Offset } from "@millrace/protocol";
import type { ClientRuntime, Compute } from "@millrace/runtime";
import type { Host } from "./host.js";
import { OpenBatches } from "./open-batches.js";
import type { ReplicatedLog } from "./replicated-log.js";
import type { Decision, Effects, EncodedRecord, Moment } from "./state-machine.js";
import { Steps } from "./steps.js";
import { type Undo, undoAll } from "./store.js";
import type { Task } from "./task.js";

/**
 * A change may wake every member of a large group: they are decided again in slices of this length.
 */
const SLICE_MS = 5;

/** The parts of a runtime that a shard uses. */
export interface ShardRuntime extends Pick<ClientRuntime, "clock" | "random" | "logger"> {
  readonly compute: Pick<Compute, "crc32c">;
}

export interface PipelineOptions {
  readonly runtime: ShardRuntime;
  readonly log: ReplicatedLog;
  readonly maxBatchBytes: number;
}

type AnyDecision = Decision<unknown, unknown, unknown>;
type AnyEffects = Effects<unknown, unknown>;

/** One machine's part in a command. */
interface Part extends Pick<Task, "host" | "timer"> {
  readonly effects: AnyEffects;
}

class ChangeTooLargeError extends MillraceError {}

export class Pipeline {
  readonly #options: PipelineOptions;
  readonly #steps = new Steps();
  readonly #batches: OpenBatches;
  /** Commands that waited, to be decided again in the next turn. */
  readonly #woken = new Set<Task>();
  /** Loaded records cannot be undone. */
  readonly loadedOffset: Offset;
  /** Where the log will end when the open batches are appended. */
  #endOffset: Offset;
  /** The log was asked to take all records before this offset. */
  #triedOffset: Offset;
  #isTurnDue = false;
  #isDraining = false;
  #onIdle: (() => void)[] = [];

  /** To be made when the log's records are loaded: it goes on from the log's end. */
  constructor(options: PipelineOptions) {
    const { log, maxBatchBytes, runtime } = options;
    this.#options = options;
    this.loadedOffset = log.endOffset;
    this.#endOffset = log.endOffset;
    this.#triedOffset = log.endOffset;
    this.#batches = new OpenBatches({ maxBatchBytes, compute: runtime.compute });
  }

  decide(task: Task): void {
    const { clock, random, logger } = this.#options.runtime;
    const { commandId, submittedMs } = task;
    const nowMs = clock.nowMs();
    const monotonicMs = clock.monotonicMs();
    try {
      const at = { nowMs, monotonicMs, submittedMs, offset: this.#endOffset, commandId, random };
      const own = task.decide(at);
      const joint = this.#jointDecision(task, own, at);
      const decision = joint !== undefined && "error" in joint ? joint : own;
      this.#assertMayWait(task, decision, monotonicMs);
      const effects: AnyEffects = "error" in decision ? {} : decision;
      const parts: [Part, ...Part[]] = [{ host: task.host, effects, timer: task.timer }];
      if (task.companion !== undefined && joint !== undefined && !("error" in joint)) {
        parts.push({ host: task.companion.host, effects: joint, timer: undefined });
      }
      const undos = this.#applyOrDivide(task, parts, nowMs);
      if ("waitFor" in decision) {
        task.host.park(task, decision);
      }
      this.#keep(task, decision, undos);
    } catch (error) {
      // Nothing has changed: a decision is pure, and what could not be applied whole was undone.
      if (error instanceof MillraceError) {
        task.refuse(error);
      } else {
        logger.error({ error }, "a command of the coordinator failed unexpectedly");
        task.refuse(new MillraceError("UNKNOWN_SERVER_ERROR", undefined, { cause: error }));
      }
    }
  }

  /** Decides a command that waited again, in the next turn. */
  wake(task: Task): void {
    this.#woken.add(task);
    this.#scheduleTurn();
  }

  /** The log's `committedOffset` moved. */
  committed(): void {
    for (const { release } of this.#steps.takeCommitted(this.#options.log.committedOffset)) {
      release();
    }
    this.#tellIdle();
  }

  /**
   * Undoes what saw or wrote anything behind `endOffset`. Commands whose records the log did not
   * take get its reason. The others are decided again: a full disk refuses no heartbeat.
   */
  takeBack(endOffset: Offset, reason: MillraceError): void {
    const undone = this.#steps.undoTo(endOffset);
    const refused = undone.filter((step) => step.hasRecords && step.endOffset <= this.#triedOffset);
    const writers = new Set(refused.map((step) => step.task));
    this.#batches.clear();
    this.#endOffset = endOffset;
    this.#triedOffset = endOffset;
    for (const task of new Set(undone.map((step) => step.task))) {
      task.host.unpark(task);
      this.#woken.delete(task);
      if (writers.has(task)) {
        task.refuse(reason);
      } else if (!task.isSettled) {
        this.decide(task);
      }
    }
    this.#tellIdle();
  }

  /** Refuses what waits for a change, and resolves when all others have their responses. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    for (const task of this.#woken) {
      task.refuse(task.host.notLeader());
    }
    this.#woken.clear();
    if (!this.#steps.isEmpty) {
      await new Promise<void>((resolve) => this.#onIdle.push(resolve));
    }
  }

  /** Forgets all commands and returns them. */
  stop(): readonly Task[] {
    this.#batches.clear();
    const tasks = [...this.#woken, ...this.#steps.takeAll().map(({ task }) => task)];
    this.#woken.clear();
    this.#tellIdle();
    return tasks;
  }

  #assertMayWait(task: Task, decision: AnyDecision, monotonicMs: number): void {
    if (!("waitFor" in decision)) {
      return;
    }
    if (this.#isDraining) {
      throw task.host.notLeader();
    }
    if (task.isTimeUp && decision.untilMs <= monotonicMs) {
      throw new MillraceError("REQUEST_TIMED_OUT", "the command's condition was not met in time");
    }
  }

  /**
   * Returns another machine's decision for the same batch. Undefined: the command writes nothing,
   * or brings none.
   */
  #jointDecision({ companion }: Task, decision: AnyDecision, at: Moment): AnyDecision | undefined {
    const count = "records" in decision ? (decision.records?.length ?? 0) : 0;
    if (companion === undefined || count === 0) {
      return undefined;
    }
    const joint = companion.decide({ ...at, offset: at.offset + count });
    if ("waitFor" in joint) {
      throw new Error("a companion cannot wait");
    }
    return joint;
  }

  /**
   * Each record as a step of its own: what the log has committed of them stays when it takes the
   * others back.
   */
  #writeEach(task: Task, { records = [], mayUseReserve }: AnyEffects, nowMs: number): void {
    for (const record of records) {
      const effects = { records: [record], mayUseReserve };
      const undos = this.#apply([{ host: task.host, effects, timer: undefined }], nowMs);
      const endOffset = this.#endOffset;
      this.#steps.add({ task, endOffset, hasRecords: true, undos, release: () => undefined });
    }
  }

  /** A divisible change stays atomic if it fits into one batch. */
  #applyOrDivide(task: Task, parts: readonly [Part, ...Part[]], nowMs: number): readonly Undo[] {
    try {
      return this.#apply(parts, nowMs);
    } catch (error) {
      const [own, ...others] = parts;
      if (!(error instanceof ChangeTooLargeError) || own.effects.isDivisible !== true) {
        throw error;
      }
      this.#writeEach(task, own.effects, nowMs);
      return this.#apply([{ ...own, effects: { ...own.effects, records: [] } }, ...others], nowMs);
    }
  }

  /**
   * Applies the effects and hands their records to the open batch, never parted; returns how to
   * undo them.
   */
  #apply(parts: readonly Part[], nowMs: number): readonly Undo[] {
    const records = parts.flatMap(({ host, effects }) => this.#encode(host, effects.records ?? []));
    let undos: readonly Undo[] = [];
    let offset = this.#endOffset;
    try {
      for (const { host, effects, timer } of parts) {
        const place = { offset, timestampMs: nowMs, producerId: -1, producerEpoch: -1 };
        undos = undos.concat(host.apply(effects, { timer, place }));
        offset += effects.records?.length ?? 0;
      }
      const mayUseReserve = parts.every(({ effects }) => effects.mayUseReserve === true);
      if (
        records.length > 0 &&
        !this.#batches.add(records, { timestampMs: nowMs, mayUseReserve })
      ) {
        throw this.#tooLarge();
      }
    } catch (error) {
      undoAll(undos);
      throw error;
    }
    if (records.length > 0) {
      this.#endOffset = offset;
      this.#scheduleTurn();
    }
    return undos;
  }

  /**
   * Stops as soon as the records cannot fit into a batch: a client may have asked for far too much.
   */
  #encode({ machine }: Host<Task>, records: readonly unknown[]): readonly EncodedRecord[] {
    let sizeBytes = 0;
    return records.map((record) => {
      const encoded = machine.codec.encode(record);
      sizeBytes += (encoded.key?.length ?? 0) + (encoded.value?.length ?? 0);
      if (sizeBytes > this.#options.maxBatchBytes) {
        throw this.#tooLarge();
      }
      return encoded;
    });
  }

  #tooLarge(): MillraceError {
    return new ChangeTooLargeError(
      "POLICY_VIOLATION",
      `the records of one change take at most ${this.#options.maxBatchBytes} bytes: split the change`,
    );
  }

  /** Releases the outcome now, or when everything that it may depend on is committed. */
  #keep(task: Task, decision: AnyDecision, undos: readonly Undo[]): void {
    const release = (): void => {
      if ("error" in decision) {
        task.refuse(new MillraceError(decision.error, decision.message));
      } else if ("answer" in decision) {
        task.answer(decision.answer);
      }
    };
    if (this.#steps.isEmpty && this.#endOffset <= this.#options.log.committedOffset) {
      release();
      return;
    }
    const hasRecords = "records" in decision && (decision.records?.length ?? 0) > 0;
    this.#steps.add({ task, endOffset: this.#endOffset, hasRecords, undos, release });
  }

  #scheduleTurn(): void {
    if (!this.#isTurnDue) {
      this.#isTurnDue = true;
      this.#options.runtime.clock.defer(() => {
        this.#isTurnDue = false;
        this.#decideWoken();
        this.#append();
      });
    }
  }

  #decideWoken(): void {
    const { clock } = this.#options.runtime;
    const startMs = clock.monotonicMs();
    for (const task of this.#woken) {
      if (clock.monotonicMs() - startMs >= SLICE_MS) {
        this.#scheduleTurn();
        return;
      }
      this.#woken.delete(task);
      this.decide(task);
    }
  }

  #append(): void {
    const { log } = this.#options;
    for (let batch = this.#batches.take(); batch !== undefined; batch = this.#batches.take()) {
      this.#triedOffset += batch.recordCount;
      const outcome = log.append(batch.bytes, { mayUseReserve: batch.mayUseReserve });
      if (!outcome.ok) {
        this.takeBack(log.endOffset, new MillraceError(outcome.error, outcome.message));
      }
    }
  }

  #tellIdle(): void {
    if (this.#steps.isEmpty) {
      for (const tell of this.#onIdle.splice(0)) {
        tell();
      }
    }
  }
}
