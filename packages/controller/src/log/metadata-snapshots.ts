// Snapshots of the metadata: when one is due, writing it beside the commands that go on, and
// letting go of the log before it. The newest two are kept, and the log from the older one on, so
// that the newest may be lost without loss.

import { type LeaderEpoch, MillraceError, type Offset } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import {
  type Log,
  type SnapshotId,
  StateSnapshots,
  type StateSnapshotsOptions,
} from "@millrace/storage";
import { freezeImage, imageRecords, type TopicName } from "../image/image-records.js";
import type { MetadataImage } from "../image/metadata-image.js";
import { encodeMetadataRecord, type MetadataRecord } from "../image/metadata-record.js";
import { SNAPSHOT_INTERVAL_BYTES_DEFAULT } from "./metadata-log.js";

const SNAPSHOTS_KEPT = 2;
/** By default, small metadata gets a snapshot after this many bytes of records. */
const INTERVAL_BYTES_MIN = 2 * 1024 * 1024;
/** Removed topics that a snapshot still names. */
const REMOVED_TOPICS_MAX = 10_000;

export interface MetadataSnapshotsOptions {
  readonly runtime: StateSnapshotsOptions["runtime"];
  readonly log: Log;
  /** Kafka's `metadata.log.max.record.bytes.between.snapshots`. */
  readonly maxRecordBytesBetweenSnapshots: number;
}

/** The log position that the image contains. */
export interface SnapshotMoment {
  readonly image: MetadataImage;
  /** Exclusive. */
  readonly endOffset: number;
  readonly leaderEpoch: number;
  /** The timestamp of the last record. */
  readonly timestampMs: number;
}

export class MetadataSnapshots {
  readonly #options: MetadataSnapshotsOptions;
  readonly #logger: Logger;
  readonly #snapshots: StateSnapshots;
  /**
   * Oldest first. Their logs are being removed: after a stop the next start must know that they may
   * go.
   */
  readonly #removedTopics: TopicName[] = [];
  /** The epoch of the last record of each snapshot, by its end offset. */
  readonly #epochs = new Map<Offset, LeaderEpoch>();
  #bytesSinceSnapshot = 0;
  /** The size of the last snapshot that was loaded or written. */
  #snapshotBytes = 0;
  #running: Promise<void> | undefined;

  constructor(options: MetadataSnapshotsOptions) {
    this.#options = options;
    this.#logger = options.runtime.logger;
    const { runtime, log } = options;
    this.#snapshots = new StateSnapshots({ runtime, directory: log.directory });
  }

  /**
   * Hands the batches of the newest undamaged snapshot to `replay`, and returns where it ends; 0:
   * there is none.
   */
  async load(replay: (batches: AsyncIterable<Uint8Array>) => Promise<void>): Promise<Offset> {
    await this.#snapshots.removeUnfinished();
    for (const { endOffset, epoch } of await this.#snapshots.list()) {
      this.#epochs.set(endOffset, epoch);
    }
    const snapshot = await this.#snapshots.openNewest();
    try {
      if (snapshot !== undefined) {
        this.#bytesSinceSnapshot = 0;
        await replay(this.counted(snapshot.batches()));
        this.#snapshotBytes = this.#bytesSinceSnapshot;
        this.#bytesSinceSnapshot = 0;
      }
    } finally {
      await snapshot?.close();
    }
    return snapshot?.id.endOffset ?? 0;
  }

  /**
   * @throws MillraceError `CORRUPT_MESSAGE` when the log does not go on where the newest snapshot
   *   ends
   */
  assertReaches(endOffset: Offset): void {
    const { logStartOffset, flushedOffset } = this.#options.log;
    if (endOffset < logStartOffset || endOffset > flushedOffset) {
      throw new MillraceError(
        "CORRUPT_MESSAGE",
        `the metadata log holds offsets ${logStartOffset} to ${flushedOffset}, the newest undamaged snapshot ends at ${endOffset}`,
      );
    }
  }

  /** The epoch of the last record before `offset`, if a snapshot ends there. */
  epochBefore(offset: Offset): LeaderEpoch | undefined {
    return this.#epochs.get(offset);
  }

  /** The newest one that is whole. */
  async newest(): Promise<SnapshotId | undefined> {
    const snapshot = await this.#snapshots.openNewest();
    await snapshot?.close();
    return snapshot?.id;
  }

  /** For a node that has not the log before it. */
  readPart(
    id: SnapshotId,
    range: { readonly position: number; readonly maxBytes: number },
  ): ReturnType<StateSnapshots["readPart"]> {
    return this.#snapshots.readPart(id, range);
  }

