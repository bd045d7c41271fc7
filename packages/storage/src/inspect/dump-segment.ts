// Looking into a segment's files without changing anything: batches, records, index entries. For
// `millrace log dump`.

import {
  type BatchHeader,
  type DecodedRecord,
  isBatchCrcValid,
  isMillraceError,
  readBatch,
} from "@millrace/protocol";
import type { Compute, FileSystem } from "@millrace/runtime";
import { splitPath } from "@millrace/runtime";
import { parseSegmentFileName } from "../files/segment-name.js";
import { type ScannedBatch, scanBatches } from "../segment/batch-scanner.js";
import { nextBatch } from "../segment/next-batch.js";
import { OffsetIndex } from "../segment/offset-index.js";
import { TimeIndex } from "../segment/time-index.js";
import {
  decodeKafkaProducerSnapshot,
  type KafkaProducerEntry,
} from "../state/kafka-producer-snapshot.js";
import { decodeProducerSnapshot, type ProducerSnapshot } from "../state/producer-snapshot.js";

export const DECOMPRESSED_BYTES_MAX = 1024 * 1024 * 1024;

export interface DumpOptions {
  readonly compute: Compute;
  /** Decode the records too. Default false. */
  readonly records?: boolean | undefined;
  /** Sees what the file holds, in order. False ends the dump. */
  readonly visit: (item: DumpedBatch | DumpedGap) => Promise<boolean>;
}

export interface DumpedBatch {
  readonly kind: "batch";
  readonly position: number;
  readonly header: BatchHeader;
  readonly isCrcValid: boolean;
  /** Empty unless asked for, or when they cannot be read (then `problem` has the cause). */
  readonly records: readonly DecodedRecord[];
  readonly problem: string | undefined;
}

/** Bytes that are no batch, up to the next undamaged one or the end of the file. */
export interface DumpedGap {
  readonly kind: "gap";
  readonly position: number;
  readonly sizeBytes: number;
  readonly problem: string;
}

/**
 * Shows a `.log` file as it is, without asking what should be in it: one of Apache Kafka, or a copy
 * without the files that lay beside it. `verifyDirectory` judges.
 */
export async function dumpSegment(
  fileSystem: FileSystem,
  path: string,
  options: DumpOptions,
): Promise<void> {
  const { compute, visit } = options;
  const file = await fileSystem.open(path, "read");
  try {
    const size = await file.size();
    let position = 0;
    let expectedOffset = baseOffsetOf(path);
    let isWanted = true;
    while (isWanted && position < size) {
      const end = await scanBatches({
        file,
        from: position,
        to: size,
        wholeBatches: true,
        visit: async (batch) => {
          expectedOffset = batch.header.lastOffset + 1;
          isWanted = await visit(await describe(batch, options));
          return isWanted;
        },
      });
      if (end.problem === undefined) {
        return;
      }
      const bad = { file, compute, size, position: end.position, expectedOffset };
      position = (await nextBatch(bad))?.position ?? size;
      const sizeBytes = position - end.position;
      const { problem } = end;
      isWanted = await visit({ kind: "gap", position: end.position, sizeBytes, problem });
    }
  } finally {
    await file.close();
  }
}

/** The entries of an `.index` file: last offset of a batch and where it begins. */
export async function dumpOffsetIndex(
  fileSystem: FileSystem,
  path: string,
): Promise<{ lastOffset: number; position: number }[]> {
  const index = new OffsetIndex(baseOffsetOf(path), await fileSystem.readFile(path));
  return Array.from({ length: index.entryCount }, (_, entry) => index.at(entry));
}

/** The entries of a `.timeindex` file. */
export async function dumpTimeIndex(
  fileSystem: FileSystem,
  path: string,
): Promise<{ timestamp: number; offset: number }[]> {
  const index = new TimeIndex(baseOffsetOf(path), await fileSystem.readFile(path));
  return Array.from({ length: index.entryCount }, (_, entry) => index.at(entry));
}

/** Returns the content of Kafka's `.snapshot` file; undefined when it is corrupt. */
export async function dumpKafkaProducerSnapshot(
  fileSystem: FileSystem,
  path: string,
  compute: Pick<Compute, "crc32c">,
): Promise<readonly KafkaProducerEntry[] | undefined> {
  return decodeKafkaProducerSnapshot(await fileSystem.readFile(path), compute);
}

/** Returns the content of a `.producer-state` file; undefined when it is corrupt. */
export async function dumpProducerSnapshot(
  fileSystem: FileSystem,
  path: string,
  compute: Pick<Compute, "crc32c">,
): Promise<ProducerSnapshot | undefined> {
  return decodeProducerSnapshot(await fileSystem.readFile(path), compute);
}

async function describe(batch: ScannedBatch, options: DumpOptions): Promise<DumpedBatch> {
  const { header, position, window, windowAt } = batch;
  const { compute } = options;
  const bytes = window.subarray(windowAt, windowAt + header.sizeBytes);
  const isCrcValid = isBatchCrcValid(bytes, 0, compute);
  const dumped = { kind: "batch", position, header, isCrcValid } as const;
  if (!isCrcValid) {
    return { ...dumped, records: [], problem: "the CRC is wrong" };
  }
  if (options.records !== true) {
    return { ...dumped, records: [], problem: undefined };
  }
  try {
    const limits = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    return { ...dumped, records: [...(await readBatch(bytes, 0, limits))], problem: undefined };
  } catch (error) {
    if (isMillraceError(error)) {
      return { ...dumped, records: [], problem: error.reason };
    }
    throw error;
  }
}

/**
 * Indexes hold relative offsets: the file's name holds their base. A file of another name counts
 * from 0.
 */
function baseOffsetOf(path: string): number {
  return parseSegmentFileName(splitPath(path).name)?.baseOffset ?? 0;
}
