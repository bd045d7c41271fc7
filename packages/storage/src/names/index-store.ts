// Keeps an index's parts on disk: it loads the runs, turns sealed tables into runs, and merges runs.
// A failure here costs only time, so it is reported and tried again, and never stops the broker.

import type { Log } from "../log/log.js";
import { logName } from "../state/log-state.js";
import { FIELDS, secondOf } from "./entries.js";
import type { IndexContext } from "./index-context.js";
import { type IndexPart, IndexParts } from "./index-parts.js";
import { mergeEntries, planMerge } from "./merge.js";
import type { NameRun } from "./name-run.js";
import type { NameTable } from "./name-table.js";
import type { NameSource } from "./name-types.js";
import { type NewRun, RunDirectory } from "./run-directory.js";
import { RunDamage } from "./run-file.js";

/** A table is encoded in pieces of this length, between which the event loop turns. */
const PIECE_LENGTH = 8192 * FIELDS;

export class IndexStore {
  readonly parts: IndexParts;
  isLoaded = false;
  isClosed = false;
  readonly #log: Log;
  readonly #source: NameSource;
  readonly #context: IndexContext;
  readonly #directory: RunDirectory;
  /** The work that uses files right now. */
  readonly #running = new Set<Promise<unknown>>();
  #loading: Promise<void> | undefined;
  #storing: Promise<void> | undefined;
  #merging: Promise<void> | undefined;
  /** The lowest offset to which the log was cut before the runs were loaded. */
  #cutBeforeLoad = Number.POSITIVE_INFINITY;

  constructor(log: Log, source: NameSource, context: IndexContext) {
    this.#log = log;
    this.#source = source;
    this.#context = context;
    this.#directory = new RunDirectory(log, source, context);
    this.parts = new IndexParts(context, (run) => this.#directory.remove(run));
  }

  load(): Promise<void> {
    this.#loading ??= this.#useFiles(async () => {
      this.parts.replace([], await this.#directory.load());
      this.parts.cutTo(this.#cutBeforeLoad);
      this.isLoaded = true;
    }).catch((error: unknown) => {
      this.#loading = undefined;
      throw error;
    });
    return this.#loading;
  }

  cutTo(end: number): void {
    this.#cutBeforeLoad = Math.min(this.#cutBeforeLoad, end);
    if (!this.isClosed) {
      this.parts.cutTo(end);
    }
  }

  /** Leaves a gap where the damaged run was. */
  discard({ message: problem, path }: RunDamage): void {
    const run = this.parts.runs.find(({ file }) => file.path === path);
    if (run !== undefined && !this.isClosed) {
      const { logger } = this.#context.runtime;
      logger.warn({ path, problem }, "a file of the name index is unreadable, and is built again");
      this.parts.replace([run], []);
    }
  }

  /** Resolves when no table is sealed. The promise may be ignored. */
  storeSealed(): Promise<void> {
    this.#storing ??= this.#reported("storing a name index", this.#storeAll(), () => {
      this.#storing = undefined;
    });
    return this.#storing;
  }

  /** Resolves when no runs are worth a merge. The promise may be ignored. */
  merge(): Promise<void> {
    this.#merging ??= this.#reported("merging a name index", this.#mergeAll(), () => {
      this.#merging = undefined;
    });
    return this.#merging;
  }

  /** No file is open or changed after it has resolved. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.allSettled(this.#running);
    this.parts.replace(this.parts.tables, []);
    await Promise.all(this.parts.runs.map((run) => run.close()));
    // The next load removes what is left.
    await this.#directory.whenRemoved().catch(() => undefined);
  }

  async #storeAll(): Promise<void> {
    const next = (): NameTable | undefined => this.parts.tables.find(({ isSealed }) => isSealed);
    while (!this.isClosed && next() !== undefined) {
      await this.#context.locks.storing.run(() => this.#useFiles(() => this.#store(next())));
      void this.merge();
    }
  }

  async #store(table: NameTable | undefined): Promise<void> {
    if (table !== undefined) {
      const { count, from, maxSecond, minSecond, to } = table;
      const entries = piecesOf(table);
      await this.#rewrite([table], { count, from, to, minSecond, maxSecond, entries });
    }
  }

  async #mergeAll(): Promise<void> {
    const next = (): NameRun[] => {
      const [start, committed] = [this.#source.startOffset(), this.#source.committedOffset()];
      const runs = this.parts.runs.filter(({ to }) => start < to && to <= committed);
      return planMerge(runs, secondOf(this.#source.recentSinceMs()));
    };
    while (!this.isClosed && next().length > 0) {
      await this.#context.locks.merging.run(() => this.#useFiles(() => this.#merge(next())));
    }
  }

  async #merge(runs: readonly NameRun[]): Promise<void> {
    const [first, last] = [runs[0], runs.at(-1)];
    if (first === undefined || last === undefined) {
      return;
    }
    try {
      await this.#rewrite(runs, {
        from: Math.max(first.from, this.#source.startOffset()),
        to: last.to,
        count: runs.reduce((sum, { count }) => sum + count, 0),
        minSecond: Math.min(...runs.map(({ header }) => header.minSecond)),
        maxSecond: Math.max(...runs.map(({ maxSecond }) => maxSecond)),
        entries: mergeEntries(runs.map((run) => run.entries())),
      });
    } catch (error) {
      if (!(error instanceof RunDamage)) {
        throw error;
      }
      this.discard(error);
    }
  }

  /** Replaces parts by one run, unless they are cut or dropped meanwhile. */
  async #rewrite(old: readonly IndexPart[], content: Omit<NewRun, "isWanted">): Promise<void> {
    const isWanted = (): boolean =>
      !this.isClosed &&
      old.at(-1)?.to === content.to &&
      old.every((part) => this.parts.all.includes(part));
    const run = await this.#directory
      .write({ ...content, isWanted })
      .catch((error: unknown) => (isWanted() ? Promise.reject(error) : undefined));
    if (run !== undefined && isWanted()) {
      this.parts.replace(old, [run]);
    } else if (run !== undefined) {
      this.#directory.remove(run);
    }
  }

  async #useFiles(work: () => Promise<void>): Promise<void> {
    if (!this.isClosed) {
      const running = work();
      this.#running.add(running);
      await running.finally(() => this.#running.delete(running));
    }
  }

  #reported(operation: string, running: Promise<void>, onEnd: () => void): Promise<void> {
    const { stalls } = this.#context.runtime;
    const work = { operation, subject: logName(this.#log) };
    const ended = running.finally(onEnd);
    ended.then(
      () => stalls?.resolved(work),
      (error: unknown) => stalls?.retrying(work, error),
    );
    return ended;
  }
}

function* piecesOf(table: NameTable): Generator<Float64Array> {
  const entries = table.sorted();
  for (let at = 0; at < entries.length; at += PIECE_LENGTH) {
    yield entries.subarray(at, at + PIECE_LENGTH);
  }
}
