// The planner's goals that protect data: no replica on a dead broker, no disk above its limit, and
// each partition with all its replicas, on as many racks as possible. Pure.

import { usedPercent } from "../partitions/disk-reports.js";
import { neededMaxPercent } from "../partitions/disk-room.js";
import { least, sharing } from "../partitions/placement.js";
import type { Layout, LayoutBroker, LayoutPartition, Steps } from "./layout.js";

/** Replaces the replicas of dead brokers, and new replicas that a full disk cannot complete. */
export function* repair(layout: Layout): Steps {
  const maxPercent = neededMaxPercent(layout.diskMaxPercent);
  for (const source of layout.brokers) {
    const isGone = source.state === "dead" || source.state === "draining";
    const lost = [...source.replicas].filter(
      ({ image, isMovable }) =>
        isMovable &&
        (isGone || (source.isDiskFull && image.addingReplicas.includes(source.nodeId))),
    );
    for (const partition of lost) {
      const staying = partition.brokers.filter((broker) => broker !== source);
      const targets = layout.ready.filter(
        (target) =>
          sharing(staying, target, "host") === 0 &&
          layout.fits(partition, { source, target }, maxPercent),
      );
      moveToBest(layout, partition, { source, targets, reason: "repair" });
      yield;
    }
  }
}

/** Moves the largest replicas off each disk that is above its limit. */
export function* relieveDisks(layout: Layout): Steps {
  for (const source of layout.brokers) {
    const { disk } = source;
    const isFilling = (): boolean =>
      disk !== undefined && usedPercent(disk) > layout.diskMaxPercent;
    const held = isFilling() ? [...source.replicas].filter(({ bytes }) => bytes > 0) : [];
    for (const partition of held.sort((one, other) => other.bytes - one.bytes)) {
      if (!isFilling()) {
        break;
      }
      const targets = layout.ready.filter(
        (target) => target.disk !== disk && layout.mayMove(partition, { source, target }),
      );
      moveToBest(layout, partition, { source, targets, reason: "full-disk" });
      yield;
    }
  }
}

/** Gives partitions the replicas that they lack, as far as hosts and disks have room. */
export function* addReplicas(layout: Layout): Steps {
  const unchanged = layout.partitions.filter((it) => it.isMovable && it.reason === undefined);
  for (const partition of unchanged) {
    while (partition.brokers.length < partition.topic.wantedCount) {
      const { brokers } = partition;
      const targets = layout.ready.filter(
        (target) => sharing(brokers, target, "host") === 0 && layout.fits(partition, { target }),
      );
      if (targets.length === 0) {
        break;
      }
      layout.grow(partition, bestTarget(layout, partition, { targets }));
    }
    yield;
  }
}

/** Moves a replica that shares its rack with another to a rack that has none. */
export function* spreadOverRacks(layout: Layout): Steps {
  for (const partition of layout.partitions.filter(({ isMovable }) => isMovable)) {
    const fullestFirst = partition.brokers.toSorted(
      (one, other) => other.replicas.size - one.replicas.size,
    );
    for (const source of fullestFirst) {
      const { brokers } = partition;
      if (source.state === "ready" && sharing(brokers, source, "rack") > 1) {
        const targets = layout.ready.filter(
          (target) =>
            sharing(brokers, target, "rack") === 0 && layout.mayMove(partition, { source, target }),
        );
        moveToBest(layout, partition, { source, targets, reason: "racks" });
      }
    }
    yield;
  }
}

interface Choice {
  readonly source: LayoutBroker;
  readonly targets: readonly LayoutBroker[];
  readonly reason: "repair" | "full-disk" | "racks";
}

/** The replica stays if there is no target. */
function moveToBest(layout: Layout, partition: LayoutPartition, choice: Choice): void {
  const { reason, source, targets } = choice;
  if (targets.length === 0) {
    return;
  }
  layout.move(partition, { source, target: bestTarget(layout, partition, choice) }, reason);
}

function bestTarget(
  layout: Layout,
  partition: LayoutPartition,
  { source, targets }: Partial<Choice> & Pick<Choice, "targets">,
): LayoutBroker {
  const staying = partition.brokers.filter((broker) => broker !== source);
  return least(targets, [
    (target) => sharing(staying, target, "rack"),
    (target) => sharing(staying, target, "address"),
    (target) => Number(!layout.fits(partition, { target, ...(source && { source }) })),
    (target) => target.replicas.size,
    (target) => partition.topic.replicas[target.index] ?? 0,
  ]);
}
