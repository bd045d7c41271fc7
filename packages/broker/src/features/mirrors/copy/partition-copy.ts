// One mirrored partition during one leadership of this broker. Its position is its log's end.
//
// After any interruption the first fetch begins one batch early, and that batch must equal the
// log's last one. This finds a source that lost records and wrote others in their place, whatever
// its leader epochs say.

import { type MirroredTopic, mirroredTopics, mirrorsOf, roleOf } from "@millrace/controller";
import {
  type BatchHeader,
  batchHeaders,
  deleteHorizonMs,
  MillraceError,
  type NodeId,
  readBatchHeader,
} from "@millrace/protocol";
import { appendCopies } from "../../../partitions/appending/append-copies.js";
import type { Partition } from "../../../partitions/partition.js";
import { demandSuccess } from "../../cluster-requests.js";
import { isCopying } from "../phases.js";
import { fault, startOver } from "../problems.js";
import type { MirrorBroker } from "../services.js";
import type {
  FetchedPartition,
  SourceTopic,
  SourceView,
  WantedPartition,
} from "../sources/source.js";
import { partitionName } from "../topics.js";
import { LagMeter } from "../workers/lag.js";
import { endTransactions } from "./end-transactions.js";
import { isPurged } from "./purged-topics.js";

/** A source may need this long for the download of tiered records. */
const STALLED_MS = 10_000;

export interface Route {
  readonly leaderId: NodeId;
  readonly leaderEpoch: number;
  readonly topicId: string;
  isVerified: boolean;
}

/** A fetch, with the state in which it was sent. */
export interface SentFetch extends WantedPartition {
  readonly route: Route;
  readonly endOffset: number;
}

const mismatch = (baseOffset: number): MillraceError =>
  fault("diverged", `the source's batch at offset ${baseOffset} is not the mirror's`);

export class PartitionCopy {
  readonly partition: Partition;
  readonly name: string;
  readonly lag = new LagMeter();
  /** The source's leader; undefined until `follow` has found it. */
  route: Route | undefined;
  /** Why the logs differ. The copier stores it, since the evidence may be compacted later. */
  divergence: string | undefined;
  /** The source's last leader epoch in which the logs were found to agree. */
  comparedEpoch = -1;
  /** The source's epoch of the copy's last batch. A source forgets the epochs that have no records. */
  lastBatchEpoch = -1;
  readonly #broker: MirrorBroker;
  readonly #leaderEpoch: number;
  #sourceStartOffset = 0;
  /** A later start of the source, which counts once the records before `endOffset` are replicated here. */
  #nextStart: { readonly offset: number; readonly endOffset: number } | undefined;
  /** The end of the records that a stream application purged before they were copied. */
  #purgedTo = 0;
  /** Since when the source has sent none of the records that it has. */
  #withheldSinceMs: number | undefined;

  constructor(broker: MirrorBroker, partition: Partition) {
    this.partition = partition;
    this.name = partitionName(partition);
    this.#broker = broker;
    this.#leaderEpoch = partition.leaderEpoch;
  }

  /** The leadership has ended. */
  get isOver(): boolean {
    const { isLeading, isRemoved, leaderEpoch } = this.partition;
    return !isLeading || isRemoved || leaderEpoch !== this.#leaderEpoch;
  }

