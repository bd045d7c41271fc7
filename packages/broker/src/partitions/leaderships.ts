// Runs one piece of work for each selected partition that this node leads. The work belongs to one
// leader epoch: a new epoch stops it and starts another, even if this node still leads. Work for
// replicas in any role lasts until the replica is removed.

import type { NodeId } from "@millrace/protocol";
import type { Partition } from "./partition.js";

export interface LeaderWork {
  /** Runs once, when the leadership has ended or the filter has dropped the partition. */
  stop(): void;
}

export interface LeadershipsOptions<Work> {
  readonly nodeId: NodeId;
  readonly hosted: Iterable<Partition>;
  readonly isForAnyRole: boolean;
  readonly filter: (partition: Partition) => boolean;
  readonly start: (partition: Partition) => Work;
  readonly onDetached: () => void;
}

/** The result of `PartitionSet.whileLeading` and `whileHosting`. */
export class Leaderships<Work extends LeaderWork> {
  readonly #options: LeadershipsOptions<Work>;
  readonly #running = new Map<Partition, { readonly epoch: number; readonly work: Work }>();
  #isDetached = false;

  constructor(options: LeadershipsOptions<Work>) {
    this.#options = options;
  }

  get(partition: Partition): Work | undefined {
    return this.#running.get(partition)?.work;
  }

  all(): Work[] {
    return Array.from(this.#running.values(), ({ work }) => work);
  }

  /** Applies the filter to all partitions again. A filter with inputs of its own needs this call. */
  refresh(): void {
    for (const partition of this.#options.hosted) {
      this.follow(partition);
    }
  }

  /** Starts or stops the work of a partition whose role or configuration may have changed. */
  follow(partition: Partition): void {
    if (this.#isDetached) {
      return;
    }
    const { filter, isForAnyRole, nodeId, start } = this.#options;
    const { isLeading, isRemoved, leaderEpoch, leaderId } = partition;
    const epoch = isForAnyRole ? 0 : leaderEpoch;
    const hasRole = isForAnyRole || (isLeading && leaderId === nodeId);
    const isWanted = hasRole && !isRemoved && filter(partition);
    const running = this.#running.get(partition);
    if (running !== undefined && (!isWanted || running.epoch !== epoch)) {
      this.#running.delete(partition);
      running.work.stop();
    }
    if (isWanted && !this.#running.has(partition)) {
      this.#running.set(partition, { epoch, work: start(partition) });
    }
  }

  /** Stops following the leaderships. The running work goes on until its owner ends it. */
  detach(): void {
    this.#isDetached = true;
    this.#options.onDetached();
  }

  /** Stops following the leaderships, and stops all work. */
  close(): void {
    this.detach();
    const all = this.all();
    this.#running.clear();
    for (const work of all) {
      work.stop();
    }
  }
}
