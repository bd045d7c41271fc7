// A log's leader epochs together with the file that keeps them: whatever changes the former is due
// in the latter until it is stored. The first batch of an epoch is written when its entry is
// durable: in the file, or in the commit journal, which a start replays into the file.

import { assertInvariant, createTextEncoder, type FileSystem } from "@millrace/runtime";
import { readTextIfPresent, replaceFile } from "../files/files.js";
import { EPOCH_CHECKPOINT_FILE } from "../files/segment-name.js";
import { decodeEpochCheckpoint, encodeEpochCheckpoint } from "../files/text-checkpoints.js";
import { LeaderEpochs } from "../segment/leader-epochs.js";

/** Loads the epochs from a partition's directory; undefined when the file is missing or corrupt. */
export async function loadEpochs(
  fileSystem: FileSystem,
  directory: string,
): Promise<LeaderEpochs | undefined> {
  const text = await readTextIfPresent(fileSystem, `${directory}/${EPOCH_CHECKPOINT_FILE}`);
  const entries = text === undefined ? undefined : decodeEpochCheckpoint(text);
  return entries === undefined ? undefined : new LeaderEpochs(entries);
}

export interface EpochCheckpointOptions {
  readonly fileSystem: FileSystem;
  /** The partition's. */
  readonly directory: string;
  readonly epochs: LeaderEpochs;
  /** The file has the same content. */
  readonly isStored: boolean;
}

export class EpochCheckpoint extends LeaderEpochs {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  #isStored: boolean;
  #isJournaled = false;
  #isFileBehind = false;
  #hasOnlyGrown: boolean;

  constructor({ fileSystem, directory, epochs, isStored }: EpochCheckpointOptions) {
    super(epochs.entries);
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#isStored = isStored;
    this.#hasOnlyGrown = isStored;
  }

  /** Whether the file matches the entries. */
  get isStored(): boolean {
    return this.#isStored;
  }

  /** Whether a start finds what the entries say, in the file or in the commit journal. */
  get isDurable(): boolean {
    return this.#isStored || this.#isJournaled;
  }

  /** The journal was told of epochs that the file does not know yet. */
  get isFileBehind(): boolean {
    return this.#isFileBehind;
  }

  /**
   * Nothing that the file or the journal knows has become wrong: the latest epoch shows which of
   * them is newer.
   */
  get hasOnlyGrown(): boolean {
    return this.#hasOnlyGrown;
  }

  /** Gives the file's content to `write`, which returns whether it is durable now. */
  async storeInJournal(write: (content: Uint8Array) => Promise<boolean>): Promise<boolean> {
    if (this.#isStored) {
      // `store` would find nothing to do, so the file would count as behind for good.
      return true;
    }
    this.#isJournaled = true;
    this.#isFileBehind = true;
    let isDone = false;
    try {
      isDone = await write(createTextEncoder().encode(encodeEpochCheckpoint(this.entries)));
    } finally {
      this.#isJournaled &&= isDone;
    }
    return isDone;
  }

  /**
   * Does nothing when that is done already. Durable when it resolves, with whatever changed before
   * it was called.
   */
  async store(): Promise<void> {
    if (this.#isStored) {
      return;
    }
    const hadOnlyGrown = this.#hasOnlyGrown;
    this.#isStored = true;
    this.#hasOnlyGrown = true;
    try {
      await replaceFile(this.#fileSystem, {
        directory: this.#directory,
        name: EPOCH_CHECKPOINT_FILE,
        content: encodeEpochCheckpoint(this.entries),
      });
      this.#isFileBehind = false;
    } catch (error) {
      this.#isStored = false;
      this.#hasOnlyGrown &&= hadOnlyGrown;
      throw error;
    }
  }

  override assign(epoch: number, startOffset: number): boolean {
    const { length } = this.entries;
    const hasChanged = super.assign(epoch, startOffset);
    return this.#noted(hasChanged, { isAddition: this.entries.length > length });
  }

  override truncateFromStart(startOffset: number): boolean {
    return this.#noted(super.truncateFromStart(startOffset));
  }

  override truncateFromEnd(endOffset: number): boolean {
    return this.#noted(super.truncateFromEnd(endOffset));
  }

  override clear(): boolean {
    return this.#noted(super.clear());
  }

  #noted(hasChanged: boolean, { isAddition = false } = {}): boolean {
    if (hasChanged) {
      this.#isStored = false;
      this.#isJournaled = false;
      this.#hasOnlyGrown &&= isAddition;
      const { entries } = this;
      const doRise = entries.every(({ epoch, startOffset }, index) => {
        const next = entries[index + 1];
        return next === undefined || (epoch < next.epoch && startOffset < next.startOffset);
      });
      assertInvariant(doRise, "leader epochs and their offsets rise", entries);
    }
    return hasChanged;
  }
}
