// The bandwidth limits of one broker for moves. A replica moves while a reassignment adds it and it
// is not in sync. A replica that catches up after a restart has no limit.

import type { ClusterMetadata } from "@millrace/controller";
import { type ClusterSettingName, clusterSetting, givenSetting } from "@millrace/controller";
import type { NodeId, Offset } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { PartitionName } from "../util/partition-map.js";
import { MoveBandwidth } from "./move-bandwidth.js";
import { MoveGate } from "./move-gate.js";

export class MoveLimits {
  readonly sent: MoveBandwidth;
  readonly received: MoveBandwidth;
  readonly #controller: ClusterMetadata;

  constructor(clock: Clock, controller: ClusterMetadata) {
    this.#controller = controller;
    const bandwidth = (name: ClusterSettingName) =>
      new MoveBandwidth(clock, () => this.#rate(name));
    this.sent = bandwidth("leader.replication.throttled.rate");
    this.received = bandwidth("follower.replication.throttled.rate");
  }

  /** Returns a gate if the replica on `nodeId` moves: this broker's own, or its follower's. */
  gateFor(
    { topicId, partition }: PartitionName,
    nodeId: NodeId,
    highWatermark: Offset = Number.POSITIVE_INFINITY,
  ): MoveGate | undefined {
    const isMoving = (): boolean => {
      const state = this.#controller.image.topicsById.get(topicId)?.partitions[partition];
      return state?.addingReplicas.includes(nodeId) === true && !state.isr.includes(nodeId);
    };
    const bandwidth = nodeId === this.#controller.nodeId ? this.received : this.sent;
    return isMoving() ? new MoveGate(bandwidth, highWatermark, isMoving) : undefined;
  }

  #rate(name: ClusterSettingName): number {
    const { image, nodeId } = this.#controller;
    return Number(
      givenSetting(image, name, nodeId) ??
        clusterSetting(image, "replica.move.bytes.per.second", nodeId),
    );
  }
}
