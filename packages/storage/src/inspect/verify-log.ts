// One look at one partition's files: every batch with its records, offsets and epochs, all
// indexes, snapshots, and what belongs there and is gone.

import { isMillraceError, readBatch } from "@millrace/protocol";
import { splitPath } from "@millrace/runtime";
import { readTextIfPresent } from "../files/files.js";
import {
  EPOCH_CHECKPOINT_FILE,
  LOG_SUFFIX,
  PARTITION_METADATA_FILE,
  REMOVAL_CHECKPOINT_FILE,
  SWAP_SUFFIX,
  segmentFileName,
} from "../files/segment-name.js";
import {
  decodeEpochCheckpoint,
  decodePartitionMetadata,
  decodeRemovalCheckpoint,
} from "../files/text-checkpoints.js";
import type { ScannedBatch } from "../segment/batch-scanner.js";
import { SegmentIndexes } from "../segment/segment-indexes.js";
import { IndexCheck } from "./index-check.js";
import {
  type DirectoryAtRest,
  type InspectRuntime,
  type LogAtRest,
  missingFront,
  openLogAtRest,
  type SurveyedSegment,
  surveyLogSegment,
} from "./log-at-rest.js";
import { NamesCheck } from "./verify-names.js";
import { verifySnapshots } from "./verify-snapshots.js";

const checkpoints = [
  [EPOCH_CHECKPOINT_FILE, decodeEpochCheckpoint],
  [REMOVAL_CHECKPOINT_FILE, decodeRemovalCheckpoint],
] as const;

const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

export interface Finding {
  /**
   * `damage`: what was durable is not there. `torn`: an interrupted write at the end, which the
   * next start cuts. `hint`: something that the next start puts right.
   */
  readonly severity: "damage" | "torn" | "hint";
  readonly path: string;
  /** In the file; undefined when it is about all of it. */
  readonly position: number | undefined;
  /** The first offset that it is about, where one can be told. */
  readonly offset: number | undefined;
  readonly problem: string;
}

export interface VerifiedLog {
  /** Its name in the data directory. */
  readonly directory: string;
  readonly segments: number;
  readonly batches: number;
  readonly records: number;
  readonly sizeBytes: number;
  /** -1: it holds no batch. */
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export interface LogVerifierOptions {
  readonly runtime: InspectRuntime;
  /** The partition's. */
  readonly directory: string;
  readonly offsets: DirectoryAtRest;
  /**
   * Called with the number of bytes read since the last call. An error that it throws ends the
   * work.
   */
  readonly onProgress: (bytes: number) => void;
}

export class LogVerifier {
  readonly findings: Finding[] = [];
  readonly #options: LogVerifierOptions;
  readonly #names = new NamesCheck((severity, path, problem) => this.#add(severity, path, problem));
  #segments = 0;
  #batches = 0;
  #records = 0;
  #sizeBytes = 0;
  #firstOffset = -1;
  #lastOffset = -1;

  constructor(options: LogVerifierOptions) {
    this.#options = options;
  }

  /** Undefined for a directory whose creation was interrupted: nothing was promised of it. */
  async run(): Promise<VerifiedLog | undefined> {
    const { directory, offsets, runtime } = this.#options;
    const log = await openLogAtRest(runtime, directory, offsets);
    const { name } = splitPath(directory);
    if (log.isMissing && !offsets.names.has(name)) {
      return undefined;
    }
    if (log.isMissing) {
      this.#add("damage", directory, `the log is missing; it ended at offset ${log.recoveryPoint}`);
    } else {
      await this.#verify(log);
    }
    return {
      directory: name,
      segments: this.#segments,
      batches: this.#batches,
      records: this.#records,
      sizeBytes: this.#sizeBytes,
      firstOffset: this.#firstOffset,
      lastOffset: this.#lastOffset,
    };
  }

