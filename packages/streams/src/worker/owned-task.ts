// A task while this process owns it: restores it, connects it to the consumer, and turns its work
// into the content of a transaction.

import { Admin } from "@millrace/client-admin";
import type { Consumer, ConsumerBatch } from "@millrace/client-consumer";
import {
  type Claim,
  claimOf,
  epochBefore,
  setUpToDateAt,
  upToDateAt,
} from "@millrace/client-consumer";
import {
  AbortSource,
  brokersNowMs,
  type ClusterClient,
  throwIfAborted,
} from "@millrace/client-core";
import type { StoredPartition, TakenRecord } from "@millrace/client-producer";
import {
  MillraceError,
  pasteable,
  type RequestOf,
  type TopicPartition,
  withLateCount,
} from "@millrace/protocol";
import type { Millrace } from "millrace";
import { changelogOf, changeRefusal } from "../application/manifest.js";
import { checkPosition, hasBranches } from "../application/positions.js";
import type { Deployment } from "../application/provision.js";
import type { StateStore } from "../state/store.js";
import { readCheckpoint } from "../task/checkpoint.js";
import type { Retries } from "../task/failures.js";
import { Task, type TaskOptions } from "../task/task.js";
import type { TaskInput } from "../task/task-input.js";
import { joinedTables } from "../topology/joined-tables.js";
import { changelogRecords, type Restored, restore, withPosition } from "./changelog.js";
import { catchUpWithClock } from "./early-times.js";
import { EndWaits } from "./end-waits.js";
import type { TaskHealth } from "./health.js";
import { checkInput } from "./input-positions.js";
import { JoinGate } from "./join-gate.js";
import type { PartitionEnds } from "./partition-ends.js";
import { persist } from "./persist.js";
import { RestoredKeys } from "./restored-keys.js";
import { repairTable } from "./table-repair.js";
import { withoutWakeTime, withWakeTime } from "./wake-times.js";

/** A deposed leader can report an old end of the changelog for a few seconds. */
const MISSING_COMMIT_MS = 60_000;

export interface WorkerParts
  extends Pick<
    TaskOptions,
    | "budget"
    | "checkOutput"
    | "config"
    | "counters"
    | "graph"
    | "inContext"
    | "isEarly"
    | "mustYield"
    | "onFailed"
    | "onLate"
    | "placement"
    | "registry"
    | "warnings"
  > {
  readonly client: ClusterClient;
  readonly consumer: Consumer;
  readonly deployment: Deployment;
  readonly ends: PartitionEnds;
  readonly schemas: Millrace["schemas"];
  /** Commits all work so far. */
  flush(): Promise<void>;
  /** Ends the run. */
  onError(error: unknown): void;
  /** Whether idle tasks write watermarks; see wake-times.ts. */
  readonly idleTime: { isWanted: boolean };
  /** Returns whether the user has paused the process. */
  isPaused(): boolean;
}

/** One task's share of a transaction. */
export interface TaskCommit {
  readonly owner: OwnedTask;
  readonly records: readonly TakenRecord[];
  readonly offsets: RequestOf<"offsetCommit">["partitions"];
  /** Applies the committed changes to the store. */
  onCommitted(stored: readonly StoredPartition[]): void;
}

export class OwnedTask {
  readonly partition: number;
  /** The group's member that holds the task's partitions. */
  readonly memberId: string;
  /** The committed offset of each input. */
  readonly committedOffsets = new Map<string, number>();
  readonly #parts: WorkerParts;
  readonly #changelog: TopicPartition;
  /** Begins the metadata of the offsets that this state has committed, in any history. */
  readonly #stateName: string;
  /** The claims date from the takeover, so a task that was lost in between cannot commit. */
  readonly #claims: ReadonlyMap<string, Claim>;
  readonly #store: StateStore;
  readonly #restoredKeys: RestoredKeys;
  readonly #closing = new AbortSource();
  readonly #paused = new Set<string>();
  readonly #waits: EndWaits;
  readonly #gates = new Map<TaskInput, JoinGate>();
  /** The tables whose repair has not found its tombstones yet. */
  readonly #repairs = new Set<TaskInput>();
  /** The inputs whose event time is about to follow an early record. */
  readonly #catchUps = new Set<TaskInput>();
  /** True until the task has reached the ends that its tables had at the takeover. */
  #isLoading = false;
  #isSkipDue = false;
  #task: Task | undefined;
  #restored: Restored = { stamp: undefined, isInherited: false };
  #isWindingDown = false;
  #isDraining = false;
  #restoredRecords = 0;
  #remainingOffsets: number | null = null;

