// One log with the state machines that live on it, from loading to the loss of leadership.

import { MillraceError, type Offset, ProtocolError } from "@millrace/protocol";
import { Host } from "./host.js";
import { Pipeline, type ShardRuntime } from "./pipeline.js";
import { replay, type StoredRecord } from "./replay.js";
import type { ReplicatedLog } from "./replicated-log.js";
import type { StateMachine } from "./state-machine.js";
import { type Companion, Task, type TaskOptions } from "./task.js";

const MAX_WAITING_DEFAULT = 10_000;

export interface ShardOptions {
  readonly runtime: ShardRuntime;
  readonly log: ReplicatedLog;
  /**
   * The largest batch that the log takes, in bytes. The records of one command must fit into it.
   */
  readonly maxBatchBytes: number;
  /** Commands without a response; further ones get `THROTTLING_QUOTA_EXCEEDED`. Default 10,000. */
  readonly maxWaiting?: number | undefined;
}

/** The callers' interface to a state machine in a shard. */
export interface Coordinator<State, Command, Answer> {
  /** To look at; it may hold what is not committed yet. */
  readonly state: State;
  /**
   * Decides the command at once, in the order of the calls. Resolves when the log has committed its
   * records and everything else that the response depends on.
   * @throws MillraceError the decision's error. `NOT_COORDINATOR` or `NOT_CONTROLLER`: this node
   *   does not lead the log, or stopped leading it before the response was safe.
   *   `COORDINATOR_LOAD_IN_PROGRESS`: `load` has not ended. `THROTTLING_QUOTA_EXCEEDED`: too many
   *   commands wait. `POLICY_VIOLATION`: the records do not fit into one batch. The log's reason,
   *   such as `STORAGE_FULL`, when it took the records back. The refusal of the companion.
   */
  submit(command: Command, companion?: Companion): Promise<Answer>;
  /**
   * The command, to be brought along by a command of another machine of the same shard. It is
   * decided if that one writes records: then the log has the records of both, or none. It cannot
   * wait, and its response goes nowhere.
   */
  companion(command: Command): Companion;
}

