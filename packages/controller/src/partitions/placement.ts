// Which brokers hold the replicas of a partition: only those that can serve it and have room, never
// two on one host, spread over racks, then even over the topic, then over the cluster. Leaders are
// even, too, and so are those that take over when a broker dies. Pure.

import type { BrokerRoom, NodeId } from "@millrace/protocol";
import { hostCount, hostOf } from "../image/hosts.js";
import type { BrokerImage, MetadataImage, PartitionImage } from "../image/metadata-image.js";
import { canServe, hasStore, NO_NEEDS, type TopicNeeds } from "./capabilities.js";
import { type DiskReports, partitionBytes, replicaBytes } from "./disk-reports.js";
import {
  type Disk,
  Disks,
  diskMaxPercent,
  HEADROOM_PERCENT,
  hasRoom,
  neededMaxPercent,
  tightDisks,
} from "./disk-room.js";
import { takesRecords } from "./fitness.js";
import { brokerNames } from "./health-text.js";

/** The failure domains of a broker. */
export interface Location {
  readonly host: string | number;
  readonly address: string;
  readonly rack: string;
}

interface CandidateBroker extends Location {
  readonly nodeId: NodeId;
  /** A broker that is not there gets replicas only when there are no others. */
  readonly isActive: boolean;
  /** A broker whose disk is above its limit comes after the others, too. */
  readonly isTight: boolean;
  /** So does one that has this many replicas. */
  readonly replicasMax: number;
  readonly hasStore: boolean;
  /** Undefined without a report. */
  readonly disk: Disk | undefined;
  topicReplicas: number;
  topicLeaders: number;
  allReplicas: number;
  allLeaders: number;
  /** How often it has a partition of the topic together with another broker. */
  readonly together: Map<CandidateBroker, number>;
  /** How often another broker would lead in its place. */
  readonly heirs: Map<CandidateBroker, number>;
}

export function locationOf(broker: BrokerImage): Location {
  const address = addressOf(broker.nodeUrl) ?? `node ${broker.nodeId}`;
  return { host: hostOf(broker), address, rack: broker.rack ?? address };
}

/** Returns the name that the brokers with a common disk share. */
export const machineOf = (broker: BrokerImage): string =>
  broker.hostId ?? locationOf(broker).address;

/** Counts the replicas in one failure domain of a broker. */
export function sharing(
  replicas: readonly Location[],
  broker: Location,
  domain: keyof Location,
): number {
  let count = 0;
  for (const replica of replicas) {
    count += Number(replica[domain] === broker[domain]);
  }
  return count;
}

/** Whether a moved replica gets a host of its own, and no more crowded rack or address. */
export function keepsSpread(
  replicas: readonly Location[],
  source: Location,
  target: Location,
): boolean {
  const neighbours = (broker: Location, domain: keyof Location): number =>
    sharing(replicas, broker, domain) - Number(source[domain] === broker[domain]);
  return (
    source !== target &&
    neighbours(target, "rack") <= neighbours(source, "rack") &&
    neighbours(target, "host") === 0 &&
    neighbours(target, "address") <= neighbours(source, "address")
  );
}

/** Brokers that may get replicas. */
export function placeableBrokers(image: MetadataImage): readonly BrokerImage[] {
  return [...image.brokers.values()].filter((broker) => !broker.isDraining);
}

/** Returns the most replicas that a partition can have. */
export const replicasMax = (image: MetadataImage, needs: TopicNeeds = NO_NEEDS): number =>
  hostCount(placeableBrokers(image).filter((broker) => canServe(image, broker, needs)));

/** Why these brokers cannot have the replicas of a partition; undefined: they can. */
export function replicasProblem(
  image: MetadataImage,
  replicas: readonly NodeId[],
): string | undefined {
  const known = new Set(placeableBrokers(image).map(({ nodeId }) => nodeId));
  const unavailable = replicas.find((node) => !known.has(node));
  if (replicas.length === 0 || new Set(replicas).size !== replicas.length) {
    return "a partition has at least one replica, and each broker once";
  }
  if (unavailable !== undefined) {
    return `broker ${unavailable} is not registered, or is being drained`;
  }
  const brokers = replicas.flatMap((node) => image.brokers.get(node) ?? []);
  return hostCount(brokers) < replicas.length
    ? `two of the brokers ${replicas.join(", ")} share a host, which holds at most one replica of a partition: choose one broker of each host`
    : undefined;
}

/** Returns undefined for a broker that has not reported its room. */
export type RoomOf = (nodeId: NodeId) => BrokerRoom | undefined;

export interface PlacementOptions {
  /** A broker that gets no replicas. */
  readonly leaving?: NodeId | undefined;
  /** Default: none, so every copy counts as fitting. */
  readonly reports?: DiskReports | undefined;
  /** Returns what a broker can hold. Default: any number of replicas. */
  readonly roomOf?: RoomOf | undefined;
}

