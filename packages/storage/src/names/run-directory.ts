// The files of one log's index. No list of them is stored: each file names its range and the records
// that it was made from, and a start keeps those that still fit the log. So no order of writes and
// removals can go wrong in a crash, and a release that ignores the files does no harm.

import { removeIfPresent } from "../files/files.js";
import { isRunFileName, TEMPORARY_SUFFIX } from "../files/segment-name.js";
import type { Log } from "../log/log.js";
import { batchCrcAt, demandRoom, hasBatch } from "./derived-files.js";
import type { SortedEntries } from "./entries.js";
import { type IndexContext, randomWord } from "./index-context.js";
import { NameRun } from "./name-run.js";
import type { NameSource } from "./name-types.js";
import { readRunHeader } from "./run-file.js";
import { ENTRY_BYTES, PAGE_BYTES, type RunHeader, runFileName } from "./run-format.js";
import { type RunPlan, RunWriter } from "./run-writer.js";

export interface NewRun extends Pick<RunPlan, "count" | "from" | "maxSecond" | "minSecond" | "to"> {
  readonly entries: SortedEntries | Iterable<Float64Array>;
  /** Turns false when the log is cut or closed, which ends the writing. */
  isWanted(): boolean;
}

export class RunDirectory {
  readonly #log: Log;
  readonly #source: NameSource;
  readonly #context: IndexContext;
  /** The removals under way, by path. */
  readonly #removals = new Map<string, Promise<void>>();

  constructor(log: Log, source: NameSource, context: IndexContext) {
    this.#log = log;
    this.#source = source;
    this.#context = context;
  }

  /** Resolves to the runs that describe the log, in its order, and removes all other ones. */
  async load(): Promise<NameRun[]> {
    const { runtime } = this.#context;
    const { directory } = this.#log;
    const entries = await runtime.fileSystem.readDirectory(directory);
    const names = entries
      .map(({ name }) => name)
      .filter(isRunFileName)
      .sort();
    const fitting: RunHeader[] = [];
    for (const name of names) {
      const path = `${directory}/${name}`;
      const header = await readRunHeader(runtime, path);
      if (header === undefined || runFileName(header) !== name) {
        runtime.logger.warn({ path }, "a file of the name index is unreadable, and is built again");
      } else if (this.#isOwn(header) && this.#fitsEpochs(header)) {
        fitting.push(header);
      }
    }
    // A crash can leave the inputs of a merge beside its result, which ends last and is the longest.
    const kept: RunHeader[] = [];
    let isConfirmed = false;
    for (const header of fitting.sort((one, other) => other.to - one.to || one.from - other.from)) {
      const next = kept[0];
      if (header.to > (next?.from ?? header.to)) {
        continue;
      }
      // A log changes only from its end, so a run that fits vouches for the one before it.
      isConfirmed =
        (isConfirmed && header.to === next?.from) ||
        (await hasBatch(this.#log, header.to, header.lastBatchCrc));
      if (isConfirmed) {
        kept.unshift(header);
      }
    }
    const keptNames = new Set(kept.map(runFileName));
    for (const name of names.filter((each) => !keptNames.has(each))) {
      await this.#removeFile(`${directory}/${name}`);
    }
    return kept.map((header) => new NameRun(this.#context, this.#pathOf(header), header));
  }

  /** Resolves to undefined if the run is no longer wanted. The file is closed before it is renamed. */
  async write(run: NewRun): Promise<NameRun | undefined> {
    const { compute, fileSystem } = this.#context.runtime;
    await demandRoom(this.#context, this.#log, run.count * ENTRY_BYTES + 4 * PAGE_BYTES);
    const plan = await this.#planOf(run);
    const path = this.#pathOf(plan);
    const temporary = path + TEMPORARY_SUFFIX;
    try {
      let header: RunHeader;
      const file = await fileSystem.open(temporary, "createNew");
      try {
        const writer = new RunWriter({ file, compute, plan });
        for await (const entries of run.entries) {
          if (!run.isWanted()) {
            return undefined;
          }
          await writer.add(entries);
        }
        header = await writer.finish();
        await file.sync();
      } finally {
        await file.close();
      }
      // An outdated run must be gone before a later one can vouch for it, and it may have this name.
      await this.whenRemoved();
      if (!run.isWanted()) {
        return undefined;
      }
      await fileSystem.rename(temporary, path);
      return new NameRun(this.#context, path, header);
    } finally {
      await removeIfPresent(fileSystem, temporary).catch(() => undefined);
    }
  }

  /** Removes the run's file when its last reader has left. */
  remove(run: NameRun): void {
    const { path } = run.file;
    const removal = run.close().then(() => this.#removeFile(path));
    this.#removals.set(path, removal);
    // `whenRemoved` repeats a removal that has failed, and reports it.
    removal.then(
      () => this.#removals.delete(path),
      () => undefined,
    );
  }

  /** Resolves when the removed files are durably gone. */
  async whenRemoved(): Promise<void> {
    for (const [path, removal] of this.#removals) {
      await removal.catch(() => this.#removeFile(path));
      this.#removals.delete(path);
    }
  }

  async #removeFile(path: string): Promise<void> {
    const { fileSystem } = this.#context.runtime;
    await removeIfPresent(fileSystem, path);
    await fileSystem.syncDirectory(this.#log.directory);
  }

  #pathOf(run: RunPlan): string {
    return `${this.#log.directory}/${runFileName(run)}`;
  }

  async #planOf({ count, from, maxSecond, minSecond, to }: NewRun): Promise<RunPlan> {
    const source = this.#source;
    const { partition, topicId } = this.#log;
    const { hash, runtime } = this.#context;
    return {
      schemeId: source.scheme.id,
      seed: hash.seed,
      topicId,
      partition,
      salt: randomWord(runtime),
      from,
      to,
      firstEpoch: source.epochAt(from),
      lastEpoch: source.epochAt(to - 1),
      lastBatchCrc: await batchCrcAt(this.#log, to - 1),
      count,
      minSecond,
      maxSecond,
    };
  }

  #isOwn({ partition, schemeId, seed, topicId }: RunHeader): boolean {
    return (
      topicId === this.#log.topicId &&
      partition === this.#log.partition &&
      schemeId === this.#source.scheme.id &&
      seed.every((byte, at) => byte === this.#context.hash.seed[at])
    );
  }

  #fitsEpochs({ firstEpoch, from, lastEpoch, to }: RunHeader): boolean {
    const source = this.#source;
    const start = source.startOffset();
    return (
      to > start &&
      to <= this.#log.logEndOffset &&
      source.epochAt(to - 1) === lastEpoch &&
      (from < start || source.epochAt(from) === firstEpoch)
    );
  }
}
