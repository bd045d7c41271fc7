// Keeps the calls that write one row in their order. The producer orders plain writes, so those may
// overlap. An update reads before it writes, so it runs alone.

import { abortedError, onAbort } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { contextsOf } from "@millrace/runtime/internal";

export interface RowCall<Result> {
  readonly isUpdate: boolean;
  /** Ends the wait for earlier calls. */
  readonly signal: AbortSignalLike | undefined;
  run(): Promise<Result>;
}

interface Turn {
  readonly isUpdate: boolean;
  begin(): void;
  fail(error: MillraceError): void;
}

interface Line {
  running: number;
  /** Whether the running call is an update. */
  isUpdating: boolean;
  readonly waiting: Set<Turn>;
}

export class RowOrder {
  /** Only rows with a running call have an entry. */
  readonly #lines = new Map<string, Line>();
  readonly #runtime: ClientRuntime;

  constructor(runtime: ClientRuntime) {
    this.#runtime = runtime;
  }

  /** Begins the call synchronously, unless it must wait. */
  run<Result>(id: string, { isUpdate, run, signal }: RowCall<Result>): Promise<Result> {
    const line = this.#lines.get(id) ?? { running: 0, isUpdating: false, waiting: new Set() };
    this.#lines.set(id, line);
    const begin = async (): Promise<Result> => {
      line.running += 1;
      line.isUpdating = isUpdate;
      try {
        return await run();
      } finally {
        line.running -= 1;
        this.#advance(id, line);
      }
    };
    if (line.waiting.size === 0 && admits(line, isUpdate)) {
      return begin();
    }
    const inContext = contextsOf(this.#runtime).capture();
    return new Promise((resolve, reject) => {
      if (signal?.aborted) {
        throw unsent(abortedError(signal));
      }
      const turn = {
        isUpdate,
        begin() {
          stopListening();
          resolve(inContext(begin));
        },
        fail(error: MillraceError) {
          stopListening();
          line.waiting.delete(turn);
          reject(unsent(error));
        },
      };
      line.waiting.add(turn);
      const stopListening = onAbort(signal, () => {
        turn.fail(abortedError(signal as AbortSignalLike));
        this.#advance(id, line);
      });
    });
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

  #advance(id: string, line: Line): void {
    for (const turn of line.waiting) {
      if (!admits(line, turn.isUpdate)) {
        return;
      }
      line.waiting.delete(turn);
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
