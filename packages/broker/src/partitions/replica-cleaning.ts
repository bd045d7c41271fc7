// The replicas of a compacted partition tell each other how far they have cleaned their logs. The
// cleaner removes a tombstone or a marker only when none of them has what it ends (ADR 56).

import type { ClusterMetadata, PartitionImage } from "@millrace/controller";
import type { NodeId, PartitionHold, RequestOf, ResponseOf } from "@millrace/protocol";
import type { OtherReplicas } from "@millrace/storage";
import { isCompacted, type Log, type LogManager } from "@millrace/storage";
import type { NodeRequests } from "../nodes/node-requests.js";
import type { Partition } from "./partition.js";

const TIMEOUT_MS = 2_000;
const UNKNOWN = -1;

type Question = RequestOf<"describeCleaning">["partitions"][number];

interface Asked {
  readonly log: Log;
  readonly question: Question;
}

/** The tombstones that groups have not read (ADR 64). */
export interface HeldTombstones {
  /** Asks the coordinators about the led partitions. Never rejects. */
  survey(nowMs: number): Promise<void>;
  /** Returns the offset from which the partition's tombstones stay; infinity if none must. */
  heldFrom(partition: Partition): number;
  /** Returns the position that keeps tombstones beyond their time. */
  holdOf(partition: Partition): PartitionHold | undefined;
}

export interface ReplicaCleaningOptions {
  readonly extensions?: { readonly tombstoneHolds?: HeldTombstones } | undefined;
  readonly controller: ClusterMetadata;
  readonly logs: Pick<LogManager, "cleaner">;
  readonly partitions: Iterable<Partition> & {
    hosted(topicId: string, partition: number): Partition | undefined;
  };
}

export class ReplicaCleaning {
  readonly #options: ReplicaCleaningOptions;
  /** The offsets up to which other replicas want these logs cleaned, since the last survey. */
  #requested = new WeakMap<Log, number>();

  constructor(options: ReplicaCleaningOptions) {
    this.#options = options;
  }

  /** Answers another broker's `survey`. */
  describe({ partitions }: RequestOf<"describeCleaning">): ResponseOf<"describeCleaning"> {
    return { cleanedTo: partitions.map((question) => this.#answer(question)) };
  }

  /**
   * Asks the other replicas of all compacted logs. A broker that fails counts as not clean.
   * @param nowMs the time by which data may be deleted
   */
  async survey(nodes: NodeRequests, nowMs: number): Promise<(log: Log) => OtherReplicas> {
    const { controller, logs, partitions } = this.#options;
    const cleanedTo = new Map<Log, number>();
    const byNode = new Map<NodeId, Asked[]>();
    await this.#options.extensions?.tombstoneHolds?.survey(nowMs);
    for (const replica of partitions) {
      const { log } = replica;
      const state = isCompacted(log.config) ? this.#stateOf(log) : undefined;
      if (state !== undefined) {
        const { isr, partition, partitionEpoch, replicas, topicId } = state;
        const overdueOffset = logs.cleaner.overdueOffset(log, nowMs);
        const question = { topicId, partition, partitionEpoch, overdueOffset };
        cleanedTo.set(log, isr.length < replicas.length ? UNKNOWN : this.#heldFrom(replica));
        for (const nodeId of isr.filter((other) => other !== controller.nodeId)) {
          const asked = byNode.get(nodeId) ?? [];
          asked.push({ log, question });
          byNode.set(nodeId, asked);
        }
      }
    }
    await Promise.all(
      Array.from(byNode, async ([nodeId, asked]) => {
        const answers = await this.#ask(nodes, nodeId, asked);
        for (const [index, { log }] of asked.entries()) {
          cleanedTo.set(log, Math.min(cleanedTo.get(log) ?? UNKNOWN, answers[index] ?? UNKNOWN));
        }
      }),
    );
    const requested = this.#requested;
    this.#requested = new WeakMap();
    return (log) => ({
      cleanedTo: cleanedTo.get(log) ?? UNKNOWN,
      requestedOffset: requested.get(log) ?? 0,
      reachedMs: nowMs,
    });
  }

  /** A replica that is out of sync does not know which records others have removed, and why. */
  mayClean(log: Log): boolean {
    const state = this.#stateOf(log);
    return state?.isr.includes(this.#options.controller.nodeId) === true;
  }

  async #ask(
    nodes: NodeRequests,
    nodeId: NodeId,
    asked: readonly Asked[],
  ): Promise<readonly number[]> {
    const request = { partitions: asked.map(({ question }) => question) };
    const options = { channel: "control", timeoutMs: TIMEOUT_MS } as const;
    try {
      return (await nodes.request(nodeId, "describeCleaning", request, options)).body.cleanedTo;
    } catch {
      // The fitness checks report a broker that cannot be reached. The next survey asks again.
      return [];
    }
  }

  #answer({ overdueOffset, partition, partitionEpoch, topicId }: Question): number {
    const replica = this.#options.partitions.hosted(topicId, partition);
    // With another epoch, this broker may have served a replica that the sender does not know.
    if (replica === undefined || this.#stateOf(replica.log)?.partitionEpoch !== partitionEpoch) {
      return UNKNOWN;
    }
    const { log } = replica;
    this.#request(log, overdueOffset);
    return Math.max(Math.min(log.cleanedTo, this.#heldFrom(replica)), log.logStartOffset);
  }

  #heldFrom(replica: Partition): number {
    return this.#options.extensions?.tombstoneHolds?.heldFrom(replica) ?? Number.POSITIVE_INFINITY;
  }

  #request(log: Log, offset: number): void {
    this.#requested.set(log, Math.max(offset, this.#requested.get(log) ?? 0));
  }

  #stateOf({ partition, topicId }: Log): PartitionImage | undefined {
    return this.#options.controller.image.topicsById.get(topicId)?.partitions[partition];
  }
}
