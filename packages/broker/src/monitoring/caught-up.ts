// Whether a broker has caught up since its start or its last fault, which a rolling update must wait
// for before it stops the next broker.

import type { ClusterMetadata } from "@millrace/controller";
import { takesRecords } from "@millrace/controller";
import type { Clock } from "@millrace/runtime";
import { partitionKey } from "../util/partition-map.js";

/** A shorter absence from an ISR is normal under load, and must not take the broker out of service. */
const ABSENCE_MS_MAX = 30_000;

export class CaughtUp {
  readonly #controller: Pick<ClusterMetadata, "image" | "nodeId">;
  readonly #clock: Pick<Clock, "monotonicMs">;
  #hasCaughtUp = false;
  /** The time of the first probe that has found each replica outside its ISR. */
  #absentSinceMs = new Map<string, number>();

  constructor(
    controller: Pick<ClusterMetadata, "image" | "nodeId">,
    clock: Pick<Clock, "monotonicMs">,
  ) {
    this.#controller = controller;
    this.#clock = clock;
  }

  /**
   * Counts this broker's replicas that are not in sync. After a start, a fault or a full disk they
   * count at once, and otherwise when their absence lasts. None counts while all disks are full,
   * because users must then still reach a broker to delete records.
   * New replicas of a reassignment and partitions without a leader do not count.
   */
  get replicasBehind(): number {
    const { image, nodeId } = this.#controller;
    const own = image.brokers.get(nodeId);
    const isNoneBetter = ![...image.brokers.values()].some(takesRecords);
    if (own?.isDiskFull === true && isNoneBetter) {
      return 0;
    }
    const behind = [...image.topicsById.values()]
      .flatMap((topic) => topic.partitions)
      .filter(
        ({ addingReplicas, isr, leader, replicas }) =>
          leader !== -1 &&
          replicas.includes(nodeId) &&
          !isr.includes(nodeId) &&
          !addingReplicas.includes(nodeId),
      );
    const nowMs = this.#clock.monotonicMs();
    const before = this.#absentSinceMs;
    this.#absentSinceMs = new Map(
      behind.map(partitionKey).map((key) => [key, before.get(key) ?? nowMs]),
    );
    const isLasting = [...this.#absentSinceMs.values()].some(
      (sinceMs) => nowMs - sinceMs >= ABSENCE_MS_MAX,
    );
    const isFit = own?.isDiskFull !== true && own?.fault === undefined;
    this.#hasCaughtUp = behind.length === 0 || (this.#hasCaughtUp && isFit && !isLasting);
    return this.#hasCaughtUp ? 0 : behind.length;
  }
}
