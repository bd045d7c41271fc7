// The objects that a client creates, and closes with itself.

import type { ReaderCloseOptions } from "@millrace/client-consumer";
import { loopTimeoutOption } from "@millrace/client-consumer/internal";
import type { Duration } from "@millrace/client-core";
import { readOptions } from "@millrace/client-core";
import { type CloseOptions, closeOptions } from "@millrace/client-producer";
import { MillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";

/** @internal */
export const clientCloseOptions = { ...closeOptions, loopTimeoutMs: loopTimeoutOption };

export const closedError = (): MillraceError =>
  new MillraceError("CLOSED", "the client is closed", { details: { definite: true } });

interface Child {
  close(options: CloseOptions<Duration>): Promise<void>;
}

/**
 * Producers, consumers or admin clients to close with the client, while they are referenced.
 * An unreferenced producer has nothing left to send, because records in flight reference it.
 */
export class Children<Kind extends Child = Child> {
  readonly #references = new Set<WeakRef<Kind>>();
  readonly #registry = new FinalizationRegistry<WeakRef<Kind>>((reference) => {
    this.#references.delete(reference);
  });

  get isEmpty(): boolean {
    return this.#references.size === 0;
  }

  add<T extends Kind>(child: T): T {
    const reference = new WeakRef(child);
    this.#references.add(reference);
    this.#registry.register(child, reference);
    return child;
  }

  list(): Kind[] {
    return [...this.#references].flatMap((reference) => reference.deref() ?? []);
  }

  /** Closes all children, whatever happens to one. Resolves to their errors. */
  async close(options: ReaderCloseOptions): Promise<unknown[]> {
    const outcomes = await Promise.allSettled(this.list().map((child) => child.close(options)));
    return outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [outcome.reason] : []));
  }
}

/** Reads the time limit of a client's `close`, which a framework takes under another name. */
export const closeTimeoutOf = (value: unknown, name: string): number =>
  closeOptions.timeoutMs(value, name);

/** Starts the time limit of a `close`. Returns a function that gives the time that is left. */
export function closeBudget(
  clock: Clock,
  options: CloseOptions<Duration>,
): () => { timeoutMs: number } {
  const { timeoutMs } = readOptions(options, closeOptions);
  const startMs = clock.monotonicMs();
  return () => ({ timeoutMs: Math.max(0, timeoutMs - Math.round(clock.monotonicMs() - startMs)) });
}
