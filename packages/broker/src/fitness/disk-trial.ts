// Tests a disk that has been slow or has returned an error, until it has proved to work. A broker that
// has handed its work over hardly uses its disk, so without a test a fault would seem to have ended.
//
//   trusted --a slow or failed operation--> in doubt --two quick trials in a row--> trusted
//
// A trial writes, syncs, reads and removes a small file. The disk *fails* while trials fail, so one
// error of one operation moves no leader. A lack of space counts only when even the metadata log
// has no room. Until then the broker still follows the cluster, and just refuses records.

import { METADATA_TOPIC } from "@millrace/controller";
import { DISK_ERROR_BYTES_MAX, type DiskCondition } from "@millrace/protocol/internal";
import { FileError, type FileErrorCode, type FileSystem, joinPath } from "@millrace/runtime";
import { removeIfPresent, TRIAL_FILE, writeFully } from "@millrace/storage/internal";
import type { DiskListener, ReadRange } from "./disk-watch.js";
import type { UnreadableFiles } from "./unreadable-files.js";

const TRIAL_BYTES = 4096;
/** A disk that stalls in rounds can finish one trial quickly, just before a round's end. */
const TRIALS_TO_PASS = 2;

/** The other codes are answers, such as "not found", or limits of the process. */
const failureCodes: ReadonlySet<FileErrorCode> = new Set(["IO_ERROR", "PERMISSION_DENIED"]);

export interface DiskTrialOptions {
  /** Its operations must be reported to this trial. */
  readonly fileSystem: FileSystem;
  readonly dataDirectory: string;
  readonly unreadable: UnreadableFiles;
}

export class DiskTrial implements DiskListener {
  readonly #options: DiskTrialOptions;
  #trialsLeft = 0;
  /** Counts the slow and the failed operations, so that a trial notices those beside it. */
  #doubtCount = 0;
  #isRunning = false;
  #lacksMetadataRoom = false;
  #failure: FileError | undefined;

  constructor(options: DiskTrialOptions) {
    this.#options = options;
  }

  get verdict(): Pick<DiskCondition, "error" | "isInDoubt"> {
    const failure = this.#failure ?? this.#options.unreadable.diskFailure;
    return {
      ...(this.#trialsLeft > 0 && { isInDoubt: true }),
      ...(failure !== undefined && { error: nameOf(failure) }),
    };
  }

  onSlow(): void {
    this.#doubt();
  }

  onError(error: unknown, range: ReadRange | undefined): void {
    if (!(error instanceof FileError)) {
      return;
    }
    this.#lacksMetadataRoom ||=
      error.code === "STORAGE_FULL" && error.path.includes(METADATA_TOPIC);
    const isTrial = error.path.endsWith(TRIAL_FILE);
    if (range !== undefined && !isTrial && !this.#options.unreadable.add(error.path, range)) {
      // A file that is known to be damaged says nothing new about the disk.
      return;
    }
    if (this.#isFailure(error) && (this.#trialsLeft === 0 || isTrial)) {
      this.#doubt();
    }
  }

  /** Begins a trial if one is due. Call it before each heartbeat. */
  check(): void {
    this.#options.unreadable.check();
    if (this.#trialsLeft > 0 && !this.#isRunning) {
      void this.#runTrial();
    }
  }

  #doubt(): void {
    this.#trialsLeft = TRIALS_TO_PASS;
    this.#doubtCount += 1;
  }

  #isFailure({ code }: FileError): boolean {
    return failureCodes.has(code) || (code === "STORAGE_FULL" && this.#lacksMetadataRoom);
  }

  /** Never rejects. */
  async #runTrial(): Promise<void> {
    const doubtCount = this.#doubtCount;
    this.#isRunning = true;
    try {
      await this.#useFile();
    } catch (error) {
      if (error instanceof FileError && this.#isFailure(error)) {
        this.#failure = error;
        this.#doubt();
      }
    }
    this.#isRunning = false;
    if (this.#doubtCount === doubtCount && --this.#trialsLeft === 0) {
      this.#failure = undefined;
      this.#lacksMetadataRoom = false;
    }
  }

  async #useFile(): Promise<void> {
    const { dataDirectory, fileSystem } = this.#options;
    const path = joinPath(dataDirectory, TRIAL_FILE);
    const bytes = new Uint8Array(TRIAL_BYTES).fill(1);
    // A crash may have left the file behind.
    await removeIfPresent(fileSystem, path);
    const file = await fileSystem.open(path, "createNew");
    try {
      await writeFully(file, [bytes], 0);
      await file.sync();
      await file.read(bytes, 0);
    } finally {
      await file.close();
      await fileSystem.removeFile(path);
    }
  }
}

/** Returns the system's name of the error, such as `EIO`. A path would not belong into the metadata. */
function nameOf({ cause, code }: FileError): string {
  const name: unknown = code === "STORAGE_FULL" ? code : Object(cause).code;
  return typeof name === "string" && name.length <= DISK_ERROR_BYTES_MAX ? name : code;
}
