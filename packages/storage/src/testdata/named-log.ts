// Fixtures for the tests of the name index: a log with record ids, and the plain map that its index must equal.

import { RecordBatchBuilder } from "@millrace/protocol";
import { RECORD_ID_HEADER, recordNames } from "@millrace/protocol";
import { crc32c, type ServerRuntime } from "@millrace/runtime";
import { expect } from "vitest";
import { LeaderEpochs, type Log, type LogManager } from "../index.js";
import { type NameIndex, PendingNames } from "../names/name-index.js";
import type { NameQuery, NameScheme } from "../names/name-types.js";
import { createLog, openManager, valuesOf } from "./harness.js";

export const everything: NameQuery = { from: 0, sinceMs: 0, limit: Number.POSITIVE_INFINITY };

export const numbered = (count: number, first = 0): string[] =>
  Array.from({ length: count }, (_, index) => `name-${first + index}`);

export class NamedLog {
  readonly manager: LogManager;
  readonly log: Log;
  /** The bytes of the log that the index has read to find names. */
  readBytes = 0;
  scheme: NameScheme = recordNames;

  constructor(manager: LogManager, log: Log) {
    this.manager = manager;
    this.log = log;
  }

  static async open(runtime: ServerRuntime, tableEntries = 4, config = {}): Promise<NamedLog> {
    const manager = await openManager({ runtime });
    manager.names.limits.tableEntries = tableEntries;
    return new NamedLog(manager, await createLog(manager, config));
  }

  /** Until its first use the log behaves as in a release without the index. */
  get index(): NameIndex {
    const { log } = this;
    return this.manager.names.open(log, {
      scheme: this.scheme,
      startOffset: () => log.logStartOffset,
      committedOffset: () => log.flushedOffset,
      recentSinceMs: () => 0,
      epochAt: (offset) => new LeaderEpochs(log.leaderEpochs).epochAt(offset),
      read: async (options) => {
        const slice = await log.read(options);
        this.readBytes += slice.sizeBytes;
        return slice;
      },
    });
  }

  hashOf(name: string): number {
    return this.manager.names.hash.of(new TextEncoder().encode(name), 0);
  }

  /** Each name is a record's id, key and value. `told`: the names that the index is given. */
  async append(
    names: readonly string[],
    { leaderEpoch = 0, timestamp = 1_000, told = undefined as readonly string[] | undefined } = {},
  ): Promise<void> {
    const builder = new RecordBatchBuilder();
    for (const value of names) {
      builder.append({ key: value, value, timestamp, headers: [{ key: RECORD_ID_HEADER, value }] });
    }
    const batch = builder.build({ compute: { crc32c } });
    const outcome = this.log.append(batch, { leaderEpoch });
    if (!outcome.ok) {
      throw new Error(outcome.message);
    }
    if (told !== undefined) {
      const pending = new PendingNames();
      for (const [index, name] of told.entries()) {
        pending.addHash(this.hashOf(name), index);
      }
      const appended = { ...outcome, maxTimestamp: timestamp, sizeBytes: batch.length };
      this.index.noteAppended(appended, pending);
    }
    await this.log.whenFlushed(outcome.lastOffset);
  }

  /** Indexes, stores and merges all that there is. */
  async settle(): Promise<void> {
    await this.index.cover(0);
    await this.index.storeTables();
    await this.manager.names.maintain();
  }

  async find(names: readonly string[], query: Partial<NameQuery> = {}): Promise<number[][]> {
    const hashes = names.map((name) => this.hashOf(name));
    const matches = await this.index.find(hashes, { ...everything, ...query });
    return names.map((_, place) => matches.get(place) ?? []);
  }

  /** Compares the index with a map that is made by reading the whole log. */
  async check(names: readonly string[], part: Partial<NameQuery> = {}): Promise<void> {
    const query = { ...everything, ...part };
    const map = new Map(names.map((name) => [name, [] as number[]]));
    for (const [offset, name] of await valuesOf(this.log)) {
      if (offset >= Math.max(query.from, this.log.logStartOffset)) {
        map.get(name)?.push(offset);
      }
    }
    const denied = names.filter((name) => !this.index.mayHave([this.hashOf(name)], query));
    expect(denied.flatMap((name) => map.get(name))).toEqual([]);
    const expected = names.map((name) => map.get(name)?.slice(0, query.limit));
    expect(await this.find(names, query)).toEqual(expected);
    for (const [name, offsets] of [...map].slice(-10)) {
      // Each step back finds the name's previous record.
      let before = this.log.logEndOffset;
      for (const offset of offsets.slice(-600).reverse()) {
        expect(await this.index.findLast(this.hashOf(name), before)).toBe(offset);
        before = offset;
      }
    }
  }
}