  /** The topic's entry while records may be appended. A promotion relies on this check. */
  get #entry(): MirroredTopic | undefined {
    const { image } = this.#broker.controller;
    const entry = mirroredTopics(image).get(this.partition.topicId);
    const mirror = entry && mirrorsOf(image).get(entry.mirror);
    const isOpen = entry?.phase === "copying" && mirror !== undefined && isCopying(mirror);
    const isSound = (this.divergence ?? entry?.divergence) === null;
    return isOpen && isSound && !this.isOver ? entry : undefined;
  }

  get #firstOffset(): number {
    return Math.max(this.#entry?.starts[this.partition.partition] ?? 0, this.#purgedTo);
  }

  /**
   * Takes the source's description of the topic, and sets the route.
   * @throws MillraceError why the partition cannot follow
   */
  async follow(view: SourceView): Promise<void> {
    const { log, logStartOffset, partition, topic } = this.partition;
    const source = view.topics.get(topic);
    checkSourceTopic(topic, this.#entry, source);
    const nowMs = this.#broker.runtime.clock.nowMs();
    if (partition >= source.partitions.length) {
      // The old source got this partition after the promotion. The reversal has emptied it.
      this.lag.observe(0, 0, nowMs);
      return;
    }
    const found = source.partitions[partition];
    if (found === undefined) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", "its leader on the source does not respond");
    }
    const { endOffset, leaderEpoch, leaderId, startOffset } = found;
    const position = Math.max(log.logEndOffset, this.#firstOffset);
    if (endOffset < position) {
      throw fault(
        "diverged",
        `the source has lost records: it ends at offset ${endOffset}, and the mirror at ${position}; ${startOver(topic)}`,
      );
    }
    if (endOffset > position) {
      // Equal ends prove nothing before the batches were compared.
      this.lag.observe(position, endOffset, nowMs);
    }
    // Each marker takes one of the purged offsets.
    const hasRoom = position + log.producers.transactions.open.size <= startOffset;
    if (startOffset > position && hasRoom && isPurged(view, topic) && this.#entry !== undefined) {
      await endTransactions(this.partition, this.#broker.runtime);
      this.#purgedTo = startOffset;
    } else if (startOffset > position) {
      throw fault(
        "trimmed",
        `the source deleted offsets ${position} to ${startOffset - 1} before they were copied; ${startOver(topic)}`,
      );
    }
    const hasOverlap = log.logEndOffset > Math.max(startOffset, logStartOffset, this.#firstOffset);
    this.route = { leaderId, leaderEpoch, topicId: source.topicId, isVerified: !hasOverlap };
  }

  /** Returns the next fetch; undefined while the partition takes no records. */
  ask(): SentFetch | undefined {
    const { route } = this;
    if (route === undefined || this.#entry === undefined) {
      return undefined;
    }
    const { log, partition, topic } = this.partition;
    const endOffset = log.logEndOffset;
    const offset = route.isVerified ? Math.max(endOffset, this.#firstOffset) : endOffset - 1;
    const { leaderEpoch, topicId } = route;
    return { topic, topicId, partition, offset, leaderEpoch, route, endOffset };
  }

  /**
   * Appends a response's records. Returns false if the response proves nothing.
   * @throws MillraceError the source's error, the log's refusal, or a divergence
   */
  async take(asked: SentFetch, fetched: FetchedPartition): Promise<boolean> {
    demandSuccess([fetched]);
    const { highWatermark, logStartOffset, records } = fetched;
    const { partition } = this;
    if (highWatermark < asked.endOffset) {
      throw new MillraceError("OFFSET_NOT_AVAILABLE", "the source is behind the mirror");
    }
    asked.route.isVerified ||= await this.#verify(asked, records);
    if (asked.route.isVerified) {
      this.comparedEpoch = Math.max(this.comparedEpoch, asked.leaderEpoch);
    }
    if (partition.leader?.hasEnoughReplicas === false) {
      throw new MillraceError("NOT_ENOUGH_REPLICAS", "too few replicas are in sync here");
    }
    const isCurrent = this.route === asked.route && partition.log.logEndOffset === asked.endOffset;
    if (!isCurrent || !asked.route.isVerified || this.#entry === undefined) {
      return false;
    }
    const { runtime } = this.#broker;
    // An empty source may begin above 0, and the mirror must continue there after a promotion.
    const fillTo = highWatermark === asked.offset ? highWatermark : 0;
    const epoch = appendCopies(partition, records, { runtime, fillTo, mismatch });
    this.lastBatchEpoch = epoch ?? this.lastBatchEpoch;
    // A job whose steps are trimmed would start afresh without its gap, which lies at the log's end (ADR 75).
    if (roleOf(this.#broker.controller.image, partition.topicId)?.role !== "steps") {
      this.#sourceStartOffset = logStartOffset;
    } else if (logStartOffset > this.#sourceStartOffset) {
      this.#nextStart ??= { offset: logStartOffset, endOffset: highWatermark };
    }
    const position = Math.max(partition.log.logEndOffset, this.#firstOffset);
    this.lag.observe(position, highWatermark, runtime.clock.nowMs());
    return true;
  }

  /**
   * Returns a fault if the source keeps responding without its next records.
   * @param hadRoom whether no other partition's records came first in the response
   */
  stall(
    { offset }: SentFetch,
    fetched: FetchedPartition,
    hadRoom: boolean,
  ): MillraceError | undefined {
    const nowMs = this.#broker.runtime.clock.monotonicMs();
    if (fetched.records.length > 0 || fetched.highWatermark <= offset) {
      this.#withheldSinceMs = undefined;
    } else if (hadRoom) {
      this.#withheldSinceMs ??= nowMs;
    }
    return nowMs - (this.#withheldSinceMs ?? nowMs) < STALLED_MS
      ? undefined
      : fault(
          "stalled",
          `the source has records from offset ${offset} on, but sends none: check its health, and its object store if the topic is tiered`,
        );
  }

  /** Deletes the records that the source has deleted, as far as they are replicated here. */
  async trim(): Promise<void> {
    const { highWatermark, holds, logStartOffset, wholeLog } = this.partition;
    if (this.#nextStart !== undefined && this.#nextStart.endOffset <= highWatermark) {
      [this.#sourceStartOffset, this.#nextStart] = [this.#nextStart.offset, undefined];
    }
    const endOffset = Math.min(highWatermark, holds.rewindPoint?.startOffset ?? highWatermark);
    const offset = Math.min(Math.max(this.#sourceStartOffset, this.#firstOffset), endOffset);
    if (offset > logStartOffset && this.#entry !== undefined && !holds.isHeld) {
      await wholeLog.deleteBefore(offset);
    }
  }

  /** Returns false if the response had no room for the batch. */
  async #verify({ endOffset, offset }: SentFetch, records: Uint8Array): Promise<boolean> {
    const [first] = batchHeaders(records);
    // Compaction may have removed the batch from the source.
    if (first === undefined || first.header.baseOffset > offset) {
      return first !== undefined;
    }
    const range = { offset, endOffset, maxBytes: 1, minOneBatch: true };
    const { chunks, release } = await this.partition.wholeLog.read(range);
    const own = chunks[0] && readBatchHeader(chunks[0]);
    release?.();
    if (own !== undefined && !isSameBatch(own, first.header)) {
      throw mismatch(own.baseOffset);
    }
    return own !== undefined;
  }
}

/** @throws MillraceError if the source lacks the topic that the mirror began with */
export function checkSourceTopic(
  name: string,
  entry: MirroredTopic | undefined,
  source: SourceTopic | undefined,
): asserts source is SourceTopic {
  if (source === undefined) {
    throw fault(
      "deleted",
      `the source has no topic ${name}, or the mirror's login may not read it; the copy stays, and may be the only one of its records`,
    );
  }
  if (entry !== undefined && source.topicId !== entry.sourceTopicId) {
    throw fault("recreated", `the source re-created topic ${name}; ${startOver(name)}`);
  }
}

const isCleaned = (header: BatchHeader): boolean =>
  header.recordCount <= header.lastOffsetDelta || deleteHorizonMs(header) !== undefined;

/** Returns whether two batches with a common offset can be copies of one original. */
function isSameBatch(one: BatchHeader, other: BatchHeader): boolean {
  if (one.recordCount === 0 || other.recordCount === 0) {
    return true;
  }
  // Compaction changes the CRC, and keeps these fields.
  const fields = ["baseOffset", "lastOffset", "producerId", "baseSequence"] as const;
  return (
    fields.every((field) => one[field] === other[field]) &&
    (one.crc === other.crc || isCleaned(one) || isCleaned(other))
  );
}