  /** Stores a snapshot of another node beside the log. @throws MillraceError `CORRUPT_MESSAGE` */
  async receive(id: SnapshotId, parts: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#running;
    await this.#snapshots.receive(id, parts);
    this.#epochs.set(id.endOffset, id.epoch);
  }

  /** The log begins at `endOffset` now. */
  async forgetBefore(endOffset: Offset): Promise<void> {
    await this.#snapshots.removeBefore(endOffset);
  }

  /** Forgets all of them: the controller has it all. */
  async removeAll(): Promise<void> {
    await this.#snapshots.removeBefore(Number.POSITIVE_INFINITY);
  }

  /** Counts records that were committed just now. */
  count(bytes: number): void {
    this.#bytesSinceSnapshot += bytes;
  }

  /** Counts records that were there when the log was opened, as they are read. */
  async *counted(batches: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const bytes of batches) {
      this.count(bytes.length);
      yield bytes;
    }
  }

  topicsRemoved(topics: readonly TopicName[]): void {
    // Nothing else of them stays in memory.
    this.#removedTopics.push(
      ...topics.map(({ name, topicId, isInternal }) => ({ name, topicId, isInternal })),
    );
    this.#removedTopics.splice(0, this.#removedTopics.length - REMOVED_TOPICS_MAX);
  }

  /**
   * Begins a snapshot when one is due. `moment` is taken now; what is written of it afterwards does
   * not change.
   */
  takeIfDue(moment: SnapshotMoment): void {
    const isDue = this.#bytesSinceSnapshot >= this.#intervalBytes;
    if (!isDue || this.#running !== undefined) {
      return;
    }
    this.#begin(moment, SNAPSHOTS_KEPT).catch((error: unknown) => {
      // The log has it all; the next one is due after as many bytes again.
      const { endOffset } = moment;
      this.#logger.warn({ endOffset, error }, "a snapshot of the metadata was not finished");
    });
  }

  /**
   * By default, a start replays no more records than the snapshot has, and large metadata is not
   * written over and over. An interval that an operator has set applies as it is.
   */
  get #intervalBytes(): number {
    const maxBytes = this.#options.maxRecordBytesBetweenSnapshots;
    return maxBytes === SNAPSHOT_INTERVAL_BYTES_DEFAULT
      ? Math.min(maxBytes, Math.max(INTERVAL_BYTES_MIN, this.#snapshotBytes))
      : maxBytes;
  }

  /** Writes a snapshot of the next free moment, and deletes the log and all snapshots before it. */
  async replaceHistory(now: () => SnapshotMoment): Promise<void> {
    while (this.#running !== undefined) {
      await this.#running;
    }
    await this.#begin(now(), 1);
  }

  #begin(moment: SnapshotMoment, keptCount: number): Promise<void> {
    this.#bytesSinceSnapshot = 0;
    const { endOffset, leaderEpoch: epoch, timestampMs } = moment;
    const records = imageRecords(freezeImage(moment.image), [...this.#removedTopics]);
    const taken = this.#take({ endOffset, epoch }, { timestampMs, records }, keptCount);
    const end = (): void => {
      this.#running = undefined;
    };
    this.#running = taken.then(end, end);
    return taken;
  }

  /** Waits for the snapshot that is being written. */
  async close(): Promise<void> {
    await this.#running;
  }

  async #take(
    id: { readonly endOffset: number; readonly epoch: number },
    content: { readonly timestampMs: number; readonly records: Iterable<MetadataRecord> },
    keptCount: number,
  ): Promise<void> {
    const { timestampMs } = content;
    const records = encoded(content.records);
    // A snapshot without the log up to it would be no state that ever was on this disk.
    await this.#options.log.whenFlushed(id.endOffset - 1);
    const sizeBytes = await this.#snapshots.write(id, { timestampMs, records });
    this.#snapshotBytes = sizeBytes;
    this.#epochs.set(id.endOffset, id.epoch);
    this.#logger.info({ ...id, sizeBytes }, "metadata snapshot written");
    const oldestKept = (await this.#snapshots.list())[keptCount - 1];
    if (oldestKept !== undefined) {
      await this.#options.log.deleteRecordsBefore(oldestKept.endOffset);
      await this.#snapshots.removeBefore(oldestKept.endOffset);
    }
  }
}

function* encoded(records: Iterable<MetadataRecord>) {
  for (const record of records) {
    yield { key: null, value: encodeMetadataRecord(record) };
  }
}
