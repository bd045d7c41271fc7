// The floor's disk: one direct, synchronous write per round into a file that is used in a circle.
// The log's own file gets the same bytes later, in large writes and without a sync.

import { constants, openSync, write, writeFileSync, writevSync } from "node:fs";
import { join } from "node:path";
import { sizeOf } from "./link.js";

declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number }) => { readonly buffer: ArrayBuffer };
};

const BLOCK_BYTES = 4096;
const FILE_BYTES = 64 * 1024 * 1024;
const WASM_PAGE_BYTES = 64 * 1024;
const LOG_WRITE_BYTES = 256 * 1024;

export class Journal {
  readonly #file: number;
  readonly #log: number;
  /** Direct writes need aligned memory, and only WebAssembly allocates that. */
  readonly #memory = new Uint8Array(
    new WebAssembly.Memory({ initial: FILE_BYTES / WASM_PAGE_BYTES }).buffer,
  );
  #position = 0;
  #forLog: Uint8Array[] = [];
  #chunks: Uint8Array[] = [];
  #callbacks: (() => void)[] = [];
  #isBusy = false;

  constructor(directory: string) {
    const path = join(directory, "journal");
    // Blocks that were written before need no update of the inode.
    writeFileSync(path, Buffer.alloc(FILE_BYTES, 1), { flush: true });
    this.#file = openSync(path, constants.O_WRONLY | constants.O_DIRECT | constants.O_DSYNC);
    this.#log = openSync(join(directory, "log"), "a");
  }

  /** Calls back when the chunks are durable. */
  append(chunks: readonly Uint8Array[], callback: () => void): void {
    this.#chunks.push(...chunks);
    this.#callbacks.push(callback);
    if (!this.#isBusy) {
      this.#isBusy = true;
      setImmediate(() => this.#round());
    }
  }

  #round(): void {
    const [chunks, callbacks] = [this.#chunks.splice(0), this.#callbacks.splice(0)];
    let length = 0;
    for (const chunk of chunks) {
      this.#memory.set(chunk, length);
      length += chunk.length;
    }
    length = Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES;
    const position = this.#position + length > FILE_BYTES ? 0 : this.#position;
    this.#position = position + length;
    write(this.#file, this.#memory, 0, length, position, (error) => {
      if (error !== null) {
        throw error;
      }
      for (const callback of callbacks) {
        callback();
      }
      this.#isBusy = this.#callbacks.length > 0;
      if (this.#isBusy) {
        setImmediate(() => this.#round());
      }
    });
    this.#forLog.push(...chunks);
    if (sizeOf(this.#forLog) >= LOG_WRITE_BYTES) {
      writevSync(this.#log, this.#forLog.splice(0));
    }
  }
}
