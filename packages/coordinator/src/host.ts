// One state machine in a shard: its state, its timers, and the commands that wait for a change of
// an entry.

import type { MillraceError } from "@millrace/protocol";
import type { Clock, Timer } from "@millrace/runtime";
import type { StoredRecord } from "./replay.js";
import type { Effects, RecordPosition, StateMachine } from "./state-machine.js";
import { Store, type Undo } from "./store.js";
import { Timers } from "./timers.js";

/** The types of its state, commands and records are the machine's own business. */
type AnyStateMachine = StateMachine<unknown, unknown, unknown, unknown>;

/** A command that can wait for a change of an entry. */
export interface Waiter {
  wait: { readonly change: string; readonly alarm: Timer } | undefined;
  isTimeUp: boolean;
}

export interface HostOptions<Task> {
  readonly machine: AnyStateMachine;
  readonly clock: Clock;
  /** Returns the error for callers after the shard has lost the leadership. */
  readonly notLeader: () => MillraceError;
  readonly onTimer: (timer: string, command: unknown) => void;
  /** A command that waited is to be decided again. */
  readonly onWoken: (task: Task) => void;
}

export class Host<Task extends Waiter> {
  readonly machine: AnyStateMachine;
  readonly state: unknown;
  readonly timers: Timers<unknown>;
  readonly notLeader: () => MillraceError;
  readonly #options: HostOptions<Task>;
  readonly #store: Store;
  readonly #waiting = new Map<string, Set<Task>>();

  constructor(options: HostOptions<Task>) {
    this.#options = options;
    this.machine = options.machine;
    this.notLeader = options.notLeader;
    this.#store = new Store((change) => this.#wake(change));
    this.state = options.machine.create(this.#store);
    this.timers = new Timers({
      clock: options.clock,
      store: this.#store,
      onDue: options.onTimer,
    });
  }

  /** A record from the log. False when it is another machine's. */
  replay({ key, value, place }: StoredRecord): boolean {
    const record = this.machine.codec.decode(key, value);
    if (record !== undefined) {
      this.machine.apply(this.state, record, place);
    }
    return record !== undefined;
  }

  /**
   * Applies a decision, and returns how to undo it.
   * @param source the place of the first record, and the timer that submitted the command: it is
   *   over
   */
  apply(
    effects: Effects<unknown, unknown>,
    { place, timer }: { readonly place: RecordPosition; readonly timer: string | undefined },
  ): readonly Undo[] {
    return this.#store.record(() => {
      for (const [index, record] of (effects.records ?? []).entries()) {
        this.machine.apply(this.state, record, { ...place, offset: place.offset + index });
      }
      for (const record of effects.volatile ?? []) {
        this.machine.apply(this.state, record, { ...place, offset: -1 });
      }
      if (timer !== undefined) {
        this.timers.change({ timer, atMs: null });
      }
      for (const change of effects.timers ?? []) {
        this.timers.change(change);
      }
    });
  }

  park(task: Task, wait: { readonly waitFor: string; readonly untilMs: number }): void {
    const { clock, onWoken } = this.#options;
    const delayMs = Math.max(0, wait.untilMs - clock.monotonicMs());
    const alarm = clock.setTimer(delayMs, () => {
      task.isTimeUp = true;
      this.unpark(task);
      onWoken(task);
    });
    task.isTimeUp = false;
    task.wait = { change: wait.waitFor, alarm };
    const others = this.#waiting.get(wait.waitFor);
    if (others === undefined) {
      this.#waiting.set(wait.waitFor, new Set([task]));
    } else {
      others.add(task);
    }
  }

  unpark(task: Task): void {
    if (task.wait === undefined) {
      return;
    }
    const { change, alarm } = task.wait;
    task.wait = undefined;
    alarm.cancel();
    const others = this.#waiting.get(change);
    others?.delete(task);
    if (others?.size === 0) {
      this.#waiting.delete(change);
    }
  }

  /** All that wait, which then wait no more. */
  stop(): readonly Task[] {
    this.timers.stop();
    const tasks = [...this.#waiting.values()].flatMap((waiting) => [...waiting]);
    for (const task of tasks) {
      this.unpark(task);
    }
    return tasks;
  }

  #wake(change: string): void {
    for (const task of this.#waiting.get(change) ?? []) {
      this.unpark(task);
      this.#options.onWoken(task);
    }
  }
}
