// Writes one snapshot of a state machine: header, records in batches of bounded size, footer. It is
// written beside its place, synced, renamed, and its directory synced: a crash leaves the whole
// snapshot or none. The memory it takes is one batch's, and the event loop turns between any two.

import { RecordBatchBuilder } from "@millrace/protocol";
import type { FileHandle } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import { removeIfPresent, writeFully } from "../files/files.js";
import type { StorageRuntime } from "../storage-config.js";
import {
  footerBatch,
  headerBatch,
  PARTIAL_SUFFIX,
  type SnapshotId,
  snapshotFileName,
} from "./state-snapshot-format.js";

/** A batch is written when it is as large; a record larger than that has a batch of its own. */
const BATCH_BYTES = new Budget("snapshot.batch.bytes", 64 * 1024);

export interface SnapshotRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

export interface WriteSnapshotOptions {
  readonly runtime: Pick<StorageRuntime, "fileSystem" | "compute">;
  readonly directory: string;
  readonly id: SnapshotId;
  /** The timestamp of the last record that the state contains; -1 when there is none. */
  readonly timestampMs: number;
  /** Taken one by one, while the file is written. */
  readonly records: Iterable<SnapshotRecord>;
}

/** Durable when it resolves; when it rejects, nothing is left. Returns the bytes written. */
export function writeSnapshot(options: WriteSnapshotOptions): Promise<number> {
  return writeSnapshotFile(options, (file) => writeBatches(file, options));
}

/** As `writeSnapshot`, with a content of any origin. `write` returns how many bytes it wrote. */
export async function writeSnapshotFile(
  options: Pick<WriteSnapshotOptions, "runtime" | "directory" | "id">,
  write: (file: FileHandle) => Promise<number>,
): Promise<number> {
  const { runtime, directory, id } = options;
  const { fileSystem } = runtime;
  const path = `${directory}/${snapshotFileName(id)}`;
  const partial = path + PARTIAL_SUFFIX;
  await removeIfPresent(fileSystem, partial);
  const file = await fileSystem.open(partial, "createNew");
  let sizeBytes: number;
  try {
    sizeBytes = await write(file);
    await file.sync();
  } catch (error) {
    await file.close().catch(() => undefined);
    // On a full disk what was written would take the space that others wait for.
    await removeIfPresent(fileSystem, partial).catch(() => undefined);
    throw error;
  }
  await file.close();
  await fileSystem.rename(partial, path);
  await fileSystem.syncDirectory(directory);
  return sizeBytes;
}

async function writeBatches(file: FileHandle, options: WriteSnapshotOptions): Promise<number> {
  const { id, timestampMs, records } = options;
  const { compute } = options.runtime;
  const header = headerBatch({ id, timestampMs, compute });
  await writeFully(file, [header], 0);
  let position = header.length;
  let baseOffset = 1;
  let builder = new RecordBatchBuilder({ initialBytes: BATCH_BYTES.limit });
  const writeBatch = async (): Promise<void> => {
    const { recordCount } = builder;
    if (recordCount > 0) {
      const batch = builder.build({ compute, baseOffset, leaderEpoch: id.epoch });
      await writeFully(file, [batch], position);
      position += batch.length;
      baseOffset += recordCount;
      builder = new RecordBatchBuilder({ initialBytes: BATCH_BYTES.limit });
    }
  };
  for (const record of records) {
    const input = { ...record, timestamp: timestampMs };
    if (builder.sizeBytes + RecordBatchBuilder.estimateBytes(input) > BATCH_BYTES.limit) {
      await writeBatch();
    }
    builder.append(input);
  }
  await writeBatch();
  const footer = footerBatch({ id, baseOffset, timestampMs, compute });
  await writeFully(file, [footer], position);
  return position + footer.length;
}
