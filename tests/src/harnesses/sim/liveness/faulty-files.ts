// The lasting faults of a disk, generated from the runtime's file ports: each operation with each
// error that it can return, with a delay, and with a hang. A new operation does not compile until it
// is in the table.

import {
  type Clock,
  FileError,
  type FileErrorCode,
  type FileHandle,
  type FileSystem,
} from "@millrace/runtime";

/** `writeSync` shares the errors of `write`. */
export type FileOperation = Exclude<keyof FileSystem | keyof FileHandle, "path" | "writeSync">;

/** The errors besides `IO_ERROR`, which every operation can return. Answers such as `NOT_FOUND` are no faults. */
const furtherErrors: Readonly<Record<FileOperation, readonly FileErrorCode[]>> = {
  read: [],
  write: ["STORAGE_FULL"],
  sync: ["STORAGE_FULL"],
  truncate: [],
  size: [],
  close: [],
  open: ["PERMISSION_DENIED", "STORAGE_FULL", "TOO_MANY_OPEN_FILES"],
  readFile: ["PERMISSION_DENIED", "TOO_MANY_OPEN_FILES"],
  status: ["PERMISSION_DENIED"],
  createDirectory: ["PERMISSION_DENIED", "STORAGE_FULL"],
  readDirectory: ["PERMISSION_DENIED", "TOO_MANY_OPEN_FILES"],
  rename: ["PERMISSION_DENIED", "STORAGE_FULL"],
  removeFile: ["PERMISSION_DENIED"],
  removeDirectory: ["PERMISSION_DENIED"],
  syncDirectory: ["STORAGE_FULL", "TOO_MANY_OPEN_FILES"],
  lockDirectory: [],
  availableBytes: [],
};

export interface FileFault {
  readonly operation: FileOperation;
  readonly effect: FileErrorCode | "delay" | "hang";
  /** The time that a `delay` adds. */
  readonly delayMs?: number;
}

export const fileFaults: readonly FileFault[] = (
  Object.keys(furtherErrors) as FileOperation[]
).flatMap((operation) =>
  (["IO_ERROR", ...furtherErrors[operation], "delay", "hang"] as const).map((effect) => ({
    operation,
    effect,
  })),
);

/** The files of one machine. A fault outlives its processes. */
export class FaultyFiles {
  /** An operation has met the present fault. */
  wasMet = false;
  #fault: FileFault | undefined;
  readonly #hanging: (() => void)[] = [];

  /** Returns the function that ends the fault. */
  inflict(fault: FileFault): () => void {
    this.#fault = fault;
    this.wasMet = false;
    return () => {
      this.#fault = undefined;
      for (const resume of this.#hanging.splice(0)) {
        resume();
      }
    };
  }

  /** Returns the file system of one process. */
  around(files: FileSystem, clock: Clock): FileSystem {
    const ports = this.#intercept(files, clock, undefined);
    return {
      ...ports,
      open: async (path, mode, options) => {
        // Only a new file needs space.
        const isSpared = this.#fault?.effect === "STORAGE_FULL" && !mode.startsWith("create");
        const file = await (isSpared ? files : ports).open(path, mode, options);
        return {
          ...this.#intercept(file, clock, path),
          path,
          writeSync: (chunks, position) => {
            this.#throwError("write", path);
            return file.writeSync(chunks, position);
          },
        };
      },
    };
  }

  /** Returns a copy of the port's asynchronous operations that meets the fault. */
  #intercept<Port extends object>(port: Port, clock: Clock, filePath: string | undefined): Port {
    const operations = (Object.keys(furtherErrors) as FileOperation[]).filter((it) => it in port);
    const entries = operations.map((operation) => {
      const intercepted = (...parameters: unknown[]): unknown => {
        const perform = (): unknown => Object(port)[operation](...parameters);
        return this.#fault?.operation === operation
          ? this.#meet(this.#fault, filePath ?? String(parameters[0]), clock).then(perform)
          : perform();
      };
      return [operation, intercepted];
    });
    return Object.fromEntries(entries) as Port;
  }

  async #meet(
    { delayMs = 0, effect, operation }: FileFault,
    path: string,
    clock: Clock,
  ): Promise<void> {
    this.wasMet = true;
    if (effect === "hang") {
      await new Promise<void>((resume) => this.#hanging.push(resume));
    }
    // Even an error takes a moment, and the clock of a process that has died never wakes it.
    await clock.sleep(effect === "delay" ? delayMs : 1);
    this.#throwError(operation, path);
  }

  #throwError(operation: FileOperation, path: string): void {
    const effect = this.#fault?.operation === operation ? this.#fault.effect : undefined;
    if (effect !== undefined && effect !== "delay" && effect !== "hang") {
      this.wasMet = true;
      throw new FileError(effect, path, `${path}: simulated ${effect} in ${operation}`);
    }
  }
}
