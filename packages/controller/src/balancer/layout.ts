// The planner's working copy of the placement: which broker has which replica, with the counts and
// sizes that follow from it. A running reassignment counts as finished. Pure.

import type { NodeId, TopicId } from "@millrace/protocol";
import { isRestoring } from "../backups/restore-entries.js";
import type { BrokerState, BrokerStates } from "../fitness/broker-history.js";
import { type MetadataImage, type PartitionImage, topicConfig } from "../image/metadata-image.js";
import { hasStore, needsOf, type TopicNeeds } from "../partitions/capabilities.js";
import { type DiskReports, partitionBytes, replicaBytes } from "../partitions/disk-reports.js";
import {
  type Disk,
  Disks,
  diskMaxPercent,
  HEADROOM_PERCENT,
  hasRoom,
} from "../partitions/disk-room.js";
import { goalOf } from "../partitions/partition-state.js";
import { pinnedPartitions } from "../partitions/pins.js";
import {
  keepsSpread,
  type Location,
  locationOf,
  machineOf,
  type RoomOf,
} from "../partitions/placement.js";
import { growthLimits } from "../partitions/wanted-replicas.js";

/** Work that yields wherever its caller may pause it. */
export type Steps<Result = void> = Generator<void, Result, undefined>;

/** In the order in which moves start. */
export const moveReasons = [
  "full-disk",
  "repair",
  "growth",
  "racks",
  "replicas",
  "bytes",
  "leaders",
] as const;
export type MoveReason = (typeof moveReasons)[number];

/** Partitions are added in strides, so that any run of a broker's replicas mixes the topics. */
const STRIDE = 101;

export interface LayoutInput {
  readonly image: MetadataImage;
  readonly states: BrokerStates;
  readonly reports: DiskReports;
  /** Returns what a broker can hold. Default: any number of replicas. */
  readonly roomOf?: RoomOf | undefined;
  /** Only this topic counts. Default: all. */
  readonly topicId?: TopicId | undefined;
}

export interface LayoutBroker extends Location {
  readonly nodeId: NodeId;
  /** Its position in the counts of a topic. */
  readonly index: number;
  readonly state: BrokerState;
  readonly isDiskFull: boolean;
  readonly hasStore: boolean;
  /** Undefined without a report. */
  readonly disk: Disk | undefined;
  readonly replicas: Set<LayoutPartition>;
  readonly replicasMax: number;
  /** The partitions that prefer it as their leader. */
  readonly leaders: Set<LayoutPartition>;
  bytes: number;
}

interface LayoutTopic extends TopicNeeds {
  readonly name: string;
  /** Its partitions grow up to this many replicas. */
  readonly wantedCount: number;
  readonly replicas: number[];
  readonly leaders: number[];
}

export interface LayoutPartition {
  readonly image: PartitionImage;
  readonly topic: LayoutTopic;
  readonly bytes: number;
  isMovable: boolean;
  readonly from: readonly NodeId[];
  brokers: readonly LayoutBroker[];
  /** The reason of its first change. */
  reason: MoveReason | undefined;
}

type Entry = Pick<LayoutPartition, "image" | "isMovable" | "topic">;

/** A replica's or a leadership's way from one broker to another. */
export interface Transfer {
  readonly source: LayoutBroker;
  readonly target: LayoutBroker;
}

export class Layout {
  readonly brokers: readonly LayoutBroker[];
  /** The brokers among which the load is evened out. */
  readonly ready: readonly LayoutBroker[];
  readonly partitions: LayoutPartition[] = [];
  /** In the order of their first change. */
  readonly changed: LayoutPartition[] = [];
  readonly diskMaxPercent: number;
  readonly #byId: ReadonlyMap<NodeId, LayoutBroker>;
  readonly #reports: DiskReports;

  private constructor({ image, reports, roomOf, states, topicId }: LayoutInput) {
    this.#reports = reports;
    // The limit restrains the balancer, and not an operator who spreads a topic.
    this.diskMaxPercent = topicId !== undefined ? 100 : diskMaxPercent(image);
    const disks = new Disks();
    this.brokers = [...image.brokers.values()]
      .sort((one, other) => one.nodeId - other.nodeId)
      .map((broker, index) => ({
        nodeId: broker.nodeId,
        index,
        state: states.get(broker.nodeId) ?? "away",
        isDiskFull: broker.isDiskFull,
        hasStore: hasStore(image, broker),
        disk: disks.of(machineOf(broker), reports.get(broker.nodeId)),
        replicas: new Set(),
        replicasMax: roomOf?.(broker.nodeId)?.replicasMax ?? Number.POSITIVE_INFINITY,
        leaders: new Set(),
        bytes: 0,
        ...locationOf(broker),
      }));
    this.ready = this.brokers.filter(({ isDiskFull, state }) => state === "ready" && !isDiskFull);
    this.#byId = new Map(this.brokers.map((broker) => [broker.nodeId, broker]));
  }