  async #verify(log: LogAtRest): Promise<void> {
    const { directory, runtime } = this.#options;
    const names = await runtime.fileSystem.readDirectory(directory);
    const swap = names.find(({ name }) => name.endsWith(LOG_SUFFIX + SWAP_SUFFIX));
    if (swap !== undefined) {
      // Half of the old segments may be gone: what would be missing now is there after the next
      // start.
      const problem =
        "a stop interrupted a compaction; the next start finishes it, and then the log can be verified";
      this.#add("hint", `${directory}/${swap.name}`, problem);
      return;
    }
    await this.#verifyStateFiles();
    await this.#names.open(
      runtime,
      directory,
      names.map(({ name }) => name),
    );
    const missing = missingFront(log);
    if (missing !== undefined) {
      const problem = `the segments from offset ${missing.from} to ${missing.to} are missing`;
      this.#add("damage", directory, problem, { offset: missing.from });
    }
    for (const index of log.bases.keys()) {
      await this.#verifySegment(log, index);
    }
    if (
      log.quarantine !== undefined &&
      !this.findings.some(({ severity }) => severity === "damage")
    ) {
      this.#add(
        "damage",
        directory,
        `it is quarantined, since damage was found before: ${log.quarantine}`,
      );
    }
  }

  async #verifyStateFiles(): Promise<void> {
    const { directory, runtime } = this.#options;
    const { fileSystem } = runtime;
    const metadataPath = `${directory}/${PARTITION_METADATA_FILE}`;
    const metadata = await readTextIfPresent(fileSystem, metadataPath);
    if (metadata === undefined || decodePartitionMetadata(metadata) === undefined) {
      this.#add("hint", metadataPath, "missing or damaged");
    }
    for (const [name, decode] of checkpoints) {
      const text = await readTextIfPresent(fileSystem, `${directory}/${name}`);
      if (text !== undefined && decode(text) === undefined) {
        this.#add("hint", `${directory}/${name}`, "damaged");
      }
    }
    for (const { file, severity, problem } of await verifySnapshots(runtime, directory)) {
      this.#add(severity, `${directory}/${file}`, problem);
    }
  }

  async #verifySegment(log: LogAtRest, index: number): Promise<void> {
    const { onProgress, runtime } = this.#options;
    const baseOffset = log.bases[index] ?? 0;
    const isLast = index === log.bases.length - 1;
    const place = { ...runtime, directory: log.directory, baseOffset };
    const indexes = await SegmentIndexes.load(place);
    const check = indexes && new IndexCheck(indexes);
    const path = `${log.directory}/${segmentFileName(baseOffset, LOG_SUFFIX)}`;
    const segment = await surveyLogSegment(runtime, log, {
      index,
      visit: async (batch) => {
        check?.see(batch);
        this.#count(batch);
        const problem = await this.#contentProblem(batch);
        if (problem !== undefined) {
          const { position, header } = batch;
          this.#add("damage", path, problem, { position, offset: header.baseOffset });
        }
        onProgress(batch.header.sizeBytes);
        return undefined;
      },
    });
    this.#segments++;
    this.#sizeBytes += segment.sizeBytes;
    this.#tellSurvey(segment);
    if (!isLast && indexes?.logBytes !== segment.sizeBytes) {
      const name = path.slice(0, -LOG_SUFFIX.length);
      this.#add("hint", name, "the indexes are missing, damaged or of another segment");
    } else if (check?.end() !== undefined) {
      const problem = `an index is wrong: ${check.end()}. Stop the broker and delete the segment's .index-state file: the indexes are built again`;
      this.#add("damage", path.slice(0, -LOG_SUFFIX.length), problem);
    }
  }

  #count({ header }: ScannedBatch): void {
    this.#batches++;
    this.#records += header.recordCount;
    this.#firstOffset = this.#firstOffset < 0 ? header.baseOffset : this.#firstOffset;
    this.#lastOffset = header.lastOffset;
  }

  /** One walk over the records, decompressed when need be; nothing looks at keys and values. */
  async #contentProblem({ window, windowAt, header }: ScannedBatch): Promise<string | undefined> {
    const { compute } = this.#options.runtime;
    const bytes = window.subarray(windowAt, windowAt + header.sizeBytes);
    try {
      const batch = await readBatch(bytes, 0, {
        compute,
        maxDecompressedBytes: DECOMPRESSED_BYTES_MAX,
      });
      for (const _ of batch) {
        // A record that does not fit throws.
      }
      await this.#names.see(batch);
      return undefined;
    } catch (error) {
      if (isMillraceError(error)) {
        return `its records cannot be read: ${error.reason}`;
      }
      throw error;
    }
  }

  #tellSurvey({ path, survey }: SurveyedSegment): void {
    const { damaged, torn } = survey;
    for (const { from, baseOffset, problem } of damaged) {
      this.#add("damage", path, problem, { position: from, offset: baseOffset });
    }
    if (torn !== undefined) {
      const problem = `a write was interrupted, the next start cuts it off: ${torn.problem}`;
      this.#add("torn", path, problem, { position: torn.at });
    }
  }

  #add(
    severity: Finding["severity"],
    path: string,
    problem: string,
    at: { readonly position?: number; readonly offset?: number } = {},
  ): void {
    this.findings.push({ severity, path, position: at.position, offset: at.offset, problem });
  }
}
