// The log starts that followers have reported. A deletion of records is acknowledged only when the
// in-sync replicas have made it too: otherwise the next leader would serve the records again.

import type { NodeId, Offset } from "@millrace/protocol";

interface Waiter {
  readonly offset: Offset;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class FollowerStarts {
  readonly #inSync: () => readonly NodeId[];
  readonly #starts = new Map<NodeId, Offset>();
  readonly #waiters = new Set<Waiter>();
  #endedBy: Error | undefined;

  /** @param inSync returns the followers that are in sync now */
  constructor(inSync: () => readonly NodeId[]) {
    this.#inSync = inSync;
  }

  /** Resolves when no in-sync follower has records before the offset. Rejects after `end`. */
  reached(offset: Offset): Promise<void> {
    if (this.#endedBy !== undefined) {
      return Promise.reject(this.#endedBy);
    }
    return new Promise((resolve, reject) => {
      this.#waiters.add({ offset, resolve, reject });
      this.review();
    });
  }

  report(nodeId: NodeId, startOffset: Offset): void {
    this.#starts.set(nodeId, startOffset);
    this.review();
  }

  /** Call it when the in-sync replicas change. */
  review(): void {
    for (const waiter of this.#waiters) {
      const isBehind = (nodeId: NodeId): boolean => (this.#starts.get(nodeId) ?? 0) < waiter.offset;
      if (!this.#inSync().some(isBehind)) {
        this.#waiters.delete(waiter);
        waiter.resolve();
      }
    }
  }

  /** Rejects all present and future waiters. */
  end(error: Error): void {
    this.#endedBy = error;
    for (const { reject } of this.#waiters) {
      reject(error);
    }
    this.#waiters.clear();
  }
}