  /** The consumer must have paused the partitions. */
  constructor(parts: WorkerParts, partition: number, topics: readonly string[]) {
    const { config, consumer, deployment } = parts;
    const changelogId = deployment.topicIds.get(changelogOf(config.name)) as string;
    this.partition = partition;
    this.#parts = parts;
    this.#changelog = { topic: changelogOf(config.name), partition };
    this.#stateName = `streams:${changelogId}`;
    this.#claims = new Map(topics.map((topic) => [topic, claimOf(consumer, { topic, partition })]));
    this.memberId = ([...this.#claims.values()][0] as Claim).memberId;
    for (const [topic, { topicId }] of this.#claims) {
      if (topicId !== deployment.topicIds.get(topic)) {
        throw changeRefusal(config.name, [`topic ${topic} was deleted`]);
      }
      this.#paused.add(topic);
    }
    this.#restoredKeys = new RestoredKeys(parts.graph, deployment.layout, partition);
    this.#waits = new EndWaits({
      ...parts,
      layout: deployment.layout,
      partition,
      signal: this.#closing.signal,
      onWaiting: () => this.skipSoon(),
    });
    this.#store = config.store.open({ application: config.name, changelogId, partition });
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  get isRunning(): boolean {
    return this.#task !== undefined;
  }

  get retries(): Retries | undefined {
    return this.#task?.retries;
  }

  get health(): TaskHealth {
    const activity = this.#isLoading ? "loading" : "running";
    const state = this.#task?.retryAtMs === undefined ? activity : "retrying";
    return {
      partition: this.partition,
      state: this.#task === undefined ? "restoring" : state,
      restoredRecords: this.#restoredRecords,
      remainingOffsets: this.#remainingOffsets,
      eventTime: this.#task?.eventTime ?? null,
    };
  }

  /**
   * The prefix of the offsets' metadata, which ends with the checkpoint's sequence number. A restore
   * or a promotion changes it, because the group may have commits that the changelog has lost.
   */
  get #metadataPrefix(): string {
    const { stamp } = this.#restored;
    return hasBranches(stamp) ? `${this.#stateName}@${stamp}:` : `${this.#stateName}:`;
  }

