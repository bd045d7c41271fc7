// Where a log's producer snapshots are kept: two, the newest and the one before. Written when the
// log rolls, when it closes, and after every 64 MiB, so that a start replays little. Failing to
// write one is no fault: the log has it all. Beside each that holds a producer stands the same in
// Kafka's format, for Kafka's tools; nothing here reads it.

import type { Compute, FileSystem } from "@millrace/runtime";
import { readIfPresent, removeIfPresent, replaceFile } from "../files/files.js";
import {
  KAFKA_SNAPSHOT_SUFFIX,
  PRODUCER_SNAPSHOT_SUFFIX,
  parseSegmentFileName,
  segmentFileName,
} from "../files/segment-name.js";
import { encodeKafkaProducerSnapshot } from "./kafka-producer-snapshot.js";
import {
  decodeProducerSnapshot,
  encodeProducerSnapshot,
  type ProducerSnapshot,
} from "./producer-snapshot.js";
import type { ProducerState } from "./producer-state.js";

const SNAPSHOTS_KEPT = 2;
/** A snapshot is due after this many bytes, which bounds what a start replays. */
export const SNAPSHOT_INTERVAL_BYTES = 64 * 1024 * 1024;

export interface SnapshotLocation {
  readonly fileSystem: FileSystem;
  readonly compute: Pick<Compute, "crc32c">;
  readonly directory: string;
}

/** @param offset where the log ended when the producers stood as given */
export async function storeProducerSnapshot(
  location: SnapshotLocation,
  offset: number,
  producers: ProducerState,
): Promise<void> {
  const { fileSystem, directory } = location;
  const transactions = producers.transactions.snapshot();
  const snapshot = { offset, producers: [...producers.entries()], transactions };
  await replaceFile(fileSystem, {
    directory,
    name: segmentFileName(offset, PRODUCER_SNAPSHOT_SUFFIX),
    content: encodeProducerSnapshot(snapshot, location.compute),
  });
  if (producers.size > 0) {
    await replaceFile(fileSystem, {
      directory,
      name: segmentFileName(offset, KAFKA_SNAPSHOT_SUFFIX),
      content: encodeKafkaProducerSnapshot(snapshot, location.compute),
    });
  }
  const offsets = await listSnapshots(location);
  for (const old of offsets.slice(0, -SNAPSHOTS_KEPT)) {
    await removeSnapshot(location, old);
  }
}

/** The newest undamaged one of `snapshots` at or before `endOffset`. */
export async function loadProducerSnapshot(
  location: SnapshotLocation,
  endOffset: number,
  snapshots: readonly number[],
): Promise<ProducerSnapshot | undefined> {
  for (const offset of [...snapshots].reverse()) {
    const bytes =
      offset <= endOffset
        ? await readIfPresent(location.fileSystem, path(location, offset))
        : undefined;
    const snapshot =
      bytes === undefined ? undefined : decodeProducerSnapshot(bytes, location.compute);
    if (snapshot?.offset === offset) {
      return snapshot;
    }
  }
  return undefined;
}

/**
 * After the log's end was cut: later snapshots know batches that are no more. Durable when it
 * resolves.
 * @returns the offsets of those that stay, in order
 */
export async function removeSnapshotsBeyond(
  location: SnapshotLocation,
  endOffset: number,
  names?: readonly string[],
): Promise<readonly number[]> {
  const offsets = await listSnapshots(location, names);
  const beyond = offsets.filter((offset) => offset > endOffset);
  for (const offset of beyond) {
    await removeSnapshot(location, offset);
  }
  if (beyond.length > 0) {
    await location.fileSystem.syncDirectory(location.directory);
  }
  return offsets.filter((offset) => offset <= endOffset);
}

/** @param names the directory's entries, if the caller has just listed them */
async function listSnapshots(
  { directory, fileSystem }: SnapshotLocation,
  names?: readonly string[],
): Promise<number[]> {
  return (names ?? (await fileSystem.readDirectory(directory)).map(({ name }) => name))
    .map(parseSegmentFileName)
    .filter((name) => name?.suffix === PRODUCER_SNAPSHOT_SUFFIX)
    .map((name) => name?.baseOffset ?? 0)
    .sort((left, right) => left - right);
}

/** Ours last: as long as it is there, a removal that a crash cut short is found again. */
async function removeSnapshot(location: SnapshotLocation, offset: number): Promise<void> {
  const { fileSystem, directory } = location;
  await removeIfPresent(
    fileSystem,
    `${directory}/${segmentFileName(offset, KAFKA_SNAPSHOT_SUFFIX)}`,
  );
  await removeIfPresent(fileSystem, path(location, offset));
}

function path(location: SnapshotLocation, offset: number): string {
  return `${location.directory}/${segmentFileName(offset, PRODUCER_SNAPSHOT_SUFFIX)}`;
}
