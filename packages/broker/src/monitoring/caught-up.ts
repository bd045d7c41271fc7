// Whether a broker has caught up since its start or its last fault, which a rolling update must wait
// for before it stops the next broker.

import type { ClusterMetadata } from "@millrace/controller";
import { takesRecords } from "@millrace/controller/internal";

export class CaughtUp {
  readonly #controller: Pick<ClusterMetadata, "image" | "nodeId">;
  #hasCaughtUp = false;

  constructor(controller: Pick<ClusterMetadata, "image" | "nodeId">) {
    this.#controller = controller;
  }

  /**
   * Counts this broker's replicas that have not joined the in-sync replicas since the start. Once
   * there are none it stays 0: a replica that lags later must not take the broker out of service.
   * A fault or a full disk makes them count again, unless no broker takes records: users must then
   * still reach one, to delete some.
   * New replicas of a reassignment and partitions without a leader do not count.
   */
  get replicasBehind(): number {
    const { image, nodeId } = this.#controller;
    const own = image.brokers.get(nodeId);
    const isNoneBetter = ![...image.brokers.values()].some(takesRecords);
    if (own?.isDiskFull === true && isNoneBetter) {
      return 0;
    }
    if (this.#hasCaughtUp && own?.isDiskFull !== true && own?.fault === undefined) {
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
    this.#hasCaughtUp = behind.length === 0;
    return behind.length;
  }
}
