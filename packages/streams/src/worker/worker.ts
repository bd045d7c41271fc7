// One process of an application: a member of its group that runs the tasks assigned to it. Tasks
// continue while a commit is in flight, until they have spent their budget.

import type { Consumer, Gap } from "@millrace/client-consumer";
import {
  explainPauses,
  onMissedTombstones,
  onPassedOffsets,
  ownListener,
  TimeSlicer,
} from "@millrace/client-consumer";
import { AbortSource, type ClusterClient, onAbort, underSignal } from "@millrace/client-core";
import { isMillraceError, type TopicPartition } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { Budget, contextsOf, Mutex } from "@millrace/runtime";
import type { Millrace } from "millrace";
import { changeRefusal } from "../application/manifest.js";
import { Placement } from "../task/placement.js";
import { tornState } from "../task/torn-state.js";
import { Committer } from "./committer.js";
import { earlyTest } from "./early-times.js";
import { watchForeignKeys } from "./foreign-keys.js";
import type { TaskHealth } from "./health.js";
import { LateLog } from "./late-log.js";
import { OutputTopics } from "./output-topics.js";
import { OwnedTask, type WorkerParts } from "./owned-task.js";
import { PartitionEnds } from "./partition-ends.js";
import { purgeKeyByTopics } from "./purge.js";
import { RegistryLookups } from "./registry-lookups.js";
import { followClock, renewStamps, watchInputs, watchWakeTimes } from "./upkeep.js";
import { windDown } from "./wind-down.js";

/** The uncommitted work of a process, beside the commit in flight. */
const BUDGET_BYTES = new Budget("streams.commit.bytes", 4 * 2 ** 20);
const PREFETCH_BYTES = 8 * 2 ** 20;
/** The time that a stopping process waits for its last commit. */
const LAST_COMMIT_MS = 10_000;
/** The time for the group to report the loss of a task whose commit it has refused. */
const RESTART_MS = 500;

export interface WorkerOptions
  extends Omit<
    WorkerParts,
    | "budget"
    | "checkOutput"
    | "client"
    | "consumer"
    | "ends"
    | "flush"
    | "idleTime"
    | "inContext"
    | "isEarly"
    | "mustYield"
    | "onError"
    | "onLate"
    | "placement"
    | "registry"
    | "schemas"
  > {
  readonly client: ClusterClient;
  /** Creates the consumer, so that closing the client ends the run. */
  readonly sdk: Millrace;
  readonly onGap: (gap: Gap) => void;
}

export class Worker {
  readonly #parts: WorkerParts;
  readonly #sdk: Millrace;
  readonly #consumer: Consumer;
  readonly #committer: Committer;
  readonly #lateLog: LateLog;
  readonly #tasks = new Map<number, OwnedTask>();
  /** The topics that the group has assigned, by partition number. */
  readonly #assigned = new Map<number, Set<string>>();
  /** Ends reading and processing. */
  readonly #stopping = new AbortSource();
  /** Ends the last commit. */
  readonly #stopped = new AbortSource();
  #failure: { readonly error: unknown } | undefined;
  readonly #commits = new Mutex();
  /** Resolves when the requested commit has refilled the budget. */
  #nextSeal: Promise<void> | undefined;
  #committingSinceMs: number | undefined;
  readonly #slicer: TimeSlicer;
  /** Resolves when the tasks have continued after a turn of the event loop. */
  #continued: Promise<void> | undefined;

