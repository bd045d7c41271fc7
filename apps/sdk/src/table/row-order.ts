// Keeps the calls that write one row in their order. The producer orders plain writes, so those may
// overlap. An update reads before it writes, so it runs alone.

import { abortedError, onAbort, throwIfAborted } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";

export interface RowCall<Result> {
  readonly isUpdate: boolean;
  /** Ends the wait for earlier calls. */
  readonly signal: AbortSignalLike | undefined;
  run(): Promise<Result>;
}

interface Turn {
  readonly isUpdate: boolean;
  begin(): void;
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
    return new Promise((resolve, reject) => {
      throwIfAborted(signal);
      const turn = {
        isUpdate,
        begin() {
          stopListening();
          resolve(begin());
        },
      };
      line.waiting.add(turn);
      const stopListening = onAbort(signal, () => {
        line.waiting.delete(turn);
        reject(signal && abortedError(signal));
        this.#advance(id, line);
      });
    });
  }

  /** Whether a call has yet to hand its record over. */
  get hasUnsent(): boolean {
    return [...this.#lines.values()].some((line) => line.isUpdating || line.waiting.size > 0);
  }

  /** Resolves when the present calls have ended. */
  async ended(): Promise<void> {
    const last = { isUpdate: true, signal: undefined, run: () => Promise.resolve() };
    await Promise.all(Array.from(this.#lines.keys(), (id) => this.run(id, last)));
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

const admits = ({ isUpdating, running }: Line, isUpdate: boolean): boolean =>
  running === 0 || !(isUpdate || isUpdating);