  /** Restores the state, and moves the consumer to the positions that belong to it. */
  async start(): Promise<void> {
    const { client, config, consumer, deployment } = this.#parts;
    const { partition } = this;
    const { runtime } = client;
    const { signal } = this.#closing;
    const options = { operation: `restoring ${this.#changelog.topic}-${partition}`, signal };
    const firstOffsets = await persist(runtime, options, () => this.#restore());
    throwIfAborted(signal);
    const store = this.#store;
    const task = new Task({
      ...this.#parts,
      ...deployment,
      runtime,
      partition,
      store,
      firstOffsets,
      storedMisfits: config.checkPartitioning ? this.#restoredKeys.misfits : undefined,
    });
    const { isInherited } = this.#restored;
    const check = { application: config.name, partition, isInherited, signal };
    await Promise.all(task.inputs.map((input) => checkInput(client, input, check)));
    throwIfAborted(signal);
    if (isInherited) {
      task.linkByTime();
    }
    for (const input of task.inputs) {
      const { role, topic } = input.definition;
      if (input.position > 0 && input.position !== (firstOffsets.get(topic) ?? 0)) {
        const fields = { topic, partition, offset: input.position };
        runtime.logger.warn(fields, "ignoring the group's offset: it does not belong to the state");
      }
      // Retention may have deleted the first offsets before the application's first start.
      const isNew = input.position === 0 && role !== "keyBy";
      consumer.seek(topic, partition, isNew ? "earliest" : input.position);
      if (role === "table") {
        // The checkpoint of an earlier release has no such time, so any compacted offset counts.
        const atMs = isNew ? brokersNowMs(client) : (input.upToDateAtMs ?? 0);
        setUpToDateAt(consumer, { topic, partition }, atMs);
      }
    }
    this.#task = task;
    this.#awaitTables(task);
    this.process();
  }

  /** Ignores a batch from before the takeover, which `start` reads again. */
  add(batch: ConsumerBatch): void {
    const input = this.#inputOf(batch.topic);
    if (input !== undefined) {
      this.#gates.get(input)?.observe(batch);
      input.add(batch, this.#parts.client.runtime.clock.monotonicMs());
    }
    this.process();
  }

  /** Call it before the table's position passes the offsets that compaction has emptied. */
  noteMissedTombstones(topic: string): void {
    this.#inputOf(topic)?.noteMissedTombstones();
    // No record may follow, so nothing else would start the repair.
    this.#inBackground(Promise.resolve());
  }

  /** Continues a task that waits for a schema, or for the description of an output topic. */
  wake(): void {
    this.#task?.wake();
    this.process();
  }

  process(): void {
    const task = this.#task;
    if (task === undefined || this.#isDraining) {
      return;
    }
    const { consumer, graph, isPaused } = this.#parts;
    const { partition } = this;
    task.process();
    this.#waits.check();
    this.skipSoon();
    for (const input of task.inputs) {
      const { role, topic } = input.definition;
      this.#startWaits(task, input);
      // The records of a `keyBy` topic may need the tables.
      const isNeeded =
        role === "keyBy" || (role === "table" && graph.nodes.some(({ table }) => table));
      const mustWait =
        (this.#isWindingDown && !isNeeded) ||
        isPaused() ||
        task.retryAtMs !== undefined ||
        (this.#isLoading && !input.isTable) ||
        input.isHeld ||
        input.tombstones === "comparing";
      if (mustWait && !this.#paused.has(topic)) {
        this.#paused.add(topic);
        consumer.pause([{ topic, partition }]);
      } else if (!mustWait && this.#paused.delete(topic)) {
        consumer.resume([{ topic, partition }]);
      }
    }
  }

  /**
   * Moves the positions past transaction markers. Call it only at the start of an event loop turn,
   * when no batch is on its way from the consumer to `add`.
   */
  skipMarkers(): void {
    for (const input of this.#task?.inputs ?? []) {
      const position = this.#parts.consumer.position(input.definition.topic, this.partition);
      this.#task?.skipTo(input, position ?? 0);
    }
  }

  /** Lets a wait for an end that is a transaction marker finish before the next commit interval. */
  skipSoon(): void {
    if (this.#isSkipDue || this.#waits.isEmpty) {
      return;
    }
    this.#isSkipDue = true;
    this.#parts.client.runtime.clock.defer(() => {
      this.#isSkipDue = false;
      this.skipMarkers();
      this.#waits.check();
    });
  }

  /** Returns the inputs that have had no record for `idleMs`. */
  quietInputs(): TaskInput[] {
    const { client, config } = this.#parts;
    const nowMs = client.runtime.clock.monotonicMs();
    const inputs = this.#isWindingDown ? [] : (this.#task?.inputs ?? []);
    return inputs.filter((input) => input.isQuiet(nowMs, config.idleMs));
  }

  /** Lets the quiet inputs that are read to their end follow the wall clock. */
  followClock(endOf: (topic: string, partition: number) => number | undefined): void {
    for (const input of this.quietInputs()) {
      const end = endOf(input.definition.topic, this.partition);
      if (end !== undefined && input.position >= end) {
        this.#task?.followClock(input);
      } else if (end !== undefined) {
        // An idle input has got records that it cannot read yet, so it holds the others back again.
        input.restartSilence(this.#parts.client.runtime.clock.monotonicMs());
      }
    }
  }

  /** Renews the inputs' stamps, which change when an input is a mirror that is promoted. */
  async restamp(): Promise<void> {
    const { partition } = this;
    const { signal } = this.#closing;
    for (const input of this.#task?.inputs ?? []) {
      const { role, topic } = input.definition;
      if (role !== "keyBy") {
        const checked = await checkPosition(
          this.#parts.client,
          { topic, partition },
          { offset: 0 },
          signal,
        );
        if (checked !== undefined) {
          this.#task?.restamp(input, checked.stamp);
        }
      }
    }
  }

  restartSilence(): void {
    for (const input of this.#task?.inputs ?? []) {
      input.restartSilence(this.#parts.client.runtime.clock.monotonicMs());
    }
  }

  /** Takes the work since the last commit; undefined when there is none. */
  seal(): TaskCommit | undefined {
    const task = this.#task;
    for (const input of task?.inputs ?? []) {
      const place = { topic: input.definition.topic, partition: this.partition };
      const fetched = epochBefore(this.#parts.consumer, place, input.position);
      input.leaderEpoch = fetched < 0 ? input.leaderEpoch : fetched;
      if (input.definition.role === "table" && input.peek() === undefined) {
        input.upToDateAtMs = upToDateAt(this.#parts.consumer, place);
      }
    }
    const { deployment, idleTime } = this.#parts;
    const work = task?.seal(idleTime.isWanted && !this.#isWindingDown);
    if (task === undefined || work === undefined) {
      return undefined;
    }
    const { changes, checkpoint } = work;
    const atMs = Math.floor(this.#parts.client.runtime.clock.nowMs());
    const plain = this.#metadataPrefix + checkpoint.sequence;
    const ofReader = withWakeTime(plain, task.wakeAtMs());
    return {
      owner: this,
      records: [...work.records, ...changelogRecords(this.#changelog, changes, atMs)],
      offsets: checkpoint.inputs.map(([topic, { late, offset }]) => {
        const { topicId, partition, epoch } = this.#claims.get(topic) as Claim;
        const metadata = withLateCount(
          deployment.layout.writers.has(topic) ? ofReader : plain,
          late,
        );
        return { topicId, partition, epoch, offset, leaderEpoch: -1, metadata, progress: null };
      }),
      onCommitted: (stored) => {
        const { topic, partition } = this.#changelog;
        const end = stored.find((each) => each.topic === topic && each.partition === partition);
        // An earlier offset is safe: a restore then applies the same changes again.
        const offset = Math.max(end?.endOffset ?? 0, this.#store.position?.offset ?? 0);
        // A wrong epoch only makes the next restore rebuild the store.
        const { metadata } = this.#parts.client;
        const leaderEpoch = metadata.cachedTopic(topic)?.partitions[partition]?.leaderEpoch;
        const position = { offset, leaderEpoch, stamp: this.#restored.stamp };
        task.committed({ ...work, changes: withPosition(changes, position) }, { offset, atMs });
        for (const [name, input] of checkpoint.inputs) {
          this.committedOffsets.set(name, input.offset);
        }
      },
    };
  }

  /** Returns the task's position in an input; undefined while it reads no records of that input. */
  positionIn(topic: string): number | undefined {
    const input = this.#inputOf(topic);
    return this.#paused.has(topic) && input?.isHeld !== true ? undefined : input?.position;
  }

  /** Stops reading all inputs but the `keyBy` topics and their tables, from the next `process` on. */
  windDown(): void {
    this.#isWindingDown = true;
  }

  /** Stops processing. The work so far can still be committed. */
  drain(): void {
    this.#isDraining = true;
  }

  /** Drops the uncommitted work. */
  close(): void {
    if (!this.isClosed) {
      this.drain();
      this.#closing.abort("the task is closed");
      this.#waits.check();
      this.#task = undefined;
      this.#store.close();
    }
  }

  #inputOf(topic: string): TaskInput | undefined {
    return this.#task?.inputs.find(({ definition }) => definition.topic === topic);
  }

  /** Continues the task after the work. */
  #inBackground(work: Promise<unknown>): void {
    work
      .then(() => this.process())
      .catch((error: unknown) => (this.isClosed ? undefined : this.#parts.onError(error)));
  }

  /** Has the streams wait for the first load of all tables, and later for those that they join. */
  #awaitTables({ inputs }: Task): void {
    const joined = joinedTables(this.#parts.graph);
    const tables = inputs.filter(({ isTable }) => isTable);
    for (const input of inputs) {
      const topics = joined.get(input.definition.topic) ?? [];
      const own = tables.filter(({ definition }) => topics.includes(definition.topic));
      if (own.length > 0) {
        this.#gates.set(input, new JoinGate(input, own, this.#waits));
      }
    }
    this.#isLoading = tables.length > 0;
    this.#inBackground(
      this.#waits.untilCurrent(tables, "committed").then(() => {
        this.#isLoading = false;
      }),
    );
  }

  /** Starts the background work that an input needs. */
  #startWaits(task: Task, input: TaskInput): void {
    const gate = this.#gates.get(input);
    if (gate?.needsRound) {
      this.#inBackground(gate.clear());
    }
    if (input.earlyTime !== undefined && !this.#catchUps.has(input)) {
      const { client, config } = this.#parts;
      const { signal } = this.#closing;
      const delayMs = config.commitIntervalMs;
      const work = catchUpWithClock({ client, task, input, waits: this.#waits, delayMs, signal });
      this.#catchUps.add(input);
      this.#inBackground(work.then(() => this.#catchUps.delete(input)));
    }
    if (input.tombstones === "missed" && !this.#repairs.has(input)) {
      this.#repairs.add(input);
      const repair = repairTable({
        ...this.#parts,
        layout: this.#parts.deployment.layout,
        partition: this.partition,
        signal: this.#closing.signal,
        table: input,
        waits: this.#waits,
      });
      this.#inBackground(
        repair.then(() => {
          this.#repairs.delete(input);
          task.touch();
        }),
      );
    }
  }

  /** Returns the group's offsets, once the store has the commit that wrote them. */
  async #restore(): Promise<Map<string, number>> {
    const { client, config, deployment } = this.#parts;
    const { clock } = client.runtime;
    const { signal } = this.#closing;
    for (let sinceMs: number | undefined; ; await clock.sleep(200, signal)) {
      this.#restored = await restore(client, {
        ...this.#changelog,
        store: this.#store,
        tombstoneMs: deployment.tombstoneMs,
        signal,
        onProgress: (records, remainingOffsets, changes) => {
          this.#restoredKeys.check(changes);
          this.#restoredRecords += records;
          this.#remainingOffsets = remainingOffsets;
        },
      });
      const all = await new Admin({ client }).listGroupOffsets(config.name, { signal });
      throwIfAborted(signal);
      const own = all.filter(({ partition }) => partition === this.partition);
      const prefix = this.#metadataPrefix;
      const sequences = own
        .map(({ metadata }) => withoutWakeTime(metadata ?? ""))
        .map((text) => (text.startsWith(prefix) ? Number(text.slice(prefix.length)) : 0));
      if ((readCheckpoint(this.#store)?.sequence ?? 0) >= Math.max(0, ...sequences)) {
        this.#remainingOffsets = 0;
        // The state's own offsets are no start for a task whose changelog has lost all commits.
        const hasState = readCheckpoint(this.#store) !== undefined;
        const usable = own.filter(
          ({ metadata }) =>
            hasState ||
            !deployment.changelogIds.some((id) => metadata?.startsWith(`streams:${id}`)),
        );
        return new Map(usable.map(({ topic, offset }) => [topic, offset]));
      }
      sinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() - sinceMs > MISSING_COMMIT_MS) {
        throw new MillraceError(
          "CORRUPT_RECORD",
          `${this.#changelog.topic}-${this.partition} has lost committed records; rebuild the state with \`${pasteable`millrace streams reset ${config.name}`}\``,
          { retriable: false },
        );
      }
    }
  }
}
