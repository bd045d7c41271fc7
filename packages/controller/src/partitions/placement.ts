// Which brokers hold the replicas of a partition: never two on one host, spread over racks, then even over the
// topic, then over the cluster. Leaders are even, too, and so are those that take over when a
// broker dies. Pure.

import type { NodeId } from "@millrace/protocol";
import { hostCount, hostOf } from "../image/hosts.js";
import type { BrokerImage, MetadataImage } from "../image/metadata-image.js";
import { takesRecords } from "./partition-state.js";

/** The failure domains of a broker. */
export interface Location {
  readonly host: string | number;
  readonly address: string;
  readonly rack: string;
}

interface Place extends Location {
  readonly nodeId: NodeId;
  /** A broker that is not there gets replicas only when there are no others. */
  readonly isActive: boolean;
  topicReplicas: number;
  topicLeaders: number;
  allReplicas: number;
  allLeaders: number;
  /** How often it has a partition of the topic together with another broker. */
  readonly together: Map<Place, number>;
  /** How often another broker would lead in its place. */
  readonly heirs: Map<Place, number>;
}

export function locationOf(broker: BrokerImage): Location {
  const address = addressOf(broker.nodeUrl) ?? `node ${broker.nodeId}`;
  return { host: hostOf(broker), address, rack: broker.rack ?? address };
}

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
export const replicasMax = (image: MetadataImage): number => hostCount(placeableBrokers(image));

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
  return hostCount(replicas.flatMap((node) => image.brokers.get(node) ?? [])) < replicas.length
    ? `two of the brokers ${replicas.join(", ")} share a host, which holds at most one replica of a partition: choose one broker of each host`
    : undefined;
}

export class Placement {
  readonly #places: readonly Place[];
  readonly #byId: ReadonlyMap<NodeId, Place>;

  /**
   * @param image its replicas count: a broker that has many gets fewer
   * @param leaving a broker that gets none
   */
  constructor(image: MetadataImage, leaving?: NodeId) {
    this.#places = placeableBrokers(image)
      .filter(({ nodeId }) => nodeId !== leaving)
      .sort((one, other) => one.nodeId - other.nodeId)
      .map(newPlace);
    this.#byId = new Map(this.#places.map((place) => [place.nodeId, place]));
    for (const { partitions } of this.#places.length > 1 ? image.topicsById.values() : []) {
      for (const { replicas } of partitions) {
        this.#countAll(replicas);
      }
    }
  }

  /** How many replicas a partition can have. */
  get brokerCount(): number {
    return new Set(this.#places.map(({ host }) => host)).size;
  }

  /** Starts the placement for another topic, which already has these replicas. */
  beginTopic(partitions: Iterable<readonly NodeId[]>): void {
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
    const [only, another] = this.#places;
    if (only !== undefined && another === undefined) {
      return [only.nodeId];
    }
    const leader = least(this.#places, [
      (place) => Number(!place.isActive),
      (place) => place.topicLeaders,
      (place) => place.topicReplicas,
      (place) => place.allLeaders,
      (place) => place.allReplicas,
    ]);
    const followers: Place[] = [];
    while (followers.length + 1 < replicationFactor) {
      followers.push(this.#next([leader, ...followers]));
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

  /** One more broker for a partition that has these; undefined when all hosts have it. */
  another(replicas: readonly NodeId[]): NodeId | undefined {
    const chosen = replicas.flatMap((nodeId) => this.#byId.get(nodeId) ?? []);
    if (this.#freeFor(chosen).length === 0) {
      return undefined;
    }
    const place = this.#next(chosen);
    place.topicReplicas++;
    place.allReplicas++;
    for (const other of chosen) {
      countPair(place, other);
    }
    return place.nodeId;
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

  #freeFor(chosen: readonly Place[]): readonly Place[] {
    return this.#places.filter(({ host }) => !chosen.some((other) => other.host === host));
  }

  #next(chosen: readonly Place[]): Place {
    const free = this.#freeFor(chosen);
    const sum = (count: (other: Place) => number): number =>
      chosen.reduce((total, other) => total + count(other), 0);
    return least(free, [
      (place) => Number(!place.isActive),
      (place) => sum((other) => Number(other.rack === place.rack)),
      (place) => place.topicReplicas,
      (place) => sum((other) => place.together.get(other) ?? 0),
      (place) => place.allReplicas,
    ]);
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

function newPlace(broker: BrokerImage): Place {
  return {
    nodeId: broker.nodeId,
    ...locationOf(broker),
    isActive: takesRecords(broker),
    topicReplicas: 0,
    topicLeaders: 0,
    allReplicas: 0,
    allLeaders: 0,
    together: new Map(),
    heirs: new Map(),
  };
}

/** Nodes at one address probably fail together, so they count as one rack. */
const addressOf = (url: string | null): string | undefined =>
  url === null ? undefined : /^\w+:\/\/(\[[^\]]*\]|[^:/]+)/.exec(url)?.[1];

function countPair(one: Place, other: Place): void {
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
