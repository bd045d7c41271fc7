// Writes state changes as the records `STORE/KEY` of the changelog, and restores a store from them.

import { type ClusterClient, throwIfAborted } from "@millrace/client-core";
import type { TakenRecord } from "@millrace/client-producer/internal";
import type { AbortSignalLike } from "@millrace/runtime";
import { readToEnd } from "../application/read-to-end.js";
import type { Changes } from "../state/operator-state.js";
import type { StateChanges, StateStore } from "../state/store.js";

interface Place {
  readonly topic: string;
  readonly partition: number;
}

export function* changelogRecords(
  { topic, partition }: Place,
  changes: StateChanges,
  timestamp: number,
): Generator<TakenRecord> {
  for (const [store, entries] of changes) {
    for (const [key, value] of entries) {
      yield { topic, partition, key: `${store}/${key}`, value, timestamp };
    }
  }
}

export interface RestoreOptions extends Place {
  readonly store: StateStore;
  /** The time for which the changelog keeps its tombstones. */
  readonly tombstoneMs: number;
  readonly signal: AbortSignalLike;
  onProgress(records: number, remainingOffsets: number): void;
}

/** Applies the changelog from the store's position to its end. */
export async function restore(client: ClusterClient, options: RestoreOptions): Promise<void> {
  const { onProgress, store, tombstoneMs } = options;
  const nowMs = client.runtime.clock.nowMs();
  // Compaction may have removed deletions that an old store has not seen.
  if (store.position !== undefined && nowMs - store.position.atMs > tombstoneMs / 2) {
    store.clear();
  }
  const { offset = 0, atMs = nowMs } = store.position ?? {};
  const end = await readToEnd(client, {
    ...options,
    offset,
    onBatch(batch, endOffset) {
      const changes = new Map<string, Changes>();
      let records = 0;
      for (const record of batch) {
        const name = record.keyText() ?? "";
        const slash = name.indexOf("/");
        const operator = name.slice(0, slash);
        const entries = changes.get(operator) ?? new Map();
        changes.set(operator, entries.set(name.slice(slash + 1), record.text()));
        records++;
      }
      store.write(changes, { offset: batch.lastOffset + 1, atMs });
      onProgress(records, Math.max(0, endOffset - batch.lastOffset - 1));
    },
  });
  throwIfAborted(options.signal);
  store.write(new Map(), { offset: end, atMs: nowMs });
}
