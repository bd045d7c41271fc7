// The limits, caches and locks that the name indexes of one data directory share.

import type { Mutex } from "@millrace/runtime";
import type { StorageRuntime } from "../storage-config.js";
import type { NameHash } from "./entries.js";
import type { RunContext } from "./name-run.js";

export interface IndexLimits {
  /** A table with this many entries becomes a run. */
  tableEntries: number;
  /** Beyond this memory of all tables, the largest become runs. At twice as much, indexing waits. */
  tableBytes: number;
}

export interface IndexContext extends RunContext {
  readonly runtime: StorageRuntime;
  readonly hash: NameHash;
  readonly limits: IndexLimits;
  /** The memory of all tables. */
  tableBytes: number;
  /** The locks that let one piece of each kind of background work run at a time. */
  readonly locks: { readonly reading: Mutex; readonly storing: Mutex; readonly merging: Mutex };
  /** Whether the disk takes records. An index must not use the space that frees a full disk. */
  hasDiskRoom(): boolean;
  /** Stores the largest tables, until the others are within their limit. */
  flushLargestTables(): Promise<void>;
}

export const randomWord = ({ random }: StorageRuntime): number =>
  new DataView(random.fill(new Uint8Array(4)).buffer).getUint32(0);