export class Shard {
  readonly #options: ShardOptions;
  readonly #hosts: Host<Task>[] = [];
  #phase: "new" | "loading" | "leading" | "closing" | "lost" = "new";
  /** While the shard leads. */
  #pipeline: Pipeline | undefined;
  #lastCommandId = 0;
  #waitingCount = 0;
  #lostBy: MillraceError | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(options: ShardOptions) {
    this.#options = options;
  }

  /**
   * Adds a state machine; before `load` only. The records of several machines may share a batch.
   */
  host<State, Command, Answer, Rec>(
    machine: StateMachine<State, Command, Answer, Rec>,
  ): Coordinator<State, Command, Answer> {
    if (this.#phase !== "new") {
      throw new Error("add the state machines before the shard loads");
    }
    const host: Host<Task> = new Host({
      machine: machine as unknown as Host<Task>["machine"],
      clock: this.#options.runtime.clock,
      notLeader: () => this.#lostBy ?? new MillraceError(machine.notLeader),
      onTimer: (timer, command) =>
        this.#decide({
          host,
          timer,
          decide: (at) => host.machine.decide(host.state, command, at),
          onRefusal: () => host.timers.retry(timer),
        }),
      onWoken: (task) => this.#pipeline?.wake(task),
    });
    this.#hosts.push(host);
    return {
      state: host.state as State,
      submit: (command, companion) => this.#submit(host, command, companion) as Promise<Answer>,
      companion: (command) => ({
        host,
        decide: (at) => host.machine.decide(host.state, command, at),
      }),
    };
  }

  /**
   * Replays the log from `fromOffset` (default 0) on and begins to serve. Call it once, when this
   * node leads the log and the log takes nothing back any more of what it holds.
   * @throws MillraceError `CORRUPT_MESSAGE` or `UNSUPPORTED_VERSION` for a record that no machine
   *   understands, and what `submit` throws when the log was lost meanwhile. The shard is closed
   *   then.
   */
  async load(fromOffset: Offset = 0): Promise<void> {
    const { log, runtime, maxBatchBytes } = this.#options;
    const { clock, compute } = runtime;
    this.#phase = "loading";
    this.#unsubscribe = log.subscribe({
      onCommitted: () => this.#pipeline?.committed(),
      onTakenBack: (endOffset, reason) => this.#takeBack(endOffset, reason),
      onLost: (reason) => this.#lose(reason),
    });
    const isStopped = (): boolean => this.#phase !== "loading";
    try {
      const onRecord = (record: StoredRecord): void => this.#replay(record);
      const batches = log.read(fromOffset);
      await replay({ batches, clock, compute, onRecord, isStopped, isCompacted: log.isCompacted });
    } catch (error) {
      this.#lose(error instanceof MillraceError ? error : undefined);
      throw error;
    }
    for (const host of this.#hosts) {
      if (isStopped()) {
        throw host.notLeader();
      }
    }
    this.#pipeline = new Pipeline({ runtime, log, maxBatchBytes });
    this.#phase = "leading";
    for (const host of this.#hosts) {
      this.#decide({
        host,
        decide: (at) => host.machine.lead(host.state, at),
        onRefusal: (error) => this.#lose(error),
      });
    }
  }

  /**
   * Refuses new commands and those that wait for a change, with the machine's `notLeader`. Resolves
   * when all others have their responses. Idempotent.
   */
  async close(): Promise<void> {
    if (this.#phase === "leading") {
      this.#phase = "closing";
      this.#refuse(this.#hosts.flatMap((host) => host.stop()));
    }
    await this.#pipeline?.drain();
    this.#lose();
  }

  #replay(record: StoredRecord): void {
    if (!this.#hosts.some((host) => host.replay(record))) {
      throw new ProtocolError(
        "UNSUPPORTED_VERSION",
        `the coordinator's record at offset ${record.place.offset} is of a kind that this version does not know`,
      );
    }
  }

  #submit(host: Host<Task>, command: unknown, companion?: Companion): Promise<unknown> {
    const problem = this.#submitProblem(host);
    if (problem !== undefined) {
      return Promise.reject(problem);
    }
    this.#waitingCount++;
    return new Promise((resolve, reject) => {
      this.#decide({
        host,
        decide: (at) => host.machine.decide(host.state, command, at),
        companion,
        onAnswer: (answer) => {
          this.#waitingCount--;
          resolve(answer);
        },
        onRefusal: (error) => {
          this.#waitingCount--;
          reject(error);
        },
      });
    });
  }

  #submitProblem(host: Host<Task>): MillraceError | undefined {
    if (this.#phase === "new" || this.#phase === "loading") {
      return new MillraceError("COORDINATOR_LOAD_IN_PROGRESS");
    }
    if (this.#phase !== "leading") {
      return host.notLeader();
    }
    const { maxWaiting = MAX_WAITING_DEFAULT } = this.#options;
    return this.#waitingCount < maxWaiting
      ? undefined
      : new MillraceError(
          "THROTTLING_QUOTA_EXCEEDED",
          `${maxWaiting} commands are waiting already; try again later`,
        );
  }

  #decide(options: Omit<TaskOptions, "commandId" | "submittedMs">): void {
    const submittedMs = this.#options.runtime.clock.monotonicMs();
    const task = new Task({ ...options, commandId: ++this.#lastCommandId, submittedMs });
    this.#pipeline?.decide(task);
  }

  #takeBack(endOffset: Offset, reason: MillraceError): void {
    if (this.#pipeline === undefined || endOffset < this.#pipeline.loadedOffset) {
      this.#lose(reason);
    } else {
      this.#pipeline.takeBack(endOffset, reason);
    }
  }

  #lose(reason?: MillraceError): void {
    if (this.#phase !== "lost") {
      this.#phase = "lost";
      this.#lostBy = reason;
      this.#unsubscribe?.();
      this.#refuse(this.#hosts.flatMap((host) => host.stop()));
      this.#refuse(this.#pipeline?.stop() ?? []);
    }
  }

  #refuse(tasks: readonly Task[]): void {
    for (const task of tasks) {
      task.refuse(task.host.notLeader());
    }
  }
}
