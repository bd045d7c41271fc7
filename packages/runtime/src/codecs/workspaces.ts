// The memory in which the kernels work. A job has a workspace to itself, so it may pause. Workspaces
// are reused, because fresh memory costs about as much as decompressing LZ4 into it.

import { ComputeError } from "../compute.js";
import type { PooledBuffer } from "../pools/buffer-pool.js";
import type * as kernels from "./kernels/index.js";
import { DATA_AT, MARGIN_BYTES } from "./kernels/layout.js";
import type { Steps } from "./steps.js";

/** The size of a workspace that is kept. Only the pages that jobs have touched take memory. */
const KEPT_BYTES = 16 * 1024 * 1024;
const KEPT_COUNT_MAX = 2;
/** An address is a signed integer of 32 bits. */
const MEMORY_BYTES_MAX = 2 ** 31 - 2 ** 16;

export type Kernels = typeof kernels;

/** A memory, and the kernels that work on it. */
export interface KernelInstance {
  readonly bytes: Uint8Array;
  readonly kernels: Kernels;
}

/** Creates an instance with at least `length` bytes of memory. */
export type Engine = (length: number) => KernelInstance;

export interface Room {
  /** The size of the largest piece that `load` gets. */
  readonly inputBytes: number;
  readonly outputBytes: number;
}

/** Its memory holds what earlier jobs left there. */
export interface Workspace extends KernelInstance {
  readonly inputAt: number;
  readonly outputAt: number;
  /** Copies a piece of the input to `inputAt`, and returns its end. */
  load(piece: Uint8Array): number;
}

export class Workspaces {
  readonly #engine: Engine;
  readonly #free: KernelInstance[] = [];

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /**
   * Runs a job, which returns the end of its output. The workspace stays taken until the output is
   * released.
   * @throws ComputeError `TOO_LARGE`, and what the job throws
   */
  *run(room: Room, job: (workspace: Workspace) => Steps<number>): Steps<PooledBuffer> {
    const outputAt = DATA_AT + room.inputBytes + MARGIN_BYTES;
    const { instance, release } = this.#take(outputAt + room.outputBytes + MARGIN_BYTES);
    const { bytes, kernels } = instance;
    const load = (piece: Uint8Array): number => {
      const end = DATA_AT + piece.length;
      bytes.set(piece, DATA_AT);
      // A kernel may read the margin, and no outcome may depend on an earlier job.
      bytes.fill(0, end, end + MARGIN_BYTES);
      return end;
    };
    try {
      const end = yield* job({ bytes, kernels, inputAt: DATA_AT, outputAt, load });
      return { bytes: bytes.subarray(outputAt, end), release };
    } catch (error) {
      release();
      throw error;
    }
  }

  #take(length: number): { readonly instance: KernelInstance; readonly release: () => void } {
    if (length > MEMORY_BYTES_MAX) {
      throw new ComputeError("TOO_LARGE", "LZ4 and Snappy handle less than 2 GiB at a time");
    }
    if (length > KEPT_BYTES) {
      return { instance: this.#engine(length), release: () => {} };
    }
    const instance = this.#free.pop() ?? this.#engine(KEPT_BYTES);
    let isTaken = true;
    const release = (): void => {
      if (isTaken && this.#free.length < KEPT_COUNT_MAX) {
        this.#free.push(instance);
      }
      isTaken = false;
    };
    return { instance, release };
  }
}
