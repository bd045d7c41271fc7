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
import { Budget } from "@millrace/runtime";
import type { Log, ProducerEntries } from "@millrace/storage";
import type { Truncation, TruncationGuard } from "./comparing/truncation-guard.js";
import { followerStep } from "./follower-step.js";
import type { MoveGate } from "./move-gate.js";
import type { ReturnedLog } from "./returned-log.js";

/** The maximum bytes of one partition in one response. */
const FETCH_BYTES_MAX = new Budget("replica.partition.bytes", 1024 * 1024);

/** A replica that lacks more would spend the reserve of a full disk before it is in sync. */
const RESERVE_BYTES_MAX = 512 * 1024;

export interface ReplicaFollowerOptions {
  readonly log: Log;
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
  /** Whether the partition needs this replica even on a full disk. */
  readonly mayUseReserve?: () => boolean;
  readonly history?: HistoryCheck;
  readonly guard?: TruncationGuard;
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
  isAsking = false;
  readonly #guard: TruncationGuard | undefined;
  readonly #askLocalStart: ReplicaFollowerOptions["askLocalStart"];
  readonly #delaysJoin: ReplicaFollowerOptions["delaysJoin"];
  readonly #mayUseReserve: ReplicaFollowerOptions["mayUseReserve"];
  readonly #history: HistoryCheck | undefined;
  /** False once the leader may count on this log, because a delay would then hold up producers. */
  #mayDelayJoin = true;
  #leaderHighWatermark: Offset;
  #leaderStartOffset: Offset = 0;
  #askedOffset: Offset = -1;
  /** The log's end after the last append, which a disk can refuse before the next fetch. */
  #appendedOffset: Offset = -1;
  #truncation: Promise<unknown> | undefined;
  /**
   * The comparison of the last batch with the leader's. It is `open` if the leader had no batch of
   * that epoch there: the next fetch then truncates the log, and the comparison is due again.
   */
  #proof: "due" | "open" | "done";
  #hasAgreed = false;
  #isDeleting = false;
  #isOver = false;

  constructor(options: ReplicaFollowerOptions) {
    this.log = options.log;
    this.leaderId = options.leaderId;
    this.leaderEpoch = options.leaderEpoch;
    this.gate = options.gate;
    this.isKeepingUp = options.isInSync;
    this.#guard = options.guard;
    this.#proof = options.guard?.needsProof === true ? "due" : "done";
    this.#askLocalStart = options.askLocalStart;
    this.#delaysJoin = options.delaysJoin;
    this.#mayUseReserve = options.mayUseReserve;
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
    if (this.#proof !== "done" || (this.#mayDelayJoin && this.#delaysJoin?.() === true)) {
      return 0;
    }
    this.#mayDelayJoin &&= this.#truncation !== undefined;
    return this.log.flushedOffset;
  }

  /** Returns the work that must end before the next fetch, if there is any. */
  prepare(): Promise<Next> | undefined {
    return this.#proof === "due" ? this.#prove("open") : undefined;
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
    const isMatching = step.kind === "append" || step.kind === "go on";
    if (isMatching && this.#proof !== "done") {
      // The leader has written that place since, and the epochs agree.
      return this.#prove("done");
    }
    if (isMatching && this.#wouldLeaveHole(answer)) {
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
          ? this.#startAgainAt(answer.logStartOffset)
          : this.#cutToLeader(
              { ...log.planTruncation(step.leaderEnd), leaderStartOffset: answer.logStartOffset },
              () => log.truncateToEpochEnd(step.leaderEnd),
            );
      case "start again":
        return this.#startAgainAt(step.offset);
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

  #startAgainAt(offset: Offset): Promise<Next> {
    const place = { offset, isFinal: offset === 0, leaderStartOffset: offset };
    return this.#cutToLeader(place, () => this.#startAgain(offset));
  }

  /** Removes the records that the leader does not have, unless it lets this replica lead instead. */
  #cutToLeader(
    place: Omit<Truncation, "highWatermark">,
    work: () => Promise<unknown>,
  ): Promise<Next> {
    const guard = this.#guard;
    const truncation = { ...place, highWatermark: this.highWatermark };
    this.#proof = this.#proof === "done" ? "done" : "due";
    if (guard?.applies(truncation) !== true) {
      return this.#cut(work);
    }
    let isTaken = false;
    const guarded = async (): Promise<void> => {
      const mayLead = this.#history?.returned.mayBeStale !== true;
      isTaken = mayLead && (await this.#asking(guard.offer(truncation)));
      if (!isTaken && !this.#isOver) {
        await guard.keep(truncation);
        await work();
      }
    };
    const refusal = "the leader lacks records of this replica, and is handing over to it";
    return this.#cut(guarded, () => (isTaken ? { refusal } : "ask"));
  }

  /**
   * Compares the last batch with the leader's. An epoch that was used twice has other records from
   * its first one on, so all of them are removed.
   */
  #prove(ifUnknown: "open" | "done"): Promise<Next> {
    const { log } = this;
    const guard = this.#guard;
    return this.#cut(async () => {
      const comparison = guard?.needsProof === true ? await this.#asking(guard.prove()) : "equal";
      if (comparison !== "different") {
        this.#proof = comparison === "equal" ? "done" : ifUnknown;
      } else if (!this.#isOver) {
        const offset = Math.max(log.leaderEpochs.at(-1)?.startOffset ?? 0, log.logStartOffset);
        const { highWatermark } = this;
        await guard?.keep({ offset, isFinal: false, leaderStartOffset: 0, highWatermark });
        await log.truncateTo(offset);
        this.#proof = "due";
      }
    });
  }

  /** Waits for another node. The next role need not wait meanwhile, so check `#isOver` afterwards. */
  async #asking<Result>(answer: Promise<Result>): Promise<Result> {
    this.isAsking = true;
    try {
      return await answer;
    } finally {
      this.isAsking = false;
    }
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
      await this.#asking(Promise.resolve(refresh));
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
      start = await this.#asking(this.#askLocalStart());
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
      mayUseReserve: records.length <= RESERVE_BYTES_MAX && this.#mayUseReserve?.() === true,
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
    if (!this.#hasAgreed) {
      this.#hasAgreed = true;
      this.#guard?.agreed();
    }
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
