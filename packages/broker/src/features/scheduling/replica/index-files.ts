// Saves the index beside its log, so that a start reads only the records since. Each block has a file,
// which is written once. One *manifest* names the blocks, and holds all that changes.
//
// The files are derived data. Those that are damaged, incomplete or made from other records are
// removed, and the index is built from the log again. docs/internals/formats.md has the bytes.

import {
  array,
  boolean,
  bytes,
  checkedItem,
  encodeCbor,
  type Infer,
  integer,
  map,
  type Offset,
  reasonOf,
  uuid,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import {
  batchCrcAt,
  DELAY_INDEX_SUFFIX,
  hasBatch,
  type NameIndexes,
  readIfPresent,
  removeIfPresent,
  replaceFile,
  segmentFileName,
} from "@millrace/storage";
import type { Partition } from "../../../partitions/partition.js";
import { sameBytes } from "../../../util/same-bytes.js";
import { bytesOf, Columns, joinColumns } from "../waiting/columns.js";
import type { SectionKey, SectionTally } from "../waiting/section.js";
import { blockState, WaitingBlock } from "../waiting/waiting-block.js";
import { DelayIndex } from "./delay-index.js";

const VERSION = 1;
const MANIFEST = `manifest${DELAY_INDEX_SUFFIX}`;
/** The version, the records of a block, the length of the CBOR that follows, and its CRC. */
const HEADER_WORDS = 4;
/** The stored keys of the sections that are no spools are -1 and -2. */
const OTHER_KEYS = ["schedules", "notes"] as const;

const manifestShape = map({
  topicId: uuid,
  partition: integer(0),
  /** The index holds only while the log has the batch that ends before this offset. */
  endOffset: integer(0),
  lastEpoch: integer(-1),
  lastBatchCrc: integer(0),
  progress: map({
    position: integer(0),
    newestOffset: integer(-1),
    newestAppendMs: integer(0),
    mayHaveMoved: boolean,
    tombstoneCount: integer(0),
    lastTombstoneOffset: integer(-1),
  }),
  sections: array(map({ topicId: uuid, key: integer(-2), waitingCount: integer(0) }), 2 ** 24),
  blocks: array(map({ crc: integer(0), state: blockState }), 2 ** 24),
  shared: bytes(2 ** 31 - 1),
  others: bytes(2 ** 31 - 1),
});
type Manifest = Infer<typeof manifestShape>;

export interface LoadedIndex {
  /** It lacks its details, and what the records at `others` say. */
  readonly index: DelayIndex;
  readonly others: Float64Array;
  readonly endOffset: Offset;
}

export interface SavedState {
  readonly index: DelayIndex;
  /** Turns false when the log is cut or closed. */
  isWanted(): boolean;
  /** Resolves to an offset such that the index, as it is at the call, depends on no later record. */
  committedEnd(): Promise<Offset>;
}

type FileRuntime = Pick<ServerRuntime, "clock" | "compute" | "fileSystem" | "logger">;

const fileOf = (startOffset: Offset, crc: number): string =>
  segmentFileName(startOffset, `-${crc.toString(16).padStart(8, "0")}${DELAY_INDEX_SUFFIX}`);

const floatsIn = (stored: Uint8Array): Float64Array =>
  new Columns(stored).next(Float64Array, stored.length / Float64Array.BYTES_PER_ELEMENT);

/** Its owner makes one call at a time. */
export class IndexFiles {
  readonly #partition: Partition;
  readonly #runtime: FileRuntime;
  readonly #disk: Pick<NameIndexes, "demandRoom">;
  /** The blocks that have a file, with the length that they had then. */
  #stored = new WeakMap<WaitingBlock, { readonly crc: number; readonly length: number }>();

  constructor(partition: Partition, runtime: FileRuntime, disk: Pick<NameIndexes, "demandRoom">) {
    this.#partition = partition;
    this.#runtime = runtime;
    this.#disk = disk;
  }

  /** Resolves to undefined, and leaves no file, unless a saved index fits the log. */
  async load(): Promise<LoadedIndex | undefined> {
    const { directory: path } = this.#partition.log;
    const loaded = await this.#read().catch((error: unknown) => {
      const message = "the saved index of the delay log is unusable, and is built again";
      this.#runtime.logger.warn({ path, problem: reasonOf(error) }, message);
      return undefined;
    });
    if (loaded === undefined) {
      await this.clear();
    }
    return loaded;
  }

  async save({ committedEnd, index, isWanted }: SavedState): Promise<void> {
    const { clock, compute } = this.#runtime;
    const { log, partition, topicId, wholeLog } = this.#partition;
    const { waiting } = index;
    const lacksFile = (block: WaitingBlock): boolean =>
      this.#stored.get(block)?.length !== block.length;
    for (const block of waiting.blocks.slice(0, -1).filter(lacksFile)) {
      if (isWanted()) {
        await this.#write(this.#fileFor(block));
      }
    }
    // One turn notes the whole state, with the blocks that have changed during those writes.
    const fresh = new Map(waiting.blocks.filter(lacksFile).map((it) => [it, this.#fileFor(it)]));
    const state = {
      progress: { ...index.progress },
      sections: index.sections.map(({ key, ...tally }) => ({ ...tally, key: storedKey(key) })),
      blocks: waiting.blocks.map((block) => ({
        crc: (fresh.get(block) ?? this.#stored.get(block))?.crc as number,
        state: block.state,
      })),
      shared: bytesOf(index.shared.pairs),
      others: bytesOf(Float64Array.from(index.otherOffsets(clock.nowMs()))),
    };
    const endOffset = await committedEnd();
    for (const file of isWanted() ? fresh.values() : []) {
      await this.#write(file);
    }
    if (!isWanted()) {
      return;
    }
    const lastEpoch = wholeLog.epochAt(endOffset - 1);
    const lastBatchCrc = await batchCrcAt(log, endOffset - 1);
    const manifest = { ...state, topicId, partition, endOffset, lastEpoch, lastBatchCrc };
    const body = encodeCbor(manifest, manifestShape);
    const header = Uint32Array.of(VERSION, waiting.blockRecords, body.length, compute.crc32c(body));
    if (isWanted()) {
      await this.#replace(MANIFEST, joinColumns([header, body]));
      const names = state.blocks.map((it) => fileOf(it.state.startOffset, it.crc));
      await this.#removeExcept(new Set([MANIFEST, ...names]));
    }
  }

  async clear(): Promise<void> {
    this.#stored = new WeakMap();
    await this.#removeExcept(new Set());
  }

  /** @throws Error why the files are of no use */
  async #read(): Promise<LoadedIndex | undefined> {
    const { compute, fileSystem } = this.#runtime;
    const { directory } = this.#partition.log;
    const stored = await readIfPresent(fileSystem, `${directory}/${MANIFEST}`);
    if (stored === undefined) {
      return undefined;
    }
    const index = new DelayIndex();
    const { blockRecords } = index.waiting;
    const manifest = manifestIn(stored, blockRecords, this.#runtime);
    if (!(await this.#fitsLog(manifest))) {
      throw new Error("the log no longer has the records that it was made from");
    }
    // Sections without entries are forgotten, so deleted topics leave nothing.
    const numbers = manifest.sections.map(({ key, topicId, waitingCount }) => {
      const number = waitingCount === 0 ? 0 : index.numberOf(topicId, OTHER_KEYS[-1 - key] ?? key);
      if (number > 0) {
        (index.sections[number - 1] as SectionTally).waitingCount = waitingCount;
      }
      return number;
    });
    const blocks: WaitingBlock[] = [];
    for (const { crc, state } of manifest.blocks) {
      const name = fileOf(state.startOffset, crc);
      const content = await fileSystem.readFile(`${directory}/${name}`);
      if (compute.crc32c(content) !== crc) {
        throw new Error(`${name} has a wrong checksum`);
      }
      const block = WaitingBlock.restore(
        state,
        content,
        blockRecords,
        (it) => numbers[it - 1] ?? 0,
      );
      this.#stored.set(block, { crc, length: block.length });
      blocks.push(block);
    }
    index.waiting.restore(blocks);
    index.shared.restore(floatsIn(manifest.shared));
    index.progress = { ...manifest.progress };
    return { index, others: floatsIn(manifest.others), endOffset: manifest.endOffset };
  }

  async #fitsLog(manifest: Manifest): Promise<boolean> {
    const { endOffset, lastBatchCrc, lastEpoch } = manifest;
    const { log, partition, topicId, wholeLog } = this.#partition;
    return (
      manifest.topicId === topicId &&
      manifest.partition === partition &&
      endOffset > log.logStartOffset &&
      endOffset <= log.logEndOffset &&
      wholeLog.epochAt(endOffset - 1) === lastEpoch &&
      (await hasBatch(log, endOffset, lastBatchCrc))
    );
  }

  #fileFor(block: WaitingBlock): BlockFile {
    const { content, length } = block;
    return { block, content, length, crc: this.#runtime.compute.crc32c(content) };
  }

  async #write({ block, content, crc, length }: BlockFile): Promise<void> {
    await this.#replace(fileOf(block.startOffset, crc), content);
    this.#stored.set(block, { crc, length });
  }

  async #replace(name: string, content: Uint8Array): Promise<void> {
    const { log } = this.#partition;
    await this.#disk.demandRoom(log, content.length);
    await replaceFile(this.#runtime.fileSystem, { directory: log.directory, name, content });
  }

  /** It also removes the temporary files that a crash has left. */
  async #removeExcept(kept: ReadonlySet<string>): Promise<void> {
    const { fileSystem } = this.#runtime;
    const { directory } = this.#partition.log;
    const names = (await fileSystem.readDirectory(directory))
      .map(({ name }) => name)
      .filter((name) => name.includes(DELAY_INDEX_SUFFIX) && !kept.has(name));
    // The manifest goes first, so that a crash leaves none without its blocks.
    for (const name of names.sort().reverse()) {
      await removeIfPresent(fileSystem, `${directory}/${name}`);
    }
    if (names.includes(MANIFEST)) {
      await fileSystem.syncDirectory(directory);
    }
  }
}

interface BlockFile {
  readonly block: WaitingBlock;
  readonly content: Uint8Array;
  readonly length: number;
  readonly crc: number;
}

const storedKey = (key: SectionKey): number =>
  typeof key === "number" ? key : -1 - OTHER_KEYS.indexOf(key);

function manifestIn(stored: Uint8Array, blockRecords: number, { compute }: FileRuntime): Manifest {
  const headerBytes = HEADER_WORDS * Uint32Array.BYTES_PER_ELEMENT;
  const [, , length = 0] =
    stored.length < headerBytes ? [] : new Columns(stored).next(Uint32Array, HEADER_WORDS);
  const body = stored.subarray(headerBytes, headerBytes + length);
  const header = Uint32Array.of(VERSION, blockRecords, body.length, compute.crc32c(body));
  if (!sameBytes(bytesOf(header), stored.subarray(0, headerBytes))) {
    throw new Error(`${MANIFEST} has a wrong checksum, or another version`);
  }
  return checkedItem(body).as(manifestShape, "manifest");
}
