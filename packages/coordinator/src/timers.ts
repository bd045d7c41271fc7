// The timers of one state machine, by name. They are state like any other: a change that the log
// takes back is undone.

import { afterInput, type Clock, type Timer } from "@millrace/runtime";
import type { TimerChange } from "./state-machine.js";
import type { Store } from "./store.js";

/**
 * Between two attempts of a command whose records the log took back: a full disk refuses as fast as
 * it is asked.
 */
const RETRY_MS = 500;

interface Entry<Command> {
  readonly atMs: number;
  readonly command: Command;
}

export interface TimersOptions<Command> {
  readonly clock: Clock;
  readonly store: Store;
  /** The time of this timer has come. */
  readonly onDue: (timer: string, command: Command) => void;
}

export class Timers<Command> {
  readonly #options: TimersOptions<Command>;
  readonly #entries = new Map<string, Entry<Command>>();
  /** The clock's timer for an entry. It may fire before the entry's time, and then looks again. */
  readonly #alarms = new Map<string, { readonly atMs: number; readonly alarm: Timer }>();

  constructor(options: TimersOptions<Command>) {
    this.#options = options;
  }

  change(change: TimerChange<Command>): void {
    const before = this.#entries.get(change.timer);
    this.#write(change.timer, change.atMs === null ? undefined : change, 0);
    this.#options.store.onUndo(() => this.#write(change.timer, before, RETRY_MS));
  }

  /** Arms the timer again, if it is still there: its command was refused. */
  retry(timer: string): void {
    this.#write(timer, this.#entries.get(timer), RETRY_MS);
  }

  stop(): void {
    for (const { alarm } of this.#alarms.values()) {
      alarm.cancel();
    }
    this.#alarms.clear();
    this.#entries.clear();
  }

  /** @param overdueMs how long to wait when the entry's time has passed */
  #write(timer: string, entry: Entry<Command> | undefined, overdueMs: number): void {
    const armed = this.#alarms.get(timer);
    if (entry === undefined) {
      this.#entries.delete(timer);
      armed?.alarm.cancel();
      this.#alarms.delete(timer);
      return;
    }
    this.#entries.set(timer, entry);
    // A heartbeat moves its session's end with every request: the alarm that is set will find out.
    if (armed !== undefined && armed.atMs <= entry.atMs) {
      return;
    }
    armed?.alarm.cancel();
    const { clock } = this.#options;
    const remainingMs = entry.atMs - clock.monotonicMs();
    const alarm = clock.setTimer(remainingMs > 0 ? remainingMs : overdueMs, () =>
      // Commands that arrived earlier are decided first.
      afterInput(clock, () => this.#fired(timer, alarm)),
    );
    this.#alarms.set(timer, { atMs: entry.atMs, alarm });
  }

  #fired(timer: string, alarm: Timer): void {
    const entry = this.#entries.get(timer);
    if (entry === undefined || this.#alarms.get(timer)?.alarm !== alarm) {
      return;
    }
    this.#alarms.delete(timer);
    if (entry.atMs > this.#options.clock.monotonicMs()) {
      this.#write(timer, entry, 0);
    } else {
      this.#options.onDue(timer, entry.command);
    }
  }
}