/** The broker for a further replica, or the reason why there is none. */
export type Choice =
  | { readonly kind: "chosen"; readonly nodeId: NodeId }
  | { readonly kind: "no host" }
  | { readonly kind: "no room"; readonly reason: string };

export class Placement {
  readonly #places: readonly CandidateBroker[];
  readonly #byId: ReadonlyMap<NodeId, CandidateBroker>;
  readonly #reports: DiskReports;
  readonly #disks: ReadonlyMap<NodeId, Disk | undefined>;
  readonly #maxPercent: number;
  /** The places that can serve the current topic. */
  #able: readonly CandidateBroker[];

  /** @param image its replicas count: a broker that has many gets fewer */
  constructor(
    image: MetadataImage,
    { leaving, reports = new Map(), roomOf }: PlacementOptions = {},
  ) {
    const disks = new Disks();
    this.#reports = reports;
    this.#maxPercent = diskMaxPercent(image);
    this.#disks = new Map(
      Array.from(image.brokers, ([nodeId, broker]) => [
        nodeId,
        disks.of(machineOf(broker), reports.get(nodeId)),
      ]),
    );
    this.#places = placeableBrokers(image)
      .filter(({ nodeId }) => nodeId !== leaving)
      .sort((one, other) => one.nodeId - other.nodeId)
      .map((broker) => newPlace(image, broker, this.#disks.get(broker.nodeId), roomOf));
    this.#able = this.#places;
    this.#byId = new Map(this.#places.map((place) => [place.nodeId, place]));
    for (const { partitions } of image.brokers.size > 1 ? image.topicsById.values() : []) {
      for (const partition of partitions) {
        this.#countAll(partition.replicas);
        this.#reserveRunningCopies(partition);
      }
    }
  }

  /** How many replicas a partition of the current topic can have. */
  get brokerCount(): number {
    return new Set(this.#able.map(({ host }) => host)).size;
  }

  /** Starts the placement for another topic, which already has these replicas. */
  beginTopic(partitions: Iterable<readonly NodeId[]>, { isTiered }: TopicNeeds = NO_NEEDS): void {
    this.#able = this.#places.filter((place) => place.hasStore || !isTiered);
    for (const place of this.#places) {
      place.topicReplicas = 0;
      place.topicLeaders = 0;
      place.together.clear();
      place.heirs.clear();
    }
    for (const replicas of partitions) {
      this.#countTopic(replicas);
    }
  }

  /** The replicas of a new partition, preferred leader first. There must be as many hosts. */
  newPartition(replicationFactor: number): readonly NodeId[] {
    const [only, another] = this.#able;
    if (only !== undefined && another === undefined) {
      return [only.nodeId];
    }
    const leader = least(this.#able, [
      (place) => Number(!place.isActive),
      (place) => Number(isFull(place)),
      (place) => Number(place.isTight),
      (place) => place.topicLeaders,
      (place) => place.topicReplicas,
      (place) => place.allLeaders,
      (place) => place.allReplicas,
    ]);
    const followers: CandidateBroker[] = [];
    while (followers.length + 1 < replicationFactor) {
      followers.push(this.#next([leader, ...followers], this.#freeFor([leader, ...followers])));
    }
    followers.sort((one, other) => (leader.heirs.get(one) ?? 0) - (leader.heirs.get(other) ?? 0));
    return this.chosenPartition([leader, ...followers].map(({ nodeId }) => nodeId));
  }

  /** Registers a new partition whose replicas the caller chose. */
  chosenPartition(replicas: readonly NodeId[]): readonly NodeId[] {
    this.#countTopic(replicas);
    this.#countAll(replicas);
    return replicas;
  }

  /**
   * Chooses one more broker for a partition that has `replicas`.
   * @param source the broker whose replica the new one replaces
   */
  another(partition: PartitionImage, replicas: readonly NodeId[], source: NodeId = -1): Choice {
    const chosen = replicas.flatMap((nodeId) => this.#byId.get(nodeId) ?? []);
    const free = this.#freeFor(chosen);
    if (free.length === 0) {
      return { kind: "no host" };
    }
    const bytes = partitionBytes(this.#reports, partition);
    const from = this.#disks.get(source);
    const limit = neededMaxPercent(this.#maxPercent);
    const fitsWithin = (maxPercent: number) => (place: CandidateBroker) =>
      hasRoom({ bytes, from, to: place.disk }, maxPercent);
    const fitting = bytes === 0 ? free : free.filter(fitsWithin(limit));
    if (fitting.length === 0) {
      const nodes = brokerNames(
        free.map(({ nodeId }) => nodeId),
        "or",
      );
      const reason = `its ${Math.ceil(bytes / 1e6)} MB would fill the disk of ${nodes} beyond ${limit} %: free space there, add a broker, or raise balancer.disk.max.percent above ${limit}`;
      return { kind: "no room", reason };
    }
    const place = this.#next(chosen, fitting, fitsWithin(this.#maxPercent - HEADROOM_PERCENT));
    place.topicReplicas++;
    place.allReplicas++;
    if (place.disk !== undefined && place.disk !== from) {
      place.disk.freeBytes -= bytes;
    }
    for (const other of chosen) {
      countPair(place, other);
    }
    return { kind: "chosen", nodeId: place.nodeId };
  }

  /**
   * The same replicas, in another order: the one that is to lead fewest of the topic's partitions
   * comes first.
   */
  withLeader(replicas: readonly NodeId[]): readonly NodeId[] {
    const places = replicas.flatMap((nodeId) => this.#byId.get(nodeId) ?? []);
    const [before] = places;
    if (before === undefined) {
      return replicas;
    }
    before.topicLeaders--;
    before.allLeaders--;
    const leader = least(places, [
      (place) => Number(!place.isActive),
      (place) => place.topicLeaders,
      (place) => place.allLeaders,
    ]);
    leader.topicLeaders++;
    leader.allLeaders++;
    return [leader.nodeId, ...replicas.filter((nodeId) => nodeId !== leader.nodeId)];
  }

  #freeFor(chosen: readonly CandidateBroker[]): readonly CandidateBroker[] {
    return this.#able.filter(({ host }) => !chosen.some((other) => other.host === host));
  }

  #next(
    chosen: readonly CandidateBroker[],
    free: readonly CandidateBroker[],
    isRoomy: (place: CandidateBroker) => boolean = () => true,
  ): CandidateBroker {
    const sum = (count: (other: CandidateBroker) => number): number =>
      chosen.reduce((total, other) => total + count(other), 0);
    return least(free, [
      (place) => Number(!place.isActive),
      (place) => sum((other) => Number(other.rack === place.rack)),
      (place) => Number(isFull(place)),
      (place) => Number(place.isTight),
      (place) => Number(!isRoomy(place)),
      (place) => place.topicReplicas,
      (place) => sum((other) => place.together.get(other) ?? 0),
      (place) => place.allReplicas,
    ]);
  }

  #reserveRunningCopies(partition: PartitionImage): void {
    for (const nodeId of partition.addingReplicas) {
      const disk = this.#disks.get(nodeId);
      if (disk !== undefined) {
        disk.freeBytes -=
          partitionBytes(this.#reports, partition) - replicaBytes(this.#reports, nodeId, partition);
      }
    }
  }

  #countTopic(replicas: readonly NodeId[]): void {
    const places = replicas.flatMap((nodeId) => this.#byId.get(nodeId) ?? []);
    const [leader, heir] = places;
    if (leader !== undefined) {
      leader.topicLeaders++;
    }
    if (leader !== undefined && heir !== undefined) {
      leader.heirs.set(heir, (leader.heirs.get(heir) ?? 0) + 1);
    }
    for (const [index, place] of places.entries()) {
      place.topicReplicas++;
      for (const other of places.slice(index + 1)) {
        countPair(place, other);
      }
    }
  }

  #countAll(replicas: readonly NodeId[]): void {
    for (const [index, nodeId] of replicas.entries()) {
      const place = this.#byId.get(nodeId);
      if (place !== undefined) {
        place.allReplicas++;
        place.allLeaders += index === 0 ? 1 : 0;
      }
    }
  }
}

function newPlace(
  image: MetadataImage,
  broker: BrokerImage,
  disk: Disk | undefined,
  roomOf: RoomOf | undefined,
): CandidateBroker {
  return {
    nodeId: broker.nodeId,
    ...locationOf(broker),
    isActive: takesRecords(broker),
    isTight: tightDisks.has(image, String(broker.nodeId)),
    replicasMax: roomOf?.(broker.nodeId)?.replicasMax ?? Number.POSITIVE_INFINITY,
    hasStore: hasStore(image, broker),
    disk,
    topicReplicas: 0,
    topicLeaders: 0,
    allReplicas: 0,
    allLeaders: 0,
    together: new Map(),
    heirs: new Map(),
  };
}

const isFull = (place: CandidateBroker): boolean => place.allReplicas >= place.replicasMax;

/** Nodes at one address probably fail together, so they count as one rack. */
const addressOf = (url: string | null): string | undefined =>
  url === null ? undefined : /^\w+:\/\/(\[[^\]]*\]|[^:/]+)/.exec(url)?.[1];

function countPair(one: CandidateBroker, other: CandidateBroker): void {
  one.together.set(other, (one.together.get(other) ?? 0) + 1);
  other.together.set(one, (other.together.get(one) ?? 0) + 1);
}

/**
 * The first item with the least first figure; among equals, with the least second one, and so on.
 */
export function least<Item>(
  items: readonly Item[],
  figures: readonly ((item: Item) => number)[],
): Item {
  let best = items;
  for (const figure of figures) {
    if (best.length < 2) {
      break;
    }
    const values = best.map(figure);
    const lowest = values.reduce((one, other) => Math.min(one, other));
    best = best.filter((_, index) => values[index] === lowest);
  }
  const [first] = best;
  if (first === undefined) {
    throw new Error("there is no broker to choose");
  }
  return first;
}
