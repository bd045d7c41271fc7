// The values that go into and come out of a name index. Types only.

import type { RecordWalker } from "@millrace/protocol";
import type { LogSlice, ReadOptions } from "../log-types.js";

export interface NameCollector {
  /**
   * @param name its bytes are valid only during the call
   * @param kind 0 to 7. Equal names of different kinds have nothing to do with each other.
   */
  add(name: Uint8Array, kind: number, offset: number): void;
}

/** Says which names a record has. */
export interface NameScheme {
  /** Stored in each file. A scheme that finds other names needs another id. */
  readonly id: number;
  /**
   * If present, a batch that lacks some of its records when it is indexed gets the empty name of this
   * kind, at its last offset. That entry stands for the names that can no longer be known.
   */
  readonly missingKind?: number;
  collect(record: RecordWalker, names: NameCollector): void;
}

/** The records that an index describes. Those of a tiered log begin before its files do. */
export interface NameSource {
  /** When it changes, the owner cuts the index to offset 0. */
  readonly scheme: NameScheme;
  startOffset(): number;
  /** A truncation below this offset is rare, so only the runs below it are merged. */
  committedOffset(): number;
  /** Most queries ask for the names since this time, so those are not merged with older ones. */
  recentSinceMs(): number;
  epochAt(offset: number): number;
  read(options: ReadOptions): LogSlice | Promise<LogSlice>;
}

export interface NameQuery {
  /** The first offset of interest. */
  readonly from: number;
  /** Leaves out the batches whose largest timestamp is earlier, to within a second. */
  readonly sinceMs: number;
  /** The most offsets for each hash. The lowest ones are returned. */
  readonly limit: number;
}

/** Rising offsets, by the place of their hash in the query's list. A hash without any is absent. */
export type Matches = Map<number, number[]>;

/** A number of names whose batches have this time or a slightly later one. */
export interface NameAge {
  readonly timeMs: number;
  readonly count: number;
}
