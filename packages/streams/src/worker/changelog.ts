// Writes state changes as the records `STORE/KEY` of the changelog, and restores a store from them.

import { type ClusterClient, throwIfAborted } from "@millrace/client-core";
import type { TakenRecord } from "@millrace/client-producer";
import type { TopicPartition } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import {
  checkPosition,
  FIRST_STAMP,
  hasBranches,
  type KeptPosition,
} from "../application/positions.js";
import { readToEnd } from "../application/read-to-end.js";
import type { Changes } from "../state/operator-state.js";
import { entryOf, type StateChanges, type StateStore, valueIn } from "../state/store.js";
import { CHECKPOINT_STORE } from "../task/checkpoint.js";

/** The entry that ties a store to the history of the changelog. Only the store has it. */
const POSITION_KEY = "position";

export function* changelogRecords(
  { topic, partition }: TopicPartition,
  changes: StateChanges,
  timestamp: number,
): Generator<TakenRecord> {
  for (const [store, entries] of changes) {
    for (const [key, value] of entries) {
      yield { topic, partition, key: `${store}/${key}`, value, timestamp };
    }
  }
}

interface StampedPosition extends KeptPosition {
  /** The offset behind the last restored record, until the task commits. */
  readonly readOffset?: number | undefined;
}

function keptPosition(store: StateStore): StampedPosition | undefined {
  const entry = store.get(CHECKPOINT_STORE, POSITION_KEY);
  return entry === undefined ? undefined : JSON.parse(valueIn(entry));
}

/** Returns the changes with the entry that lets a later restore check the store's position. */
export function withPosition(changes: StateChanges, position: StampedPosition): StateChanges {
  const { leaderEpoch, offset, readOffset, stamp } = position;
  const entry = entryOf(JSON.stringify({ offset, leaderEpoch, stamp, readOffset }), undefined);
  const own = new Map(changes.get(CHECKPOINT_STORE)).set(POSITION_KEY, entry);
  return new Map(changes).set(CHECKPOINT_STORE, own);
}

export interface Restored {
  /** The changelog's stamp; undefined if its leader's release has none. */
  readonly stamp: string | undefined;
  /** The checkpoint that was read is older than every restore and promotion of the changelog. */
  readonly isInherited: boolean;
}

export interface RestoreOptions extends TopicPartition {
  readonly store: StateStore;
  /** The time for which the changelog keeps its tombstones. */
  readonly tombstoneMs: number;
  readonly signal: AbortSignalLike;
  onProgress(records: number, remainingOffsets: number, changes: StateChanges): void;
}

/** Applies the changelog from the store's position to its end. */
export async function restore(client: ClusterClient, options: RestoreOptions): Promise<Restored> {
  const { onProgress, partition, signal, store, tombstoneMs, topic } = options;
  const check = (position: KeptPosition) =>
    checkPosition(client, { topic, partition }, position, signal);
  const nowMs = client.runtime.clock.nowMs();
  // Compaction may have removed deletions that an old store has not seen.
  if (store.position !== undefined && nowMs - store.position.atMs > tombstoneMs / 2) {
    store.clear();
  }
  const problem = await problemOf(client, options);
  throwIfAborted(signal);
  if (problem !== undefined) {
    const fields = { topic, partition, offset: store.position?.offset };
    client.runtime.logger.warn(fields, `rebuilding a store from its changelog: ${problem}`);
    store.clear();
  }
  const stamp = (await check({ offset: 0 }))?.stamp;
  let readOffset = keptPosition(store)?.readOffset ?? 0;
  const { offset = 0, atMs = nowMs } = store.position ?? {};
  const end = await readToEnd(client, {
    ...options,
    offset,
    onBatch(batch, endOffset, leaderEpoch) {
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
      readOffset = batch.lastOffset + 1;
      const position = { offset: readOffset, leaderEpoch, stamp, readOffset };
      store.write(withPosition(changes, position), { offset: readOffset, atMs });
      onProgress(records, Math.max(0, endOffset - batch.lastOffset - 1), changes);
    },
  });
  const last = await check({ offset: end });
  const first =
    readOffset > 0 && hasBranches(stamp)
      ? await check({ offset: readOffset, stamp: FIRST_STAMP })
      : undefined;
  throwIfAborted(signal);
  store.write(withPosition(new Map(), { ...last, offset: end, readOffset }), {
    offset: end,
    atMs: nowMs,
  });
  return { stamp, isInherited: first?.offset === readOffset };
}

/** Returns why the store's content cannot be trusted; undefined if it can, or the store is empty. */
async function problemOf(
  client: ClusterClient,
  { partition, signal, store, topic }: RestoreOptions,
): Promise<string | undefined> {
  const offset = store.position?.offset ?? 0;
  if (offset === 0) {
    return undefined;
  }
  const kept = keptPosition(store);
  // An earlier release moves the position without the entry.
  const isStamped = kept?.stamp !== undefined && kept.offset === offset;
  const checked = isStamped
    ? await checkPosition(client, { topic, partition }, kept, signal)
    : undefined;
  if (checked === undefined) {
    return "its position cannot be checked with the store of an earlier release";
  }
  return checked.offset < offset
    ? `it has changes from offset ${checked.offset} on that the changelog has lost`
    : undefined;
}
