// One open file over a raw descriptor. node:fs/promises' FileHandle costs twice as much per call. A
// write is ONE `writev`: its count is the platform's, short counts included (a disk that fills up
// gives one without an error).

import * as fs from "node:fs";
import { promisify } from "node:util";
import { totalBytes } from "../../chunks.js";
import { FileError, type FileHandle } from "../../file-system.js";
import { toFileError } from "../file-errors.js";
import { InlineReads } from "./inline-reads.js";
import { startUpCalls } from "./start-up-calls.js";

type Callback<Value> = (error: Error | null, value: Value) => void;

/** All files share one event loop. */
const inlineReads = new InlineReads(() => performance.now());

const close = promisify(fs.close);

export async function closeDescriptor(descriptor: number): Promise<void> {
  const closeNow = (): true => {
    fs.closeSync(descriptor);
    return true;
  };
  await (startUpCalls()?.attempt(0, closeNow) ?? close(descriptor));
}

export class NodeFile implements FileHandle {
  readonly path: string;
  readonly #descriptor: number;
  #pending = 0;
  #closing: Promise<void> | undefined;
  #whenIdle: () => void = () => {};

  constructor(path: string, descriptor: number) {
    this.path = path;
    this.#descriptor = descriptor;
  }

  async read(
    target: Uint8Array,
    position: number,
    options?: { readonly mayBlock: boolean },
  ): Promise<number> {
    const inline = startUpCalls() ?? (options?.mayBlock === true ? inlineReads : undefined);
    let count = 0;
    // The kernel may return less than asked before the end (a signal, a network file system).
    while (count < target.length) {
      const start = count;
      const range = [
        this.#descriptor,
        target,
        start,
        target.length - start,
        position + start,
      ] as const;
      const more =
        inline?.attempt(target.length, () => this.#now("read", () => fs.readSync(...range))) ??
        (await this.#run<number>("read", (done) => fs.read(...range, done)));
      if (more === 0) {
        break;
      }
      count += more;
    }
    if (target.length === 0) {
      this.#assertOpen("read");
    }
    return count;
  }

  async write(chunks: readonly Uint8Array[], position: number): Promise<number> {
    const bytes = totalBytes(chunks);
    if (bytes === 0) {
      return this.writeSync(chunks, position);
    }
    return (
      startUpCalls()?.attempt(bytes, () => this.writeSync(chunks, position)) ??
      (await this.#run<number>("write", (done) =>
        fs.writev(this.#descriptor, chunks, position, done),
      ))
    );
  }

  writeSync(chunks: readonly Uint8Array[], position: number): number {
    return this.#now("write", () =>
      totalBytes(chunks) === 0 ? 0 : fs.writevSync(this.#descriptor, chunks, position),
    );
  }

  sync(options?: { readonly mayBlock: boolean }): Promise<void> {
    return this.#run<undefined>("sync", (done) => {
      if (options?.mayBlock !== true) {
        fs.fdatasync(this.#descriptor, (error) => done(error, undefined));
        return;
      }
      let failure: Error | null = null;
      try {
        fs.fdatasyncSync(this.#descriptor);
      } catch (error) {
        failure = error as Error;
      }
      done(failure, undefined);
    });
  }

  async truncate(size: number): Promise<void> {
    await this.#run<undefined>("truncate", (done) =>
      fs.ftruncate(this.#descriptor, size, (error) => done(error, undefined)),
    );
  }

  async size(): Promise<number> {
    const status =
      startUpCalls()?.attempt(0, () => this.#now("stat", () => fs.fstatSync(this.#descriptor))) ??
      (await this.#run<fs.Stats>("stat", (done) => fs.fstat(this.#descriptor, done)));
    return status.size;
  }

  /**
   * Waits for operations under way: the kernel gives a closed number to the next file that is
   * opened, and a late write would land there.
   */
  close(): Promise<void> {
    this.#closing ??= this.#closeWhenIdle();
    return this.#closing;
  }

  async #closeWhenIdle(): Promise<void> {
    if (this.#pending > 0) {
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve;
      });
    }
    await closeDescriptor(this.#descriptor).catch((error: unknown) => {
      throw toFileError(error, "close", this.path);
    });
  }

  /** Makes a call that blocks the event loop. */
  #now<Value>(operation: string, call: () => Value): Value {
    this.#assertOpen(operation);
    try {
      return call();
    } catch (error) {
      throw toFileError(error, operation, this.path);
    }
  }

  #assertOpen(operation: string): void {
    if (this.#closing !== undefined) {
      const message = `cannot ${operation} ${this.path}: the file is closed`;
      throw new FileError("IO_ERROR", this.path, message);
    }
  }

  #run<Value>(operation: string, start: (done: Callback<Value>) => void): Promise<Value> {
    return new Promise((resolve, reject) => {
      this.#assertOpen(operation);
      this.#pending += 1;
      start((error, value) => {
        this.#pending -= 1;
        if (error) {
          reject(toFileError(error, operation, this.path));
        } else {
          resolve(value);
        }
        if (this.#pending === 0) {
          this.#whenIdle();
        }
      });
    });
  }
}