  /** The image may change between the steps: a move that this outdates is refused later. */
  static *of(input: LayoutInput): Steps<Layout> {
    const { image, topicId: only } = input;
    const layout = new Layout(input);
    const topics = [...image.topicsById.values()].filter(
      ({ topicId }) => only === undefined || topicId === only,
    );
    const limitOf = growthLimits(image);
    const entries: Entry[] = [];
    for (const { name, partitions, topicId } of topics) {
      const zeros = layout.brokers.map(() => 0);
      const topic = {
        name,
        wantedCount: limitOf(topicId),
        ...needsOf(topicConfig(image, name)),
        replicas: zeros,
        leaders: [...zeros],
      };
      const pinned = new Set(pinnedPartitions(image, topicId));
      const isBusy = isRestoring(image, topicId);
      for (const partition of partitions) {
        const { isr, leader, replicas } = partition;
        const isLoading = isBusy && isr.length === replicas.length;
        // Without a leader there is nothing to copy from.
        const isMovable = leader !== -1 && !isLoading && !pinned.has(partition.partition);
        entries.push({ image: partition, topic, isMovable });
      }
      yield;
    }
    for (let first = 0; first < STRIDE; first++) {
      for (let index = first; index < entries.length; index += STRIDE) {
        layout.#add(entries[index] as Entry);
        yield;
      }
    }
    return layout;
  }

  /** Whether the target can serve and hold the replica, and its disk stays below `maxPercent` with it. */
  fits(
    { bytes, topic }: LayoutPartition,
    { source, target }: Partial<Transfer> & Pick<Transfer, "target">,
    maxPercent: number = this.diskMaxPercent - HEADROOM_PERCENT,
  ): boolean {
    return (
      (target.hasStore || !topic.isTiered) &&
      target.replicas.size < target.replicasMax &&
      hasRoom({ bytes, from: source?.disk, to: target.disk }, maxPercent)
    );
  }

  /** Whether the replica may move at no cost to the partition's safety. */
  mayMove(partition: LayoutPartition, transfer: Transfer): boolean {
    return (
      partition.isMovable &&
      keepsSpread(partition.brokers, transfer.source, transfer.target) &&
      this.fits(partition, transfer)
    );
  }

  move(partition: LayoutPartition, { source, target }: Transfer, reason: MoveReason): void {
    const brokers = partition.brokers.map((broker) => (broker === source ? target : broker));
    this.#change(partition, brokers, reason);
  }

  /** Adds replicas. The partition gets no other change in this plan. */
  grow(partition: LayoutPartition, target: LayoutBroker): void {
    this.#change(partition, [...partition.brokers, target], "growth");
    partition.isMovable = false;
  }

  lead(partition: LayoutPartition, leader: LayoutBroker): void {
    const followers = partition.brokers.filter((broker) => broker !== leader);
    this.#change(partition, [leader, ...followers], "leaders");
  }

  #change(partition: LayoutPartition, brokers: readonly LayoutBroker[], reason: MoveReason): void {
    count(partition, -1);
    partition.brokers = brokers;
    count(partition, 1);
    if (partition.reason === undefined) {
      partition.reason = reason;
      this.changed.push(partition);
    }
  }

  #add({ image, isMovable, topic }: Entry): void {
    const from = goalOf(image);
    const brokers = from.flatMap((nodeId) => this.#byId.get(nodeId) ?? []);
    const partition: LayoutPartition = {
      image,
      topic,
      bytes: partitionBytes(this.#reports, image),
      isMovable: isMovable && brokers.length === from.length,
      from,
      brokers,
      reason: undefined,
    };
    // The expected replicas replace the reported ones, which may have moved since.
    for (const { disk, nodeId } of this.brokers) {
      if (disk !== undefined) {
        disk.freeBytes += replicaBytes(this.#reports, nodeId, image);
      }
    }
    count(partition, 1);
    this.partitions.push(partition);
  }
}

/** Adds a partition to the figures of its brokers, or takes it out. */
function count(partition: LayoutPartition, sign: 1 | -1): void {
  const { brokers, bytes, topic } = partition;
  const tally = (broker: LayoutBroker, kind: "replicas" | "leaders"): void => {
    broker[kind][sign > 0 ? "add" : "delete"](partition);
    topic[kind][broker.index] = (topic[kind][broker.index] ?? 0) + sign;
  };
  for (const broker of brokers) {
    tally(broker, "replicas");
    if (broker === brokers[0]) {
      tally(broker, "leaders");
    }
    broker.bytes += sign * bytes;
    if (broker.disk !== undefined) {
      broker.disk.freeBytes -= sign * bytes;
    }
  }
}
