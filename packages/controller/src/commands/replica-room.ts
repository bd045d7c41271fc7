// Refuses replicas for which a broker lacks the open files or the memory. Each broker reports how
// many it can hold. One that has not reported, such as one of an earlier release, takes any number.

import type { BrokerRoom, NodeId } from "@millrace/protocol";
import type { MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { type CommandContext, failure, type ItemResult } from "./command.js";

const remedies: Readonly<Record<BrokerRoom["bound"], string>> = {
  files: "raise its limit of open files",
  memory: "give it more memory",
};

/** The room of all brokers during one command. */
export class ReplicaRoom {
  readonly #image: MetadataImage;
  readonly #rooms = new Map<NodeId, BrokerRoom>();
  /** The replicas that this command has added so far. */
  readonly #taken = new Map<NodeId, number>();
  #stored: Map<NodeId, number> | undefined;

  constructor(image: MetadataImage, { doubts }: Pick<CommandContext, "doubts">) {
    this.#image = image;
    for (const nodeId of image.brokers.keys()) {
      const room = doubts?.roomOf?.(nodeId);
      if (room !== undefined) {
        this.#rooms.set(nodeId, room);
      }
    }
  }

  /** Counts the replicas that the records add, unless they do not all fit. Then it returns why. */
  take(records: readonly MetadataRecord[]): ItemResult | undefined {
    const added = new Map<NodeId, number>();
    for (const { body, kind } of this.#rooms.size === 0 ? [] : records) {
      if (kind === "partition" || kind === "partitionChange") {
        const before = this.#image.topicsById.get(body.topicId)?.partitions[body.partition];
        count(added, body.replicas?.filter((nodeId) => !before?.replicas.includes(nodeId)) ?? []);
      }
    }
    for (const [nodeId, more] of added) {
      const problem = this.#problem(nodeId, more);
      if (problem !== undefined) {
        return problem;
      }
    }
    for (const [nodeId, more] of added) {
      this.#taken.set(nodeId, (this.#taken.get(nodeId) ?? 0) + more);
    }
    return undefined;
  }

  #problem(nodeId: NodeId, more: number): ItemResult | undefined {
    const room = this.#rooms.get(nodeId);
    const taken = this.#taken.get(nodeId) ?? 0;
    // Counting a broker's replicas is only worth it near its bound.
    if (room === undefined || this.#image.partitionCount + taken + more <= room.replicasMax) {
      return undefined;
    }
    const held = this.#storedOn(nodeId) + taken;
    const left = Math.max(0, room.replicasMax - held);
    return more <= left
      ? undefined
      : failure(
          "POLICY_VIOLATION",
          `broker ${nodeId} holds ${held} partitions and has room for ${left} more, but would get ${more}: ${remedies[room.bound]}, add brokers, or delete topics`,
        );
  }

  #storedOn(nodeId: NodeId): number {
    if (this.#stored === undefined) {
      this.#stored = new Map();
      for (const { partitions } of this.#image.topicsById.values()) {
        for (const { replicas } of partitions) {
          count(this.#stored, replicas);
        }
      }
    }
    return this.#stored.get(nodeId) ?? 0;
  }
}

function count(counts: Map<NodeId, number>, replicas: readonly NodeId[]): void {
  for (const nodeId of replicas) {
    counts.set(nodeId, (counts.get(nodeId) ?? 0) + 1);
  }
}
