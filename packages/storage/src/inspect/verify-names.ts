// Compares the files of a name index with their log. A file may have more entries than the log has
// names, because records get deleted. It must lack none.

import type { RecordBatch } from "@millrace/protocol";
import { keyedRecordNames, recordNames } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import { isRunFileName } from "../files/segment-name.js";
import { BatchEntries, FIELDS, HASH, NameHash, OFFSET } from "../names/entries.js";
import { NameRun, type RunContext } from "../names/name-run.js";
import type { NameScheme } from "../names/name-types.js";
import { PageCache } from "../names/page-cache.js";
import { RunDamage, readRunHeader } from "../names/run-file.js";
import type { InspectRuntime } from "./log-at-rest.js";

const CACHE_BYTES = 1024 * 1024;
const REMEDY = "Stop the broker and delete the file: it is built again";

/** Scheme 2 gives records the same names as its successor. It only lacks the marks of missing records. */
const schemes = new Map<number, NameScheme>([
  [recordNames.id, recordNames],
  [2, keyedRecordNames],
  [keyedRecordNames.id, keyedRecordNames],
]);

type Report = (severity: "damage" | "hint", path: string, problem: string) => void;

/** A run whose range the verification has reached. */
interface Comparison {
  readonly run: NameRun;
  readonly hash: NameHash;
  /** The sorted keys of the entries that a query would find. */
  readonly keys: Float64Array;
  missingOffset?: number;
}

/** Folds an entry's hash and offset into one number. */
const keyAt = (entries: ArrayLike<number>, at: number): number =>
  (entries[at + HASH] as number) + ((entries[at + OFFSET] as number) % 2 ** 44) * 8;

export class NamesCheck {
  readonly #report: Report;
  /** In the order of their first offsets. */
  readonly #ahead: NameRun[] = [];
  readonly #current = new Set<Comparison>();

  constructor(report: Report) {
    this.#report = report;
  }

  async open(runtime: InspectRuntime, directory: string, names: readonly string[]): Promise<void> {
    const cache = new PageCache(CACHE_BYTES);
    const context: RunContext = {
      runtime,
      openFiles: new Set(),
      filterCache: cache,
      entryCache: cache,
    };
    for (const name of names.filter(isRunFileName).sort()) {
      const path = `${directory}/${name}`;
      const header = await readRunHeader(runtime, path);
      if (header !== undefined && schemes.has(header.schemeId)) {
        this.#ahead.push(new NameRun(context, path, header));
      } else {
        this.#report("hint", path, "damaged or of another release; the broker builds it again");
      }
    }
  }

  /** Must see the log's batches in their order. */
  async see(batch: RecordBatch): Promise<void> {
    const { crc, lastOffset, leaderEpoch } = batch.header;
    while (this.#ahead[0] !== undefined && this.#ahead[0].from <= lastOffset) {
      await this.#begin(this.#ahead.shift() as NameRun, batch.header.baseOffset);
    }
    for (const comparison of this.#current) {
      compare(comparison, batch);
      const { missingOffset, run } = comparison;
      if (run.to > lastOffset + 1) {
        continue;
      }
      this.#current.delete(comparison);
      if (missingOffset === undefined) {
        continue;
      }
      const lack = `it lacks a name of offset ${missingOffset}`;
      if (run.header.lastEpoch === leaderEpoch && run.header.lastBatchCrc === crc) {
        this.#report("damage", run.file.path, `the name index is wrong: ${lack}. ${REMEDY}`);
      } else {
        this.#report("hint", run.file.path, `outdated: ${lack}; the broker builds it again`);
      }
    }
  }

  async #begin(run: NameRun, offset: number): Promise<void> {
    run.file.enter();
    try {
      const keys = await findableKeys(run);
      if (run.to > offset) {
        this.#current.add({ run, keys, hash: new NameHash(run.header.seed) });
      }
    } catch (error) {
      if (!(error instanceof RunDamage)) {
        throw error;
      }
      this.#report("hint", error.path, `${error.message}; the broker builds the file again`);
    } finally {
      run.file.leave();
      await run.close();
    }
  }
}

/** Reads all entries and their filter. One query for each chunk reads all pages of the fences. */
async function findableKeys(run: NameRun): Promise<Float64Array> {
  const keys = new Float64Array(run.count);
  let count = 0;
  for await (const entries of run.entries()) {
    const hashes = Array.from(
      { length: entries.length / FIELDS },
      (_, index) => entries[index * FIELDS + HASH] as number,
    );
    const passes = await run.passFilter(hashes);
    const from = entries[entries.length - FIELDS + OFFSET] as number;
    const found = await run.find(hashes.slice(-1), { from, sinceMs: 0, limit: 1 });
    for (const [index, isPassed] of passes.entries()) {
      if (isPassed && found.size > 0) {
        keys[count++] = keyAt(entries, index * FIELDS);
      }
    }
  }
  return keys.subarray(0, count).sort();
}

function compare(comparison: Comparison, batch: RecordBatch): void {
  const { hash, keys, run } = comparison;
  const scheme = schemes.get(run.header.schemeId) as NameScheme;
  const entries = new BatchEntries(scheme, hash);
  entries.addBatch(batch);
  for (let at = 0; at < entries.list.length; at += FIELDS) {
    const offset = entries.list[at + OFFSET] as number;
    if (offset >= run.from && offset < run.to && !includes(keys, keyAt(entries.list, at))) {
      comparison.missingOffset ??= offset;
    }
  }
}

function includes(sorted: Float64Array, key: number): boolean {
  const index = firstIndexWhere(sorted.length, (at) => (sorted[at] as number) >= key);
  return sorted[index] === key;
}
