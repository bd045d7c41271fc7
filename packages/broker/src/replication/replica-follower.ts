// A partition's replica on a node that follows: asks for what comes next, and handles each response
// of the leader as follower-step.ts decides.

import {
  errorName,
  isMillraceError,
  type LeaderEpoch,
  MillraceError,
  type NodeId,
  type Offset,
  RECORD_BATCH_HEADER_BYTES,
  type RequestOf,
  type ResponseOf,
  readBatchHeader,
} from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import { Budget } from "@millrace/runtime/internal";
import type { Log } from "@millrace/storage";
import type { ProducerEntries } from "@millrace/storage/internal";
import { followerStep } from "./follower-step.js";
import type { MoveGate } from "./move-gate.js";
import type { ReturnedLog } from "./returned-log.js";

/** The maximum bytes of one partition in one response. */
const FETCH_BYTES_MAX = new Budget("replica.partition.bytes", 1024 * 1024);

export interface ReplicaFollowerOptions {
  readonly log: Log;
  readonly logger: Logger;
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  /** As far as this node knew it before. */
  readonly highWatermark: Offset;
  readonly isInSync: boolean;
  readonly askLocalStart: () => Promise<LocalStart>;
  /** Only a moving replica has one. */
  readonly gate?: MoveGate | undefined;
  /** Whether the replica should stay out of the ISR for now, although it copies the log. */
  readonly delaysJoin?: () => boolean;
  readonly history?: HistoryCheck;
}

/** Decides whether the log may continue with records that the leader has compacted. */
interface HistoryCheck {
  readonly returned: ReturnedLog;
  /** Resolves when this node's metadata is current; undefined if it is already. */
  readonly refreshMetadata: () => Promise<void> | undefined;
}

/** The first offset on the disk of a tiered log's leader, and the producers' state there. */
export interface LocalStart {
  readonly offset: Offset;
  readonly producers: ProducerEntries;
}

type Wanted = RequestOf<"fetch">["partitions"][number];
type PartitionResponse = ResponseOf<"fetch">["partitions"][number];

/**
 * The fetcher's next step for the partition: ask again, or wait because the leader knows the fetch
 * offset. After a refusal it asks again with a delay, and reports the cause.
 */
export type Next = "ask" | "wait" | { readonly refusal: unknown };

export class ReplicaFollower {
  readonly log: Log;
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  readonly gate: MoveGate | undefined;
  /** Fetches beside those that are in sync, and not behind those that catch up. */
  isKeepingUp: boolean;
  /** Its truncation still waits for another node, so `end` cancels it before the log changes. */
  isAskingForStart = false;
  readonly #logger: Logger;
  readonly #askLocalStart: ReplicaFollowerOptions["askLocalStart"];
  readonly #delaysJoin: ReplicaFollowerOptions["delaysJoin"];
  readonly #history: HistoryCheck | undefined;
  /** False once the leader may count on this log, because a delay would then hold up producers. */
  #mayDelayJoin = true;
  #leaderHighWatermark: Offset;
  #leaderStartOffset: Offset = 0;
  #askedOffset: Offset = -1;
  /** The log's end after the last append, which a disk can refuse before the next fetch. */
  #appendedOffset: Offset = -1;
  #truncation: Promise<unknown> | undefined;
  #isDeleting = false;
  #isOver = false;

  constructor(options: ReplicaFollowerOptions) {
    this.log = options.log;
    this.leaderId = options.leaderId;
    this.leaderEpoch = options.leaderEpoch;
    this.gate = options.gate;
    this.isKeepingUp = options.isInSync;
    this.#logger = options.logger;
    this.#askLocalStart = options.askLocalStart;
    this.#delaysJoin = options.delaysJoin;
    this.#history = options.history;
    this.#leaderHighWatermark = options.highWatermark;
  }

