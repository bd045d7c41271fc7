// The committed metadata on this node: what the broker reads and follows. It changes only by what
// the metadata log has committed, never by what a controller is about to decide.

import { type StoredRecord, storedRecords } from "@millrace/coordinator";
import { batchHeaders, MillraceError, type Offset } from "@millrace/protocol";
import type { AbortSignalLike, Clock, Compute } from "@millrace/runtime";
import { applyRecord, type NewConfigs } from "./apply.js";
import type { TopicName } from "./image-records.js";
import { emptyImage, type MetadataImage, type MutableMetadataImage } from "./metadata-image.js";
import { decodeMetadataRecord, type MetadataRecord } from "./metadata-record.js";

/**
 * Called after records committed and took effect in the image, before their commands are answered.
 */
export type MetadataListener = (records: readonly MetadataRecord[]) => void;

/** Removed topics that are remembered: what is left of their logs may go. */
const REMOVALS_MAX = 10_000;

/**
 * The partition changes since a node began to follow the log; the state at its start does not
 * count.
 */
export interface PartitionChanges {
  /** Leaders that were elected. */
  elections: number;
  /** A replica fell out of sync, or came back: once for each partition. */
  isrShrinks: number;
  isrExpansions: number;
}

/** The completeness of a node's list of deleted topics. */
export interface RemovalHistory {
  /** The list names every topic that the cluster has ever deleted. */
  isComplete: boolean;
  /** The listed topics whose deletion was not in this node's log at its start. */
  readonly sinceStart: Set<string>;
}

export interface WaitOptions {
  readonly clock: Pick<Clock, "setTimer">;
  /** Ends the wait, as `close` does. */
  readonly signal?: AbortSignalLike;
  /** The wait then ends without the offset. Default: never. */
  readonly timeoutMs?: number;
}

export class MetadataView {
  readonly #image: MutableMetadataImage = emptyImage();
  /** The configuration changes of the records being applied. */
  readonly #newConfigs: NewConfigs = new Set();
  readonly #listeners = new Set<MetadataListener>();
  readonly #removals = new Set<string>();
  readonly #waiting = new Set<() => void>();
  readonly changes: PartitionChanges = { elections: 0, isrShrinks: 0, isrExpansions: 0 };
  readonly removalHistory: RemovalHistory = { isComplete: true, sinceStart: new Set() };
  /** Changes before it are history. */
  countChangesFrom: Offset = 0;
  #endOffset: Offset = 0;
  #isClosed = false;

  /** Live: it changes between events, never during one. */
  get image(): MetadataImage {
    return this.#image;
  }

  /** Exclusive: the image holds everything before it. */
  get endOffset(): Offset {
    return this.#endOffset;
  }

  /** Ids of topics that were deleted, the newest 10,000: what is left of them may go. */
  get removals(): ReadonlySet<string> {
    return this.#removals;
  }

  subscribe(listener: MetadataListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * A record that was there when the log was opened.
   * @throws ProtocolError `CORRUPT_MESSAGE`, `UNSUPPORTED_VERSION`
   */
  replay({ value }: StoredRecord): void {
    this.#apply(decodeMetadataRecord(value ?? new Uint8Array(0)));
  }

  /** Marks the replayed records as the state at this offset. */
  replayedTo(endOffset: Offset): void {
    this.#endOffset = endOffset;
  }

  /**
   * A batch that was committed just now. Returns the topics that it removed.
   * @throws as `replay`, and what a listener throws; the view is then not to be used any more
   */
  follow(batch: Uint8Array, compute: Pick<Compute, "crc32c">): readonly TopicName[] {
    const records: MetadataRecord[] = [];
    for (const { value } of storedRecords(batch, compute)) {
      records.push(decodeMetadataRecord(value ?? new Uint8Array(0)));
    }
    let endOffset = this.#endOffset;
    for (const { header } of batchHeaders(batch)) {
      endOffset = header.lastOffset + 1;
    }
    return this.followRecords(records, endOffset);
  }

  /** As `follow`. @param endOffset where the image stands with them */
  followRecords(records: readonly MetadataRecord[], endOffset: Offset): readonly TopicName[] {
    const isNews = endOffset > this.countChangesFrom;
    this.#newConfigs.clear();
    const removed = records.flatMap((record) => {
      if (isNews) {
        this.#count(record);
        if (record.kind === "removeTopic") {
          this.removalHistory.sinceStart.add(record.body.topicId);
        }
      }
      return this.#apply(record) ?? [];
    });
    this.#endOffset = endOffset;
    for (const listener of this.#listeners) {
      listener(records);
    }
    this.#wake();
    return removed;
  }

  /** Adds to `removals`. */
  remember(topicIds: Iterable<string>): void {
    for (const topicId of topicIds) {
      this.#removals.add(topicId);
      const [oldest] = this.#removals;
      if (this.#removals.size > REMOVALS_MAX && oldest !== undefined) {
        this.#removals.delete(oldest);
        this.removalHistory.sinceStart.delete(oldest);
        this.removalHistory.isComplete = false;
      }
    }
  }

  /**
   * Resolves when the image holds everything before `offset`.
   * @throws MillraceError `NOT_CONTROLLER` when the view is closed; the signal's reason
   */
  async whenAt(offset: Offset, { clock, signal, timeoutMs }: WaitOptions): Promise<void> {
    let isTimeUp = false;
    while (this.#endOffset < offset && !isTimeUp && signal?.aborted !== true && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          timer?.cancel();
          this.#waiting.delete(wake);
          signal?.removeEventListener("abort", wake);
          resolve();
        };
        const timer =
          timeoutMs === undefined
            ? undefined
            : clock.setTimer(timeoutMs, () => {
                isTimeUp = true;
                wake();
              });
        this.#waiting.add(wake);
        signal?.addEventListener("abort", wake, { once: true });
      });
    }
    if (signal?.aborted === true) {
      throw signal.reason;
    }
    if (this.#isClosed) {
      throw new MillraceError("NOT_CONTROLLER", "this node is stopping");
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#listeners.clear();
    this.#wake();
  }

  /** Returns the topic that the record removes. */
  #apply(record: MetadataRecord): TopicName | undefined {
    const topicId = record.kind === "removeTopic" ? record.body.topicId : undefined;
    const removed = topicId === undefined ? undefined : this.#image.topicsById.get(topicId);
    applyRecord(this.#image, record, { newConfigs: this.#newConfigs });
    if (topicId !== undefined) {
      this.remember([topicId]);
    }
    return removed;
  }

  /** To be called before the record takes effect. */
  #count({ body, kind }: MetadataRecord): void {
    if (kind !== "partitionChange") {
      return;
    }
    const { isr, leader, leaderEpoch, partition, topicId } = body;
    const before = this.#image.topicsById.get(topicId)?.partitions[partition];
    const former = before?.isr ?? [];
    const { changes } = this;
    changes.elections += leader !== -1 && leaderEpoch !== before?.leaderEpoch ? 1 : 0;
    changes.isrShrinks += former.some((nodeId) => !isr.includes(nodeId)) ? 1 : 0;
    changes.isrExpansions += isr.some((nodeId) => !former.includes(nodeId)) ? 1 : 0;
  }

  #wake(): void {
    for (const wake of [...this.#waiting]) {
      wake();
    }
  }
}
