// Guards a follower's records against a truncation on its leader's word (ADR 63). The follower offers to
// lead if it has the leader's log and more. Otherwise it copies the records that may have been acknowledged.

import type { ClusterMetadata } from "@millrace/controller";
import { losses, mirroredTopics } from "@millrace/controller";
import { isMillraceError, type LeaderEpoch, type NodeId, type Offset } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import { printBefore } from "./batch-prints.js";
import type { ComparisonResult, Comparisons } from "./comparisons.js";
import type { MissedRestarts } from "./missed-restarts.js";
import type { SetAside } from "./set-aside.js";

export interface GuardServices {
  readonly controller: Pick<ClusterMetadata, "image">;
  readonly comparisons: Comparisons;
  readonly restarts: MissedRestarts;
  readonly setAside: SetAside;
}

export interface GuardedFollower {
  readonly log: Log;
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
}

/** The records that a follower is told to remove. */
export interface Truncation {
  readonly offset: Offset;
  /** The epochs show that the records before it are the leader's. */
  readonly isFinal: boolean;
  /** Earlier records were deleted on purpose, or are in the tier. */
  readonly leaderStartOffset: Offset;
  /** As far as the follower knows it. */
  readonly highWatermark: Offset;
}

export class TruncationGuard {
  readonly #services: GuardServices;
  readonly #follower: GuardedFollower;

  constructor(services: GuardServices, follower: GuardedFollower) {
    this.#services = services;
    this.#follower = follower;
  }

  /** Whether the log's last batch must be compared before the leader counts on it. */
  get needsProof(): boolean {
    const { log } = this.#follower;
    return log.logEndOffset > log.logStartOffset && this.#services.restarts.needsProof(log);
  }

  agreed(): void {
    const { leaderEpoch, log } = this.#follower;
    this.#services.restarts.agreed(log, leaderEpoch);
  }

  /** Compares the last batch with the leader's. */
  async prove(): Promise<ComparisonResult> {
    const { log } = this.#follower;
    const { restarts } = this.#services;
    const comparison = await this.#ask(log.logEndOffset, false).catch(
      (error: unknown): ComparisonResult => {
        // Without a known restart, the follower may copy what a damaged leader still has.
        if (
          isMillraceError(error) &&
          error.code === "PARTITION_QUARANTINED" &&
          !restarts.has(log)
        ) {
          return "unknown";
        }
        throw error;
      },
    );
    if (comparison === "different") {
      restarts.differs(log);
    }
    return comparison;
  }

  /** Whether the records may have been acknowledged, so that the next two steps are due. */
  applies(truncation: Truncation): boolean {
    return this.#kindOf(truncation) !== undefined;
  }

  /** Returns whether the leader lets this replica lead, so that the records stay. */
  async offer(truncation: Truncation): Promise<boolean> {
    const { isFinal, leaderStartOffset, offset } = truncation;
    const { log } = this.#follower;
    const isWhole = isFinal && leaderStartOffset <= offset && offset <= log.flushedOffset;
    if (!isWhole || this.#mayBeMirrors(offset) || !this.#services.restarts.has(log)) {
      return false;
    }
    // As the leader, this replica must not bring deleted records back.
    await log.deleteRecordsBefore(Math.max(leaderStartOffset, 0));
    return (await this.#ask(offset, true)) === "handsOver";
  }

  /** Copies the records aside, and reports them. */
  async keep(truncation: Truncation): Promise<void> {
    const { leaderId, log } = this.#follower;
    const kind = this.#kindOf(truncation);
    if (kind !== undefined) {
      const firstOffset = this.#firstOffsetOf(truncation);
      await this.#services.setAside.keep(log, { firstOffset, kind, leaderId });
    }
  }

  #firstOffsetOf({ leaderStartOffset, offset }: Truncation): Offset {
    return Math.max(offset, leaderStartOffset, this.#follower.log.logStartOffset);
  }

  /**
   * A high watermark that was read from the disk lags by seconds. So the records that were there at the
   * start always get a copy, and the evidence only chooses its kind.
   */
  #kindOf(truncation: Truncation): "lost" | "unconfirmed" | undefined {
    const { log } = this.#follower;
    const { restarts } = this.#services;
    const firstOffset = this.#firstOffsetOf(truncation);
    if (firstOffset >= log.logEndOffset) {
      return undefined;
    }
    const isOwn = !this.#mayBeMirrors(truncation.offset);
    if (isOwn && (firstOffset < truncation.highWatermark || this.#hasMissedUncleanElection())) {
      return "lost";
    }
    return restarts.has(log) || (isOwn && restarts.wasOnDisk(log, firstOffset))
      ? "unconfirmed"
      : undefined;
  }

  #hasMissedUncleanElection(): boolean {
    const { latestEpoch, partition, topicId } = this.#follower.log;
    return [...losses.all(this.#services.controller.image).values()].some(
      (loss) =>
        loss.topicId === topicId &&
        loss.partition === partition &&
        (loss.leaderEpoch ?? -1) > latestEpoch,
    );
  }

  /** A mirror truncates its copy on purpose, until the promotion and at its cut. */
  #mayBeMirrors(offset: Offset): boolean {
    const { partition, topicId } = this.#follower.log;
    const entry = mirroredTopics(this.#services.controller.image).get(topicId);
    const isOwn = entry?.phase === "writable" || entry?.phase === "blocked";
    return entry !== undefined && (!isOwn || offset <= (entry.cuts[partition] ?? -1));
  }

  async #ask(endOffset: Offset, hasMore: boolean): Promise<ComparisonResult> {
    const { leaderEpoch: currentLeaderEpoch, leaderId, log } = this.#follower;
    const { partition, topicId } = log;
    const lastBatch = await printBefore(log, endOffset);
    const question = { topicId, partition, currentLeaderEpoch, endOffset, lastBatch, hasMore };
    return await this.#services.comparisons.ask(leaderId, question);
  }
}
