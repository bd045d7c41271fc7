// Whether a broker has caught up since its start, which a rolling update must wait for before it
// stops the next broker.

import type { ClusterMetadata } from "@millrace/controller";

export class CaughtUp {
  readonly #controller: Pick<ClusterMetadata, "image" | "nodeId">;
  #hasCaughtUp = false;

  constructor(controller: Pick<ClusterMetadata, "image" | "nodeId">) {
    this.#controller = controller;
  }

  /**
   * Counts this broker's replicas that have not joined the in-sync replicas since the start. Once
   * there are none it stays 0: a replica that lags later must not take the broker out of service.
   * New replicas of a reassignment and partitions without a leader do not count.
   */
  get replicasBehind(): number {
    if (this.#hasCaughtUp) {
      return 0;
    }
    const { image, nodeId } = this.#controller;
    const behind = [...image.topicsById.values()]
      .flatMap((topic) => topic.partitions)
      .filter(
        ({ addingReplicas, isr, leader, replicas }) =>
          leader !== -1 &&
          replicas.includes(nodeId) &&
          !isr.includes(nodeId) &&
          !addingReplicas.includes(nodeId),
      );
    this.#hasCaughtUp = behind.length === 0;
    return behind.length;
  }
}