  constructor({ sdk, onGap, ...options }: WorkerOptions) {
    const { client, config, graph } = options;
    this.#sdk = sdk;
    this.#slicer = new TimeSlicer(client.runtime.clock);
    this.#consumer = sdk.consumer({
      group: config.name,
      topics: graph.inputs.map(({ topic }) => topic),
      from: "earliest",
      assignor: "copartitioned",
      // The state must not depend on the time at which a record is read.
      onExpired: "deliver",
      autoCommit: false,
      instanceId: config.instanceId,
      sessionTimeoutMs: config.sessionTimeoutMs,
      maxPrefetchBytes: PREFETCH_BYTES,
      onAssigned: (partitions) => this.#guard(() => this.#gain(partitions)),
      onRevoked: (partitions) => this.#handOver(partitions),
      onLost: (partitions) => this.#close(this.#unassign(partitions)),
    });
    this.#consumer.on("gap", onGap);
    this.#consumer.on(
      "gap",
      ownListener((gap) => this.#onGap(gap)),
    );
    this.#consumer.on("topicDeleted", ({ details }) => {
      const change = `topic ${String(details["topic"])} was deleted`;
      this.#failUnlessStopping(changeRefusal(config.name, [change]));
    });
    onPassedOffsets(this.#consumer, ({ partition }) => this.#tasks.get(partition)?.skipSoon());
    explainPauses(this.#consumer, ({ partition, topic }) => {
      const retries = this.#tasks.get(partition)?.retries;
      const reason = (retries?.topic ?? topic) === topic ? "retrying" : "awaiting-turn";
      return retries && { ...retries, reason };
    });
    const tables = graph.inputs.filter(({ role }) => role === "table").map(({ topic }) => topic);
    const repair = ({ partition, topic }: TopicPartition): boolean => {
      const isTable = tables.includes(topic);
      if (isTable) {
        this.#tasks.get(partition)?.noteMissedTombstones(topic);
      }
      return isTable;
    };
    onMissedTombstones(this.#consumer, repair, tables);
    const outputs = new OutputTopics({
      client,
      known: options.deployment.topics,
      signal: this.#stopping.signal,
      onDescribed: () => this.#wakeAll(),
    });
    const registry = new RegistryLookups({
      registry: sdk.schemas,
      runtime: client.runtime,
      signal: this.#stopping.signal,
      onDone: () => this.#wakeAll(),
      onError: (error) => this.#failUnlessStopping(error),
    });
    this.#lateLog = new LateLog(client, config.name, options.warnings);
    this.#parts = {
      ...options,
      consumer: this.#consumer,
      ends: new PartitionEnds(client, this.#stopping.signal),
      flush: () => this.#flush(),
      onError: (error) => this.#failUnlessStopping(error),
      onLate: (record) => this.#lateLog.add(record),
      isEarly: earlyTest(client),
      registry,
      schemas: sdk.schemas,
      placement: new Placement(options.graph),
      idleTime: { isWanted: false },
      mustYield: () => this.#mustYield(),
      inContext: contextsOf(client.runtime).capture(),
      budget: { bytes: BUDGET_BYTES.limit },
      checkOutput: (record, trials) => outputs.check(record, trials),
    };
    this.#committer = new Committer({
      client,
      groupId: config.name,
      signal: this.#stopped.signal,
      abandon: (task) => this.#restart(task),
    });
  }

  get tasks(): TaskHealth[] {
    return [...this.#tasks.values()]
      .map(({ health }) => health)
      .sort((a, b) => a.partition - b.partition);
  }

  get stalledMs(): number {
    const nowMs = this.#parts.client.runtime.clock.monotonicMs();
    const committingMs = Math.round(nowMs - (this.#committingSinceMs ?? nowMs));
    return Math.max(this.#consumer.health().stalledMs, committingMs < 2_000 ? 0 : committingMs);
  }

  async run(signal: AbortSignalLike): Promise<void> {
    const { clock, logger } = this.#parts.client.runtime;
    const stopListening = onAbort(signal, () => this.#windDown());
    this.#inBackground(this.#commitPeriodically());
    this.#inBackground(
      followClock(this.#parts, this.#tasks, this.#stopping.signal, () => this.#processAll()),
    );
    this.#inBackground(purgeKeyByTopics(this.#parts, this.#tasks, this.#stopping.signal));
    this.#inBackground(renewStamps(this.#parts, this.#tasks, this.#stopping.signal));
    this.#inBackground(watchWakeTimes(this.#parts, this.#stopping.signal));
    this.#inBackground(watchForeignKeys(this.#parts, this.#stopping.signal));
    this.#inBackground(watchInputs(this.#parts, this.#stopping.signal));
    await this.#read().catch((error: unknown) => this.#failUnlessStopping(this.#explain(error)));
    stopListening();
    this.#stop();
    const limit = clock.setTimer(LAST_COMMIT_MS, () => {
      logger.warn({ application: this.#parts.config.name }, "the last commit timed out");
      this.#stopped.abort("the last commit timed out");
    });
    await this.#flush();
    limit.cancel();
    this.#lateLog.report(0);
    this.#stopped.abort("the application has stopped");
    this.#close([...this.#tasks.values()]);
    await this.#consumer.close();
    if (this.#failure !== undefined) {
      throw this.#failure.error;
    }
  }

  /** Applies a change of `isPaused`. A listener may call it in the middle of a task's step. */
  followPause(): void {
    void Promise.resolve().then(() => this.#processAll());
  }

  async #read(): Promise<void> {
    const { signal } = this.#stopping;
    for await (const batch of this.#consumer.batches({ signal })) {
      this.#tasks.get(batch.partition)?.add(batch);
      while (this.#continued !== undefined || this.#parts.budget.bytes <= 0) {
        await underSignal(this.#continued ?? this.#requestCommit(), signal);
      }
    }
  }

  #mustYield(): boolean {
    if (this.#continued === undefined && this.#slicer.isSpentNow()) {
      this.#continued = this.#slicer.next().then(() => {
        this.#continued = undefined;
        // A closing client must not wait for the rest of a batch, which the next run reads again.
        return this.#sdk.isClosed ? this.#stop() : this.#processAll();
      });
    }
    return this.#continued !== undefined;
  }

  /** A stream passes over a gap. A table would keep lost rows, and a `keyBy` topic must be whole. */
  #onGap({ fromOffset, partition, reason, toOffset, topic }: Gap): void {
    const { config, graph } = this.#parts;
    const role = graph.inputs.find((input) => input.topic === topic)?.role;
    const isTorn =
      reason === "truncated" ? role !== "stream" : reason === "deleted" && role === "keyBy";
    // The consumer starts at the group's offset, which a restoring task ignores.
    if (isTorn && this.#tasks.get(partition)?.isRunning === true) {
      const problem = `${topic}-${partition} has lost the records between offsets ${fromOffset} and ${toOffset}`;
      this.#fail(tornState(config.name, problem));
    }
  }

  /** Replaces the consumer's advice for a position beyond the end, which a stream cannot follow. */
  #explain(error: unknown): unknown {
    if (!isMillraceError(error) || error.code !== "OFFSET_OUT_OF_RANGE") {
      return error;
    }
    const { offset, partition, topic } = error.details;
    const problem = `${String(topic)}-${String(partition)} has no offset ${String(offset)}`;
    return topic === undefined ? error : tornState(this.#parts.config.name, problem, error);
  }

  async #commitPeriodically(): Promise<void> {
    const { client, config } = this.#parts;
    for (;;) {
      await client.runtime.clock.sleep(config.commitIntervalMs, this.#stopping.signal);
      this.#lateLog.report();
      client.runtime.clock.defer(() => {
        for (const task of this.#tasks.values()) {
          task.skipMarkers();
        }
        this.#processAll();
      });
      do {
        await underSignal(this.#requestCommit(), this.#stopping.signal);
      } while (this.#parts.budget.bytes <= 0);
    }
  }

  /** Commits after the commit in flight. Resolves when the tasks have been sealed. */
  #requestCommit(): Promise<void> {
    this.#nextSeal ??= new Promise((resolve) => {
      void this.#commits.run(() => this.#commit(resolve));
    });
    return this.#nextSeal;
  }

  async #commit(onSealed: () => void): Promise<void> {
    this.#nextSeal = undefined;
    this.#committingSinceMs = this.#parts.client.runtime.clock.monotonicMs();
    try {
      const commits = [...this.#tasks.values()].flatMap((task) => task.seal() ?? []);
      this.#parts.budget.bytes = BUDGET_BYTES.limit;
      const committed = this.#committer.commit(commits);
      this.#processAll();
      onSealed();
      await committed;
    } catch (error) {
      // Later work builds on the work of this commit, so none of it may be committed.
      this.#close([...this.#tasks.values()]);
      if (!this.#stopped.signal.aborted) {
        this.#fail(error);
      }
      onSealed();
    }
    this.#committingSinceMs = undefined;
  }

  /** Commits all work so far. */
  async #flush(): Promise<void> {
    void this.#requestCommit();
    await underSignal(this.#commits.idle(), this.#stopped.signal).catch(() => undefined);
  }

  #processAll(): void {
    for (const task of this.#tasks.values()) {
      this.#guard(() => task.process());
    }
  }

  #wakeAll(): void {
    for (const task of this.#tasks.values()) {
      this.#guard(() => task.wake());
    }
  }

  #gain(partitions: readonly TopicPartition[]): void {
    const { config, deployment } = this.#parts;
    this.#consumer.pause(partitions);
    for (const { topic, partition } of partitions) {
      if (partition >= (deployment.layout.partitions.get(topic) as number)) {
        throw changeRefusal(config.name, [`topic ${topic} has more partitions`]);
      }
      this.#assigned.set(partition, (this.#assigned.get(partition) ?? new Set()).add(topic));
    }
    for (const { partition } of partitions) {
      this.#startIfComplete(partition);
    }
  }

  /** The partitions of a task may arrive one by one. */
  #startIfComplete(partition: number): void {
    const counts = [...this.#parts.deployment.layout.partitions];
    const topics = counts.flatMap(([topic, count]) => (partition < count ? topic : []));
    const isComplete = (): boolean => topics.every((topic) => this.#isOwned({ topic, partition }));
    if (isComplete() && !this.#tasks.has(partition) && !this.#stopping.signal.aborted) {
      this.#consumer.pause(topics.map((topic) => ({ topic, partition })));
      const task = new OwnedTask(this.#parts, partition, topics);
      this.#tasks.set(partition, task);
      task.start().catch((error: unknown) => {
        if (!task.isClosed && isComplete()) {
          this.#failUnlessStopping(error);
        }
      });
    }
  }

  /** The consumer drops a lost partition before it calls the listener. */
  #isOwned({ topic, partition }: TopicPartition): boolean {
    const isAssigned = this.#assigned.get(partition)?.has(topic) === true;
    return (
      isAssigned &&
      this.#consumer
        .partitions()
        .some((each) => each.topic === topic && each.partition === partition)
    );
  }

  #restart(task: OwnedTask): void {
    const { clock } = this.#parts.client.runtime;
    this.#close([task]);
    this.#inBackground(
      clock
        .sleep(RESTART_MS, this.#stopping.signal)
        .then(() => this.#startIfComplete(task.partition)),
    );
  }

  async #handOver(partitions: readonly TopicPartition[]): Promise<void> {
    const tasks = this.#unassign(partitions);
    for (const task of tasks) {
      task.drain();
    }
    if (tasks.length > 0) {
      await this.#flush();
    }
    this.#close(tasks);
  }

  /** Returns the tasks that lose a partition. */
  #unassign(partitions: readonly TopicPartition[]): OwnedTask[] {
    for (const { topic, partition } of partitions) {
      this.#assigned.get(partition)?.delete(topic);
    }
    return partitions.flatMap(({ partition }) => this.#tasks.get(partition) ?? []);
  }

  #close(tasks: readonly OwnedTask[]): void {
    for (const task of tasks.filter(({ isClosed }) => !isClosed)) {
      this.#tasks.delete(task.partition);
      this.#guard(() => task.close());
    }
  }

  #guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#fail(error);
    }
  }

  #inBackground(work: Promise<void>): void {
    work.catch((error: unknown) => this.#failUnlessStopping(error));
  }

  /** Stopping aborts the waits, and that is no failure. */
  #failUnlessStopping(error: unknown): void {
    if (!this.#stopping.signal.aborted) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    // Closing the client is a regular way to end a run.
    if (!(this.#sdk.isClosed && isMillraceError(error) && error.code === "CLOSED")) {
      this.#failure ??= { error };
    }
    this.#stop();
  }

  /** Stops, after the tasks have read their `keyBy` topics to the end. */
  #windDown(): void {
    if (this.#parts.deployment.layout.writers.size === 0) {
      this.#stop();
      return;
    }
    for (const task of this.#tasks.values()) {
      task.windDown();
    }
    const options = { tasks: this.#tasks, signal: this.#stopping.signal };
    void windDown(this.#parts, options).then(() => this.#stop());
  }

  #stop(): void {
    this.#stopping.abort("the application stops");
    for (const task of this.#tasks.values()) {
      task.drain();
    }
  }
}
