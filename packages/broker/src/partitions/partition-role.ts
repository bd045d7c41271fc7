// This node's role in a partition, according to the metadata: it leads the others, follows one of
// them, or has the only replica. The committed offset is handed from one role to the next.
// No role begins while the log is being truncated, because its end is not known until then.

import type { PartitionImage } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import { ReplicaFollower } from "../replication/replica-follower.js";
import { ReplicaLeader } from "../replication/replica-leader.js";
import type { Replication } from "../replication/replication.js";
import { ReturnedLog } from "../replication/returned-log.js";

/** No other node leads, and this one may not. */
interface Leaderless {
  readonly highWatermark: Offset;
}

export interface PartitionRoleOptions {
  readonly log: Log;
  readonly image: PartitionImage;
  /** Absent on a node that is alone. */
  readonly replication: Replication | undefined;
  /** The high watermark moved, or the start of the log. */
  readonly onMoved: () => void;
  /** Whether the replica is still indexing the keys of its tiered records. */
  readonly isIndexing: () => boolean;
}

export class PartitionRole {
  readonly returned: ReturnedLog;
  readonly #options: PartitionRoleOptions;
  readonly #log: Log;
  /** Undefined: this node has the only replica. */
  #current: ReplicaLeader | ReplicaFollower | Leaderless | undefined;
  #isSuspended = false;

  constructor(options: PartitionRoleOptions) {
    const { log, image } = options;
    this.#options = options;
    this.#log = log;
    this.returned = new ReturnedLog(log, options.replication?.nodeId);
    // With others it is not known what was committed since the last word of it, before they say
    // what they have.
    this.#current = image.replicas.length > 1 ? { highWatermark: log.committed.offset } : undefined;
    this.update(image);
  }

  /** Everything below is committed, as far as this node knows. */
  get highWatermark(): Offset {
    return this.#current === undefined ? this.#log.flushedOffset : this.#current.highWatermark;
  }

  /** Whether clients are served here. */
  get isLeading(): boolean {
    return this.#current === undefined
      ? !this.#isSuspended
      : this.#current instanceof ReplicaLeader;
  }

  /**
   * The leader's state of the other replicas; undefined without other replicas, and on a follower.
   */
  get leader(): ReplicaLeader | undefined {
    return this.#current instanceof ReplicaLeader ? this.#current : undefined;
  }

  /** A follower's truncation in progress. The next role must wait for it. It never rejects. */
  get truncation(): Promise<unknown> | undefined {
    const current = this.#current;
    return current instanceof ReplicaFollower && !current.isAsking ? current.truncation : undefined;
  }

  /** The partition's entry in the metadata changed, or the topic's configuration. */
  update(image: PartitionImage): void {
    const { isIndexing, replication, onMoved } = this.#options;
    const { leader, leaderEpoch, replicas } = image;
    this.#log.hasOtherReplicas = image.isr.length > 1;
    this.returned.update(image);
    if (this.#isSuspended) {
      return;
    }
    const current = this.#current;
    const leads = leader === replication?.nodeId;
    if (replication === undefined || (current === undefined && leads && replicas.length === 1)) {
      return;
    }
    if (current instanceof ReplicaLeader && leads && current.epoch === leaderEpoch) {
      replication.update(current, image);
      return;
    }
    if (current instanceof ReplicaFollower && !leads && current.leaderEpoch === leaderEpoch) {
      return;
    }
    const { highWatermark } = this;
    this.end();
    if (leads && replication.isRegistered) {
      this.#current = replication.lead(this.#log, image, { highWatermark, onMoved });
    } else {
      this.#current =
        leads || leader < 0
          ? { highWatermark }
          : replication.follow(this.#log, image, {
              highWatermark,
              isIndexing,
              returned: this.returned,
            });
    }
  }

  /** Gives the role up until `resume`, because a leader's high watermark cannot go back. */
  suspend(): void {
    this.end();
    this.#current &&= { highWatermark: this.highWatermark };
    this.#isSuspended = true;
  }

  /** Takes the role again, after the log was truncated, unless the broker has stopped meanwhile. */
  resume(image: PartitionImage): void {
    if (this.#options.replication?.isClosed === true) {
      return;
    }
    const { flushedOffset, logStartOffset } = this.#log;
    const highWatermark = Math.min(Math.max(this.highWatermark, logStartOffset), flushedOffset);
    this.#current &&= { highWatermark };
    this.#isSuspended = false;
    this.update(image);
  }

  /** The replica goes away, or gets another part. */
  end(): void {
    if (this.#current instanceof ReplicaLeader) {
      this.#options.replication?.stopLeading(this.#current);
    } else if (this.#current instanceof ReplicaFollower) {
      this.#options.replication?.stopFollowing(this.#current);
    }
  }
}
