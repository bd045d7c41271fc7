// Keeps the calls that write one row in their order. The producer orders plain writes, so those may
// overlap. An update reads before it writes, so it runs alone.

import { abortedError, onAbort } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { contextsOf } from "@millrace/runtime";

export interface RowCall<Result> {
  readonly isUpdate: boolean;
  /** Ends the wait for earlier calls. */
  readonly signal: AbortSignalLike | undefined;
  run(): Promise<Result>;
}

interface QueuedCall {
  readonly isUpdate: boolean;
  begin(): void;
  fail(error: MillraceError): void;
}

interface RowQueue {
  running: number;
  /** Whether the running call is an update. */
  isUpdating: boolean;
  readonly waiting: Set<QueuedCall>;
}

export class RowOrder {
  /** Only rows with a running call have an entry. */
  readonly #queues = new Map<string, RowQueue>();
  readonly #runtime: ClientRuntime;

  constructor(runtime: ClientRuntime) {
    this.#runtime = runtime;
  }

  /** Begins the call synchronously, unless it must wait. */
  run<Result>(id: string, { isUpdate, run, signal }: RowCall<Result>): Promise<Result> {
    const queue = this.#queues.get(id) ?? { running: 0, isUpdating: false, waiting: new Set() };
    this.#queues.set(id, queue);
    const begin = async (): Promise<Result> => {
      queue.running += 1;
      queue.isUpdating = isUpdate;
      try {
        return await run();
      } finally {
        queue.running -= 1;
        this.#advance(id, queue);
      }
    };
    if (queue.waiting.size === 0 && admits(queue, isUpdate)) {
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
          queue.waiting.delete(turn);
          reject(unsent(error));
        },
      };
      queue.waiting.add(turn);
      const stopListening = onAbort(signal, () => {
        turn.fail(abortedError(signal as AbortSignalLike));
        this.#advance(id, queue);
      });
    });
  }

  /** Whether a plain write of the row would have to wait. */
  isHeld(id: string): boolean {
    const queue = this.#queues.get(id);
    return queue !== undefined && (queue.isUpdating || queue.waiting.size > 0);
  }

  /** Whether a call has yet to hand its record over. */
  get hasUnsent(): boolean {
    return [...this.#queues.keys()].some((id) => this.isHeld(id));
  }

  /** Rejects the calls that have not begun. */
  failWaiting(error: MillraceError): void {
    for (const { waiting } of this.#queues.values()) {
      for (const turn of waiting) {
        turn.fail(error);
      }
    }
  }

  /** Resolves when the present calls have ended. */
  async ended(): Promise<void> {
    const last = { isUpdate: true, signal: undefined, run: () => Promise.resolve() };
    await Promise.allSettled(Array.from(this.#queues.keys(), (id) => this.run(id, last)));
  }

  #advance(id: string, queue: RowQueue): void {
    for (const turn of queue.waiting) {
      if (!admits(queue, turn.isUpdate)) {
        return;
      }
      queue.waiting.delete(turn);
      turn.begin();
    }
    if (queue.running === 0) {
      this.#queues.delete(id);
    }
  }
}

const unsent = ({ cause, code, reason }: MillraceError): MillraceError =>
  new MillraceError(code, reason, { cause, details: { definite: true } });

const admits = ({ isUpdating, running }: RowQueue, isUpdate: boolean): boolean =>
  running === 0 || !(isUpdate || isUpdating);
