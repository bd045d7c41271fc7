// This node's election state: its newest term, its vote in that term, and whether it may have
// acknowledged entries that its log has lost. The file has two slots, written in turn: a crash in
// the middle of a write leaves the other one. It never grows, so that a node whose disk is full can
// vote all the same. docs/internals/formats.md describes it.

import { MillraceError } from "@millrace/protocol";
import type { TermAndVote } from "@millrace/raft";
import {
  crc32c,
  createTextDecoder,
  createTextEncoder,
  FileError,
  type FileHandle,
  type FileSystem,
  Mutex,
} from "@millrace/runtime";
import { readIfPresent, START_EMPTY, VOTE_FILE } from "@millrace/storage";

/** No write of one slot touches a disk's block with the other. */
const SLOT_DISTANCE_BYTES = 4096;
const SLOT_BYTES = 256;

interface Slot {
  /** The sequence number of the write; the higher one is the newer. */
  readonly sequence: number;
  readonly state: TermAndVote;
}

function lostVote(problem: string, cause?: unknown): MillraceError {
  const message = `${problem}: this node has lost its vote. ${START_EMPTY}`;
  return new MillraceError("KAFKA_STORAGE_ERROR", message, { cause, retriable: false });
}

export class VoteFile {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  #newest: Slot | undefined;
  #file: FileHandle | undefined;
  readonly #mutex = new Mutex();

  private constructor(fileSystem: FileSystem, directory: string, newest: Slot | undefined) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#newest = newest;
  }

  /**
   * @throws MillraceError `KAFKA_STORAGE_ERROR` when neither slot can be read: the node may have
   *   voted, and does not know it
   */
  static async open(fileSystem: FileSystem, directory: string): Promise<VoteFile> {
    const path = `${directory}/${VOTE_FILE}`;
    const bytes = await readIfPresent(fileSystem, path, (cause) => {
      throw lostVote(`the disk cannot read ${path}`, cause);
    });
    const slots =
      bytes === undefined ? [] : [0, SLOT_DISTANCE_BYTES].map((at) => decode(bytes, at));
    const [newest] = slots
      .filter((slot) => slot !== undefined)
      .sort((one, other) => other.sequence - one.sequence);
    // The very first write may have been interrupted: nothing had been promised then.
    const wasWritten = (bytes?.length ?? 0) >= SLOT_DISTANCE_BYTES;
    if (newest === undefined && wasWritten) {
      throw lostVote(`${path} is damaged`);
    }
    return new VoteFile(fileSystem, directory, newest);
  }

  /** As it was last stored; undefined: this node never took part in an election with others. */
  get state(): TermAndVote | undefined {
    return this.#newest?.state;
  }

  /**
   * Durable when it resolves. In the order of the calls.
   * @throws FileError; it may be tried again
   */
  store(state: TermAndVote): Promise<void> {
    return this.#mutex.run(() => this.#write(state));
  }

  async close(): Promise<void> {
    await this.#mutex.idle();
    await this.#file?.close();
  }

  async #write(state: TermAndVote): Promise<void> {
    const sequence = (this.#newest?.sequence ?? 0) + 1;
    this.#file ??= await this.#create();
    const bytes = encode({ sequence, state });
    // The first one goes to the front: a file that is longer was written whole once.
    const position = ((sequence + 1) % 2) * SLOT_DISTANCE_BYTES;
    const count = await this.#file.write([bytes], position);
    if (count < bytes.length) {
      throw new FileError("STORAGE_FULL", this.#file.path, `${this.#file.path}: the disk is full`);
    }
    await this.#file.sync();
    this.#newest = { sequence, state };
  }

  async #create(): Promise<FileHandle> {
    const file = await this.#fileSystem.open(`${this.#directory}/${VOTE_FILE}`, "readWrite");
    await this.#fileSystem.syncDirectory(this.#directory);
    return file;
  }
}

function encode({ sequence, state: { term, votedFor, hasLostLog } }: Slot): Uint8Array {
  const vote = votedFor === null ? "none" : `${votedFor.nodeId} ${votedFor.directoryId}`;
  const log = hasLostLog === true ? "log: lost\n" : "";
  const text = `version: 1\nsequence: ${sequence}\nterm: ${term}\nvote: ${vote}\n${log}`;
  const whole = `${text}crc32c: ${crcOf(text)}\n`;
  return createTextEncoder().encode(whole.padEnd(SLOT_BYTES - 1, " ").concat("\n"));
}

function decode(bytes: Uint8Array, at: number): Slot | undefined {
  const text = createTextDecoder().decode(bytes.subarray(at, at + SLOT_BYTES));
  const pattern =
    /^(version: 1\nsequence: (\d+)\nterm: (-?\d+)\nvote: (?:none|(\d+) ([0-9a-f-]{36}))\n(log: lost\n)?)crc32c: ([0-9a-f]{8})\n/;
  const [, covered, sequence, term, nodeId, directoryId, lost, crc] = pattern.exec(text) ?? [];
  if (covered === undefined || crc !== crcOf(covered)) {
    return undefined;
  }
  const votedFor = directoryId === undefined ? null : { nodeId: Number(nodeId), directoryId };
  const state = { term: Number(term), votedFor, ...(lost !== undefined && { hasLostLog: true }) };
  return { sequence: Number(sequence), state };
}

const crcOf = (text: string): string =>
  crc32c(createTextEncoder().encode(text)).toString(16).padStart(8, "0");
