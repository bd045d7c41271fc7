// The directory `set-aside`: a folder for each truncation, with the removed batches as a segment
// file and a note about them. docs/internals/formats.md describes it.

import type { Loss } from "@millrace/controller";
import { batchHeaders, type Offset, recordLoss } from "@millrace/protocol";
import { createTextDecoder, FileError, type FileSystem, joined } from "@millrace/runtime";
import type { Log } from "@millrace/storage";
import {
  removeIfPresent,
  replaceFile,
  SET_ASIDE_DIRECTORY,
  segmentFileName,
  writeFully,
} from "@millrace/storage";

const NOTE_FILE = "note.json";
const NOTE_VERSION = 1;
const READ_BYTES = 1024 * 1024;

/** A folder's name has room for this much of the topic's. */
const TOPIC_LENGTH_MAX = 180;
const FOLDER = /-\d+\.[0-9a-f]{8}\.-?\d+\.\d+(\.\d+)?$/;

/**
 * Returns a name that is not taken. After a crash, or if an epoch was used twice, a truncation can
 * start at the same place as an earlier one, and remove fewer or other records.
 */
export function folderOf(
  { latestEpoch, partition, topic, topicId }: Log,
  firstOffset: Offset,
  taken: Pick<ReadonlySet<string>, "has">,
): string {
  const name = `${topic.slice(0, TOPIC_LENGTH_MAX)}-${partition}`;
  const first = [name, topicId.slice(-8), latestEpoch, firstOffset].join(".");
  let folder = first;
  for (let number = 2; taken.has(folder); number++) {
    folder = `${first}.${number}`;
  }
  return folder;
}

export interface Note extends Loss {
  /** For a person who finds the folder. */
  readonly topic: string;
  readonly sizeBytes: number;
  /** The controller has stored the loss. */
  readonly isReported: boolean;
}

export interface Copy {
  readonly file: string;
  /** Exclusive. */
  readonly endOffset: Offset;
  readonly sizeBytes: number;
}

export class SetAsideFiles {
  readonly #fileSystem: FileSystem;
  readonly #dataDirectory: string;
  readonly #directory: string;

  constructor(fileSystem: FileSystem, dataDirectory: string) {
    this.#fileSystem = fileSystem;
    this.#dataDirectory = dataDirectory;
    this.#directory = `${dataDirectory}/${SET_ASIDE_DIRECTORY}`;
  }

  async folders(): Promise<string[]> {
    const entries = await this.#fileSystem.readDirectory(this.#directory).catch(unlessMissing);
    const own = entries?.filter(({ kind, name }) => kind === "directory" && FOLDER.test(name));
    return own?.map(({ name }) => name) ?? [];
  }

  /**
   * Returns undefined if the folder has no note.
   * @throws Error if the note cannot be understood
   */
  async readNote(folder: string): Promise<Note | undefined> {
    const path = `${this.#directory}/${folder}/${NOTE_FILE}`;
    const bytes = await this.#fileSystem.readFile(path).catch(unlessMissing);
    if (bytes === undefined) {
      return undefined;
    }
    const stored = JSON.parse(createTextDecoder().decode(bytes)) as Note & { version: number };
    if (stored.version !== NOTE_VERSION) {
      throw new Error(`${path} has version ${stored.version}`);
    }
    const { isReported, sizeBytes, topic } = stored;
    return { ...recordLoss.fromWire(stored, ""), isReported, sizeBytes, topic };
  }

  /** Returns when the folder's note was last written. */
  async modifiedMs(folder: string): Promise<number> {
    return (await this.#fileSystem.status(`${this.#directory}/${folder}/${NOTE_FILE}`)).modifiedMs;
  }

  /** Durable when it resolves. */
  async storeNote(folder: string, note: Note): Promise<void> {
    const directory = await this.#create(folder);
    const content = `${JSON.stringify({ version: NOTE_VERSION, ...note }, null, 2)}\n`;
    await replaceFile(this.#fileSystem, { directory, name: NOTE_FILE, content });
  }

  /** Copies whole batches from `firstOffset` on, as many as fit. Returns undefined if none does. */
  async copy(
    folder: string,
    log: Log,
    { firstOffset, maxBytes }: { readonly firstOffset: Offset; readonly maxBytes: number },
  ): Promise<Copy | undefined> {
    const file = `${await this.#create(folder)}/${segmentFileName(firstOffset, ".log")}`;
    await removeIfPresent(this.#fileSystem, file);
    const handle = await this.#fileSystem.open(file, "createNew");
    let [endOffset, sizeBytes] = [firstOffset, 0];
    try {
      while (endOffset < log.logEndOffset) {
        const roomBytes = maxBytes - sizeBytes;
        const bytes = await readBatches(log, endOffset, Math.min(READ_BYTES, roomBytes));
        const last = [...batchHeaders(bytes)].at(-1);
        if (last === undefined || bytes.length > roomBytes) {
          break;
        }
        await writeFully(handle, [bytes], sizeBytes);
        endOffset = last.header.lastOffset + 1;
        sizeBytes += bytes.length;
      }
      await handle.sync();
    } finally {
      await handle.close();
    }
    return sizeBytes === 0 ? undefined : { file, endOffset, sizeBytes };
  }

  async remove(folder: string): Promise<void> {
    await this.#fileSystem.removeDirectory(`${this.#directory}/${folder}`).catch(unlessMissing);
  }

  async #create(folder: string): Promise<string> {
    const directory = `${this.#directory}/${folder}`;
    await this.#fileSystem.createDirectory(directory);
    await this.#fileSystem.syncDirectory(this.#directory);
    await this.#fileSystem.syncDirectory(this.#dataDirectory);
    return directory;
  }
}

export async function readBatches(log: Log, offset: Offset, maxBytes: number): Promise<Uint8Array> {
  const slice = await log.read({
    offset,
    endOffset: log.logEndOffset,
    maxBytes: Math.max(1, maxBytes),
    minOneBatch: true,
  });
  const bytes = Uint8Array.from(joined(slice.chunks));
  slice.release?.();
  return bytes;
}

function unlessMissing(error: unknown): undefined {
  if (error instanceof FileError && error.code === "NOT_FOUND") {
    return undefined;
  }
  throw error;
}
