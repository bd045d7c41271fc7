// Keeps the calls that write one row in their order. The producer orders plain writes, so those may
// overlap. An update reads before it writes, so it runs alone.

import { abortedError, onAbort } from "@millrace/client-core";
import { CALLBACK_PATIENCE_MS } from "@millrace/client-core/internal";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime, Timer } from "@millrace/runtime";
import { contextsOf } from "@millrace/runtime/internal";
import { ChangeCall, type HeldRow } from "./change-call.js";

export interface RowCall<Result> {
  readonly isUpdate: boolean;
  /** Ends the wait for earlier calls. */
  readonly signal: AbortSignalLike | undefined;
  run(row: HeldRow): Promise<Result>;
}

interface Turn {
  readonly isUpdate: boolean;
  begin(): void;
  fail(error: MillraceError): void;
}

interface Line extends HeldRow {
  running: number;
  /** Whether the running call is an update. */
  isUpdating: boolean;
  readonly waiting: Set<Turn>;
}

const DEADLOCK =
  "this write waits for the function of table.update that has made it, directly or through other updates; write after update has resolved, or change several keys in a transaction";

export class RowOrder {
  readonly #runtime: ClientRuntime;
  /** Only rows with a running call have an entry. */
  readonly #lines = new Map<string, Line>();

  constructor(runtime: ClientRuntime) {
    this.#runtime = runtime;
  }

  /** Begins the call synchronously, unless it must wait. */
  run<Result>(id: string, call: RowCall<Result>): Promise<Result> {
    const line = this.#lines.get(id) ?? {
      running: 0,
      isUpdating: false,
      holder: undefined,
      waiting: new Set(),
    };
    this.#lines.set(id, line);
    const caller = ChangeCall.current(this.#runtime);
    const result =
      line.waiting.size === 0 && admits(line, call.isUpdate)
        ? this.#begin(id, line, call)
        : this.#wait(id, line, call, caller);
    if (caller === undefined) {
      return result;
    }
    const write = { row: line };
    caller.writes.add(write);
    return result.finally(() => caller.writes.delete(write));
  }

  /** Whether a plain write of the row would have to wait. */
  isHeld(id: string): boolean {
    const line = this.#lines.get(id);
    return line !== undefined && (line.isUpdating || line.waiting.size > 0);
  }

  /** Whether a call has yet to hand its record over. */
  get hasUnsent(): boolean {
    return [...this.#lines.keys()].some((id) => this.isHeld(id));
  }

  /** Rejects the calls that have not begun. */
  failWaiting(error: MillraceError): void {
    for (const { waiting } of this.#lines.values()) {
      for (const turn of waiting) {
        turn.fail(error);
      }
    }
  }

  /** Resolves when the present calls have ended. */
  async ended(): Promise<void> {
    const last = { isUpdate: true, signal: undefined, run: () => Promise.resolve() };
    await Promise.allSettled(Array.from(this.#lines.keys(), (id) => this.run(id, last)));
  }

  async #begin<Result>(
    id: string,
    line: Line,
    { isUpdate, run }: RowCall<Result>,
  ): Promise<Result> {
    line.running += 1;
    line.isUpdating = isUpdate;
    try {
      return await run(line);
    } finally {
      line.running -= 1;
      line.holder = undefined;
      this.#advance(id, line);
    }
  }

  #wait<Result>(
    id: string,
    line: Line,
    call: RowCall<Result>,
    caller: ChangeCall | undefined,
  ): Promise<Result> {
    const { isUpdate, signal } = call;
    const inContext = contextsOf(this.#runtime).capture();
    return new Promise((resolve, reject) => {
      if (signal?.aborted) {
        throw unsent(abortedError(signal));
      }
      const leave = (): void => {
        stopListening();
        deadlockCheck?.cancel();
        line.waiting.delete(turn);
      };
      const turn: Turn = {
        isUpdate,
        begin: () => {
          leave();
          resolve(inContext(() => this.#begin(id, line, call)));
        },
        fail: (error) => {
          leave();
          reject(unsent(error));
        },
      };
      const giveUp = (error: MillraceError): void => {
        turn.fail(error);
        this.#advance(id, line);
      };
      // A function need not await its write, so only a circle that lasts is a deadlock.
      const checkLater = (): Timer =>
        this.#runtime.clock.setTimer(
          CALLBACK_PATIENCE_MS,
          () => {
            if (caller?.holdsUp(line) === true) {
              giveUp(new MillraceError("INVALID_ARGUMENT", DEADLOCK));
            } else {
              deadlockCheck = checkLater();
            }
          },
          { keepsAlive: true },
        );
      let deadlockCheck = caller && checkLater();
      const stopListening = onAbort(signal, () => giveUp(abortedError(signal as AbortSignalLike)));
      line.waiting.add(turn);
    });
  }

  #advance(id: string, line: Line): void {
    for (const turn of line.waiting) {
      if (!admits(line, turn.isUpdate)) {
        return;
      }
      turn.begin();
    }
    if (line.running === 0) {
      this.#lines.delete(id);
    }
  }
}

const unsent = ({ cause, code, reason }: MillraceError): MillraceError =>
  new MillraceError(code, reason, { cause, details: { definite: true } });

const admits = ({ isUpdating, running }: Line, isUpdate: boolean): boolean =>
  running === 0 || !(isUpdate || isUpdating);
