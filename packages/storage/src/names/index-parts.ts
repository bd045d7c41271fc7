// The runs and tables of one index, in the order of their offsets. Their ranges do not overlap. A
// part has every name of its range, and nothing is known about the gaps between parts.

import type { OffsetRange } from "@millrace/protocol";
import { assertInvariant, Budget } from "@millrace/runtime";
import { FIELDS, HASH, OFFSET, SECOND } from "./entries.js";
import { type IndexContext, randomWord } from "./index-context.js";
import type { NameRun } from "./name-run.js";
import { NameTable } from "./name-table.js";

/** A table for this much of the log becomes a run, which bounds what a start reads after a crash. */
const TABLE_LOG_BYTES = new Budget("names.table.bytes", 32 * 1024 * 1024);

export type IndexPart = NameRun | NameTable;

export class IndexParts {
  /** Changes whenever offsets may name other records than before. */
  generation = 0;
  #all: readonly IndexPart[] = [];
  readonly #context: IndexContext;
  readonly #removeRun: (run: NameRun) => void;

  constructor(context: IndexContext, removeRun: (run: NameRun) => void) {
    this.#context = context;
    this.#removeRun = removeRun;
  }

  get all(): readonly IndexPart[] {
    return this.#all;
  }

  get tables(): NameTable[] {
    return this.#all.filter((part) => part instanceof NameTable);
  }

  get runs(): NameRun[] {
    return this.#all.filter((part): part is NameRun => !(part instanceof NameTable));
  }

  /** Returns the first offset from `from` on that no part covers. */
  coveredTo(from: number): number {
    let offset = from;
    for (const part of this.#all) {
      if (part.from <= offset && offset < part.to) {
        offset = part.to;
      }
    }
    return offset;
  }

  /** Returns the ranges between the two offsets that no part covers. */
  gaps(from: number, end: number): OffsetRange[] {
    const gaps: OffsetRange[] = [];
    for (let offset = this.coveredTo(from); offset < end;) {
      const to = Math.min(end, this.#all.find((part) => part.from > offset)?.from ?? end);
      gaps.push({ from: offset, to });
      offset = this.coveredTo(to);
    }
    return gaps;
  }

  /** Returns the table that takes the names from this offset on, which must lie in a gap. */
  tableAt(offset: number): NameTable {
    const before = this.#all.findLast(({ to }) => to <= offset);
    if (before instanceof NameTable && before.to === offset && !before.isSealed) {
      return before;
    }
    const table = new NameTable(offset, randomWord(this.#context.runtime));
    this.replace([], [table]);
    return table;
  }

  /** Extends the table up to `to`, by those entries that lie in the added range. */
  extend(table: NameTable, to: number, entries: readonly number[], logBytes: number): void {
    assertInvariant(!table.isSealed && to >= table.to, "only an open table grows, at its end", to);
    const { sizeBytes } = table;
    for (let at = 0; at < entries.length; at += FIELDS) {
      const offset = entries[at + OFFSET] as number;
      if (offset >= table.to && offset < to) {
        table.add(entries[at + HASH] as number, offset, entries[at + SECOND] as number);
      }
    }
    table.to = to;
    table.logBytes += logBytes;
    table.isSealed =
      table.count >= this.#context.limits.tableEntries || table.logBytes >= TABLE_LOG_BYTES.limit;
    this.#context.tableBytes += table.sizeBytes - sizeBytes;
  }

  /** The files of the old runs are removed. */
  replace(old: readonly IndexPart[], fresh: readonly IndexPart[]): void {
    const kept = this.#all.filter((part) => !old.includes(part));
    const all = [...kept, ...fresh].sort((one, other) => one.from - other.from);
    const overlap = all.find(({ to }, at) => to > (all[at + 1]?.from ?? to));
    assertInvariant(overlap === undefined, "the parts of an index do not overlap", overlap?.to);
    this.#all = all;
    for (const part of fresh) {
      if (part instanceof NameTable) {
        this.#context.tableBytes += part.sizeBytes;
      }
    }
    for (const part of old) {
      if (part instanceof NameTable) {
        this.#context.tableBytes -= part.sizeBytes;
      } else {
        this.#removeRun(part);
      }
    }
  }

  drop(isDropped: (part: IndexPart) => boolean): void {
    if (this.#all.some(isDropped)) {
      this.replace(this.#all.filter(isDropped), []);
    }
  }

  /** Drops the parts below `start`. An open table is trimmed once half of its range lies below. */
  dropBefore(start: number): void {
    this.drop(({ to }) => to <= start);
    const [first] = this.#all;
    if (first instanceof NameTable && !first.isSealed && start - first.from >= first.to - start) {
      this.replace([first], [first.copyFrom(start)]);
    }
  }

  /** Forgets the offsets from `end` on. A run that has some of them goes as a whole. */
  cutTo(end: number): void {
    this.generation++;
    this.tables.find(({ from, to }) => from < end && end < to)?.cutTo(end);
    this.drop(({ to }) => to > end);
  }
}
