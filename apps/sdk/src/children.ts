// The objects that a client creates, and closes with itself.

import type { CloseOptions } from "@millrace/client-producer";

export interface Child {
  close(options: CloseOptions): Promise<void>;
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
}
