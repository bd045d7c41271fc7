// The repairs that this controller has started. A repair is pointless once the dead broker is back in
// sync, because the balancer would then copy the replica a second time, to that broker. Pure.

import type { Move } from "../commands/replicas/balancing.js";
import type { MetadataImage } from "../image/metadata-image.js";
import { goalOf, isEqual, isMoving } from "../partitions/partition-state.js";

export class RunningRepairs {
  readonly #steps = new Set<Move>();

  add(step: Move): void {
    this.#steps.add(step);
  }

  /** Returns the moves that undo pointless repairs, and forgets those and the finished ones. */
  reversals(image: MetadataImage): Move[] {
    const moves: Move[] = [];
    for (const step of this.#steps) {
      const now = image.topicsById.get(step.topicId)?.partitions[step.partition];
      if (now === undefined || !isMoving(now) || !isEqual(goalOf(now), step.to)) {
        this.#steps.delete(step);
      } else if (step.from.every((nodeId) => now.isr.includes(nodeId) && staysIn(image, nodeId))) {
        this.#steps.delete(step);
        moves.push({ ...step, from: step.to, to: step.from });
      }
    }
    return moves;
  }
}

const staysIn = (image: MetadataImage, nodeId: number): boolean =>
  image.brokers.get(nodeId)?.isDraining === false;
