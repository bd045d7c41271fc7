// One reader's position in one partition. It searches up to its feed's end, and waits there until the
// feed has a record for it. A read ends with its report, and the client then adds the next one.

import { isTopicReplaced } from "@millrace/controller";
import {
  type BatchHeader,
  isMillraceError,
  MillraceError,
  type Offset,
  REPLACED_NOTE,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { Needs } from "../../../broker-services.js";
import type { Partition } from "../../../partitions/partition.js";
import { divergence } from "../../../replication/follower-step.js";
import type { Access } from "../../../security/access.js";
import { itemError } from "../../../util/wire-error.js";
import { eventsIn, type KeySet } from "../log/key-records.js";
import { KeySearch, type SearchStep } from "../log/key-search.js";
import type { KeyFigures } from "../log/key-target.js";
import type { FeedReader, KeyFeed } from "./key-feed.js";
import type { KeyFeeds } from "./key-feeds.js";

/** The other reads of a session wait at most this long for one whose index is being built. */
const INDEX_TIMEOUT_MS = 500;
/** A response leaves after this much was scanned, so that quotas can slow the reader. */
const SCANNED_BYTES_MAX = new Budget("keys.live.scan.bytes", 8 * 1024 * 1024);
/** One read takes no more of a response, so that a reader which is behind leaves room for others. */
const READ_BYTES_MAX = new Budget("keys.live.read.bytes", 1024 * 1024);

export type LiveServices = Needs<
  "capacity" | "config" | "controller" | "partitions" | "quotas" | "runtime"
> & {
  readonly feeds: KeyFeeds;
  readonly keyFigures: KeyFigures;
};

type Wanted = RequestOf<"fetchKeys">["reads"][number];
type Report = ResponseOf<"fetchKeys">["reads"][number];

/** The response that a pass over the reads fills. */
export class Reports {
  readonly reads: Report[] = [];
  readonly records: Uint8Array[] = [];
  readonly access: Access;
  roomBytes: number;
  scannedBytes = 0;

  constructor(access: Access, roomBytes: number) {
    this.access = access;
    this.roomBytes = roomBytes;
  }

  get isFull(): boolean {
    return this.roomBytes <= 0 || this.scannedBytes >= SCANNED_BYTES_MAX.limit;
  }
}

export interface ReadOwner {
  readonly broker: LiveServices;
  /** The read has stopped waiting, and needs another `advance`. */
  onWoken(read: LiveRead): void;
}

export class LiveRead implements FeedReader {
  readonly keys: KeySet;
  readonly wanted: Wanted;
  /** Whether the read reports at its next `advance`, with or without records. */
  isDue = false;
  readonly #owner: ReadOwner;
  readonly #isCommitted: boolean;
  #position: Offset;
  #feed: KeyFeed | undefined;
  #isWaiting = false;
  /** The batch at the position, if its transaction is open. */
  #blockedBy: BatchHeader | undefined;
  #recordsLength = 0;

  constructor(owner: ReadOwner, wanted: Wanted, keys: KeySet, isCommitted: boolean) {
    this.#owner = owner;
    this.wanted = wanted;
    this.keys = keys;
    this.#isCommitted = isCommitted;
    this.#position = wanted.fetchOffset;
  }

  wake(offset: Offset): void {
    this.#passTo(offset);
    this.#owner.onWoken(this);
  }

  /** Ends the wait at the position that the feed has reached. Returns false if it was not waiting. */
  stopWaiting(): boolean {
    if (!this.#isWaiting || this.#feed === undefined) {
      return false;
    }
    this.#feed.remove(this);
    this.#passTo(this.#feed.endOffset);
    return true;
  }

  /** Resolves to true if it has added its report, and to false if it waits. */
  async advance(reports: Reports): Promise<boolean> {
    try {
      const feed = this.#open(reports);
      if (feed === undefined) {
        return true;
      }
      this.#blockedBy = undefined;
      while (
        this.#position < feed.endOffset &&
        this.#blockedBy === undefined &&
        !this.#isFull(reports)
      ) {
        const step = feed.recent(this.keys, this.#position) ?? (await this.#search(feed));
        this.#take(step, feed, reports);
      }
      if (this.#mayWait(feed)) {
        const { awaitedOffset } = this.wanted;
        this.#isWaiting = true;
        feed.add(this, this.#blockedBy ?? (awaitedOffset < 0 ? undefined : awaitedOffset));
        return false;
      }
      reports.reads.push(this.#progress(feed.log.partition));
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
      reports.reads.push({ ...this.#nothing, ...itemError(error) });
    }
    return true;
  }

  /** Returns undefined if it has reported that the reader's log differs. */
  #open({ access, reads }: Reports): KeyFeed | undefined {
    const { feeds, partitions } = this.#owner.broker;
    const { fetchOffset, lastEpoch, partition: number, topicId } = this.wanted;
    for (const key of this.keys.byName.values()) {
      const forbidden = access.keyProblem(topicId, key);
      if (forbidden !== undefined) {
        throw forbidden;
      }
    }
    if (this.#feed?.failure !== undefined) {
      throw this.#feed.failure.error;
    }
    const partition = partitions.led(topicId, number);
    if (this.#feed?.log.isCurrent !== true) {
      // Only the client's own position can be checked against a log that may have changed.
      this.#position = fetchOffset;
      const end = divergence(partition.wholeLog, { fetchOffset, lastFetchedEpoch: lastEpoch });
      if (end !== undefined) {
        reads.push({
          ...this.#progress(partition),
          isDiverging: true,
          nextOffset: end.endOffset,
          lastEpoch: end.epoch,
        });
        return undefined;
      }
    }
    this.#feed = feeds.of(partition);
    this.#demandPosition(partition);
    return this.#feed;
  }

  async #search({ endOffset, log }: KeyFeed): Promise<SearchStep> {
    const step = await new KeySearch(log, this.keys, INDEX_TIMEOUT_MS).step(
      this.#position,
      endOffset,
    );
    await log.nextTurn();
    log.assertCurrent();
    // The index passes over records that retention has deleted meanwhile.
    this.#demandPosition(log.partition);
    return step;
  }

  #take(step: SearchStep, { log }: KeyFeed, reports: Reports): void {
    const { nextOffset, scannedBytes } = step;
    // A consumer reads all keys of its request, and decides itself which records count.
    const found = this.wanted.keyIndex < 0 ? step.found : eventsIn(step.found, log.partition.topic);
    for (const records of found) {
      const { header } = records.batch;
      this.#position = Math.max(this.#position, header.baseOffset);
      this.#blockedBy = this.#isCommitted && log.isOpen(header) ? header : undefined;
      if (this.#blockedBy !== undefined || this.#isFull(reports)) {
        break;
      }
      if (!this.#isCommitted || !log.isAborted(records.batch)) {
        const bytes = records.encode(log.runtime.compute);
        reports.records.push(bytes);
        reports.roomBytes -= bytes.length;
        this.#recordsLength += bytes.length;
        log.partition.traffic.fetched(bytes.length);
      }
      this.#position = header.lastOffset + 1;
    }
    if (this.#position > (found.at(-1)?.batch.header.lastOffset ?? -1)) {
      this.#position = Math.max(this.#position, nextOffset);
    }
    reports.scannedBytes += scannedBytes;
    this.#owner.broker.keyFigures.scannedBytes += scannedBytes;
  }

  #isFull(reports: Reports): boolean {
    return reports.isFull || this.#recordsLength >= READ_BYTES_MAX.limit;
  }

  #mayWait({ endOffset, isClosed, log }: KeyFeed): boolean {
    const { awaitedOffset, fetchOffset } = this.wanted;
    const isAtEnd = this.#blockedBy !== undefined || this.#position >= endOffset;
    const hasNews =
      this.#recordsLength > 0 ||
      fetchOffset < log.partition.logStartOffset ||
      (awaitedOffset >= 0 && this.#position >= awaitedOffset);
    return isAtEnd && !hasNews && !this.isDue && !isClosed;
  }

  #passTo(offset: Offset): void {
    this.#isWaiting = false;
    if (this.#blockedBy === undefined) {
      this.#position = Math.max(this.#position, offset);
    }
  }

  #demandPosition(partition: Partition): void {
    const problem = partition.offsetProblem(this.#position);
    if (problem !== undefined) {
      throw new MillraceError("OFFSET_OUT_OF_RANGE", problem);
    }
  }

  #progress({ highWatermark, logStartOffset, topicId, wholeLog }: Partition): Report {
    const nextOffset = this.#position;
    const { fetchOffset, lastEpoch: known } = this.wanted;
    const lastEpoch = nextOffset === fetchOffset ? known : wholeLog.epochAt(nextOffset - 1);
    const errorMessage = isTopicReplaced(this.#owner.broker.controller.image, topicId)
      ? REPLACED_NOTE
      : null;
    return Object.assign(this.#nothing, {
      nextOffset,
      lastEpoch,
      highWatermark,
      logStartOffset,
      errorMessage,
    });
  }

  get #nothing(): Report {
    return {
      id: this.wanted.id,
      errorCode: 0,
      recordsLength: this.#recordsLength,
      nextOffset: -1,
      lastEpoch: -1,
      isDiverging: false,
      highWatermark: -1,
      logStartOffset: -1,
      errorMessage: null,
    };
  }
}
