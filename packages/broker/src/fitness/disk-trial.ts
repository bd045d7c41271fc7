// Tests a disk that has been slow or has returned an error, until it has proved to work. A broker that
// has handed its work over hardly uses its disk, so without a test a fault would seem to have ended.
//
//   trusted --a slow or failed operation--> in doubt --two quick trials in a row--> trusted
//
// A trial uses every kind of operation (trial-steps.ts). The disk *fails* while trials fail, so one
// error of one operation moves no leader. Without space the disk is *full*: the broker still follows
// the cluster, and just refuses records. It fails only when even the metadata log has no room.

import { METADATA_TOPIC } from "@millrace/controller";
import { DISK_ERROR_BYTES_MAX, type DiskCondition } from "@millrace/protocol";
import { FileError, type FileErrorCode, type FileSystem } from "@millrace/runtime";
import { TRIAL_DIRECTORY } from "@millrace/storage";
import type { DiskListener, DiskWatch, ReadRange } from "./disk-watch.js";
import { FreedSpace, type FullLogs } from "./freed-space.js";
import { runTrialSteps } from "./trial-steps.js";
import type { UnreadableFiles } from "./unreadable-files.js";

/** A disk that stalls in rounds can finish one trial quickly, just before a round's end. */
const TRIALS_TO_PASS = 2;

/** The errors that show a faulty disk. Others, such as "not found", are normal outcomes. */
const failureCodes: ReadonlySet<FileErrorCode> = new Set([
  "IO_ERROR",
  "PERMISSION_DENIED",
  "STORAGE_FULL",
  "TOO_MANY_OPEN_FILES",
]);

export interface DiskTrialOptions {
  /** Its operations must be reported to this trial. */
  readonly fileSystem: FileSystem;
  /** Times the disk's operations. If it is undefined, no trial runs. */
  readonly watch: Pick<DiskWatch, "timeTrial"> | undefined;
  readonly logs: FullLogs;
  readonly unreadable: UnreadableFiles;
}

export class DiskTrial implements DiskListener {
  readonly #options: DiskTrialOptions;
  readonly #freedSpace: FreedSpace;
  #trialsLeft = 0;
  /** Counts the slow and the failed operations, so that a trial notices those beside it. */
  #doubtCount = 0;
  #isRunning = false;
  #lacksMetadataRoom = false;
  #failure: FileError | undefined;

  constructor(options: DiskTrialOptions) {
    this.#options = options;
    this.#freedSpace = new FreedSpace(options.fileSystem, options.logs);
  }

  get findings(): Pick<DiskCondition, "error" | "isFull" | "isInDoubt"> {
    const { logs, unreadable } = this.#options;
    const lacksSpace = this.#failure?.code === "STORAGE_FULL";
    const isOnlyFull = lacksSpace && !this.#lacksMetadataRoom;
    const failure = (isOnlyFull ? undefined : this.#failure) ?? unreadable.diskFailure;
    return {
      isFull: lacksSpace || logs.isDiskFull,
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
    const isTrial = error.path.includes(`/${TRIAL_DIRECTORY}`);
    if (range !== undefined && !isTrial && !this.#options.unreadable.add(error.path, range)) {
      // A file that is known to be damaged says nothing new about the disk.
      return;
    }
    if (failureCodes.has(error.code) && (this.#trialsLeft === 0 || isTrial)) {
      this.#doubt();
    }
  }

  /** Begins a trial if one is due. Call it before each heartbeat. */
  check(): void {
    this.#freedSpace.check();
    this.#options.unreadable.check(this.#trialsLeft === 0);
    if (this.#trialsLeft > 0 && !this.#isRunning) {
      void this.#runTrial();
    }
  }

  #doubt(): void {
    this.#trialsLeft = TRIALS_TO_PASS;
    this.#doubtCount += 1;
  }

  /** Never rejects. */
  async #runTrial(): Promise<void> {
    const { fileSystem, logs, watch } = this.#options;
    const doubtCount = this.#doubtCount;
    this.#isRunning = true;
    try {
      await watch?.timeTrial((step) => runTrialSteps(fileSystem, logs.path, step));
    } catch (error) {
      if (error instanceof FileError && failureCodes.has(error.code)) {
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
}

/** Returns the system's name of the error, such as `EIO`. A path would not belong into the metadata. */
function nameOf({ cause, code }: FileError): string {
  const name: unknown =
    code === "STORAGE_FULL" || code === "TOO_MANY_OPEN_FILES" ? code : Object(cause).code;
  return typeof name === "string" && name.length <= DISK_ERROR_BYTES_MAX ? name : code;
}
