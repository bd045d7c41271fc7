// The priority that a fetch gives to its partitions. The lowest rank is served first.

import { MillraceError } from "@millrace/protocol";
import { type PartitionName, partitionKey } from "../../../../util/partition-map.js";
import type { QueuePartition } from "../../delivery/queue-partition.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";

export class PartitionRanks {
  readonly #ranks: ReadonlyMap<string, number | undefined>;
  #sorted: readonly QueuePartition[] = [];

  /** @throws MillraceError `INVALID_REQUEST` */
  constructor(partitionNames: readonly PartitionName[], ranks: readonly number[]) {
    if (ranks.length !== partitionNames.length) {
      throw new MillraceError("INVALID_REQUEST", "ranks: expected one for each partition");
    }
    this.#ranks = new Map(
      partitionNames.map((partitionName, index) => [partitionKey(partitionName), ranks[index]]),
    );
  }

  /** Returns the queues by rank. Those of one rank keep their order. */
  sort(queues: readonly QueuePartition[]): readonly QueuePartition[] {
    this.#sorted = queues.toSorted((a, b) => this.#of(a) - this.#of(b));
    return this.#sorted;
  }

  /** Returns the lowest rank of the sorted queues with records for the holder; -1 for none. */
  waitingFor(holder: QueueHolder): number {
    const queue = this.#sorted.find((each) => !each.gate.values.paused && each.hasWorkFor(holder));
    return queue === undefined ? -1 : this.#of(queue);
  }

  #of({ partition }: QueuePartition): number {
    return this.#ranks.get(partitionKey(partition)) ?? 0;
  }
}