  /** As the leader said it last; at most what is flushed here. */
  get highWatermark(): Offset {
    return Math.min(this.#leaderHighWatermark, this.log.flushedOffset);
  }

  /**
   * The truncation in progress, if any; it never rejects. The log has no settled end until then, so
   * the follower neither fetches nor takes a response: either could start another truncation that
   * undoes the work of this one, without end.
   */
  get truncation(): Promise<unknown> | undefined {
    return this.#truncation;
  }

  /**
   * The next start goes on with what is known to be committed. To be called when more is flushed.
   */
  remember(): void {
    this.log.committed.moveTo(this.highWatermark);
    this.#followLogStart();
  }

  /** Whether a full disk took back fetched records. Says so once. */
  fellBack(): boolean {
    const { logEndOffset } = this.log;
    const fellBack = logEndOffset < Math.max(this.#askedOffset, this.#appendedOffset);
    this.#appendedOffset = Math.min(this.#appendedOffset, logEndOffset);
    this.#askedOffset = Math.min(this.#askedOffset, logEndOffset);
    return fellBack;
  }

  /** Another node leads: nothing more of this leader counts. */
  end(): void {
    this.#isOver = true;
    this.gate?.release();
  }

  /** Returns the flushed offset for the leader. A replica that confirms nothing cannot join the ISR. */
  confirmedOffset(): Offset {
    if (this.#mayDelayJoin && this.#delaysJoin?.() === true) {
      return 0;
    }
    this.#mayDelayJoin &&= this.#truncation !== undefined;
    return this.log.flushedOffset;
  }

  wanted(): Wanted {
    const { topicId, partition, logEndOffset, latestEpoch, logStartOffset } = this.log;
    this.#askedOffset = logEndOffset;
    return {
      topicId,
      partition,
      fetchOffset: logEndOffset,
      maxBytes: FETCH_BYTES_MAX.limit,
      currentLeaderEpoch: this.leaderEpoch,
      lastFetchedEpoch: latestEpoch,
      flushedOffset: this.confirmedOffset(),
      logStartOffset,
    };
  }

  /** @param records the log copies them, so the caller may reuse their buffer after the call */
  take(answer: PartitionResponse, records: Uint8Array): Next | Promise<Next> {
    this.gate?.passed(records.length, answer.highWatermark);
    if (this.#isOver) {
      return "wait";
    }
    if (this.#truncation !== undefined) {
      return "ask";
    }
    const { leaderEpoch, log } = this;
    const step = followerStep(answer, {
      asked: { leaderEpoch, endOffset: this.#askedOffset },
      now: { leaderEpoch, endOffset: log.logEndOffset },
    });
    if ((step.kind === "append" || step.kind === "go on") && this.#wouldLeaveHole(answer)) {
      return this.#cut(() => this.#startAgain(answer.logStartOffset));
    }
    switch (step.kind) {
      case "ignore":
        return "ask";
      case "wait":
        return {
          refusal: new MillraceError(errorName(answer.errorCode), answer.errorMessage ?? undefined),
        };
      case "truncate":
        // The leader has no epochs before its local start, so the logs may differ there too.
        return log.uploadedOffset !== undefined && step.leaderEnd.endOffset <= answer.logStartOffset
          ? this.#cutToLeader(answer, () => this.#startAgain(answer.logStartOffset))
          : this.#cutToLeader(answer, () => log.truncateToEpochEnd(step.leaderEnd));
      case "start again":
        return this.#cutToLeader(answer, () => this.#startAgain(step.offset));
      case "append": {
        if (this.#history?.returned.missesRecords(records, answer.highWatermark) === true) {
          return this.#takeCompacted(this.#history, answer, records);
        }
        const batchStart = this.#straddlingBatchStart(records);
        return batchStart === undefined
          ? this.#append(answer, records)
          : this.#startAtBatch(batchStart, answer, Uint8Array.from(records));
      }
      case "go on":
        this.#heard(answer);
        this.isKeepingUp ||= log.logEndOffset >= answer.highWatermark;
        return "wait";
    }
  }

  /** Removes the records that the leader does not have, and warns if some were committed. */
  #cutToLeader(answer: PartitionResponse, work: () => Promise<unknown>): Promise<Next> {
    const { highWatermark, leaderId, log } = this;
    // Earlier records were deleted on purpose, or are in the tier.
    const start = Math.max(log.logStartOffset, answer.logStartOffset);
    return this.#cut(work, () => {
      const { logEndOffset, partition, topic } = log;
      const firstOffset = Math.max(logEndOffset, start);
      if (firstOffset < highWatermark) {
        this.#logger.warn(
          { topic, partition, leaderId, firstOffset, lastOffset: highWatermark - 1 },
          "committed records are lost: the leader lacks them, so this replica has removed them too",
        );
      }
      return "ask";
    });
  }

  /** The missing records may include tombstones, unless the replicas have waited for this log. */
  #takeCompacted(
    { refreshMetadata, returned }: HistoryCheck,
    answer: PartitionResponse,
    records: Uint8Array,
  ): Next | Promise<Next> {
    const refresh = refreshMetadata();
    if (refresh === undefined && !returned.mayBeStale) {
      return this.#append(answer, records);
    }
    const kept = Uint8Array.from(records);
    let isStale = false;
    const check = async (): Promise<void> => {
      this.isAskingForStart = true;
      try {
        await refresh;
      } finally {
        this.isAskingForStart = false;
      }
      isStale = returned.mayBeStale;
      if (isStale) {
        await this.#startAgain(answer.logStartOffset);
      }
    };
    return this.#cut(check, () => {
      if (this.#isOver) {
        return "wait";
      }
      return isStale ? "ask" : this.#append(answer, kept);
    });
  }

  /**
   * A truncation can leave an empty log behind the tier's end. As the next leader, this replica
   * would lack the records in between.
   */
  #wouldLeaveHole({ logStartOffset: leaderStart }: PartitionResponse): boolean {
    const { logEndOffset, logStartOffset, uploadedOffset = Number.POSITIVE_INFINITY } = this.log;
    return (
      logStartOffset === logEndOffset && logStartOffset > Math.max(leaderStart, uploadedOffset)
    );
  }

  /** A tiered log goes on before its local start, so its producers may still retry. */
  async #startAgain(leaderStart: Offset): Promise<void> {
    let start: LocalStart = { offset: leaderStart, producers: [] };
    if (this.log.uploadedOffset !== undefined) {
      this.isAskingForStart = true;
      try {
        start = await this.#askLocalStart();
      } finally {
        this.isAskingForStart = false;
      }
    }
    // This node may lead by now.
    if (!this.#isOver) {
      this.#mayDelayJoin = true;
      await this.log.truncateFullyAndStartAt(start.offset, start.producers);
      this.#history?.returned.cleared();
    }
  }

  #append(answer: PartitionResponse, records: Uint8Array): Next {
    const { leaderEpoch, log } = this;
    const outcome = log.appendAsFollower(records, {
      leaderEpoch,
      isBorrowed: true,
      isCached: false,
    });
    this.#appendedOffset = log.logEndOffset;
    this.#heard(answer);
    if (!outcome.ok) {
      return { refusal: new MillraceError(outcome.error, outcome.message) };
    }
    // A short response alone proves nothing, because the next batch may not have fitted.
    this.isKeepingUp ||=
      records.length < FETCH_BYTES_MAX.limit / 2 && log.logEndOffset >= answer.highWatermark;
    return "ask";
  }

  /**
   * A leader's log start may lie inside a batch, and the leader sends that batch whole. Returns its
   * base offset if this log is empty and begins inside it.
   */
  #straddlingBatchStart(records: Uint8Array): Offset | undefined {
    const { logStartOffset, logEndOffset } = this.log;
    if (logStartOffset < logEndOffset || records.length < RECORD_BATCH_HEADER_BYTES) {
      return undefined;
    }
    const { baseOffset, lastOffset } = readBatchHeader(records, 0);
    return baseOffset < logEndOffset && logEndOffset <= lastOffset ? baseOffset : undefined;
  }

  /**
   * Begins the log with the leader's whole batch. The records cannot be fetched again afterwards,
   * because the leader serves nothing below its log start. The start here follows once they are
   * flushed.
   */
  #startAtBatch(baseOffset: Offset, answer: PartitionResponse, records: Uint8Array): Promise<Next> {
    this.#askedOffset = baseOffset;
    return this.#cut(
      () => this.log.truncateFullyAndStartAt(baseOffset, this.log.producers.before(baseOffset)),
      () => (this.#isOver ? "wait" : this.#append(answer, records)),
    );
  }

  /** The damaged log is forgotten: nothing counts on it any more. */
  async startAnew(): Promise<void> {
    await (this.#truncation ?? this.#cut(() => this.log.truncateFullyAndStartAt(0)));
  }

  /** Records that replace the truncated ones are not committed until the leader reports it. */
  #cut(work: () => Promise<unknown>, afterwards = (): Next => "ask"): Promise<Next> {
    const next = work()
      .then(() => {
        this.#leaderHighWatermark = Math.min(this.#leaderHighWatermark, this.log.logEndOffset);
        return afterwards();
      })
      .finally(() => {
        this.#truncation = undefined;
      });
    this.#truncation = next.catch(() => undefined);
    return next;
  }

  #heard({ highWatermark, logStartOffset }: PartitionResponse): void {
    this.#leaderHighWatermark = Math.max(this.#leaderHighWatermark, highWatermark);
    this.#leaderStartOffset = logStartOffset;
    this.remember();
  }

  /** Deletes the records that the leader has deleted, as far as they are committed here. */
  #followLogStart(): void {
    const start = Math.min(this.#leaderStartOffset, this.highWatermark);
    if (start > this.log.logStartOffset && !this.#isDeleting) {
      this.#isDeleting = true;
      this.log
        .deleteRecordsBefore(start)
        .catch((error: unknown) => {
          // A full disk, say: the next response tries again.
          if (!isMillraceError(error)) {
            throw error;
          }
        })
        .finally(() => {
          this.#isDeleting = false;
        });
    }
  }
}
