// Evens out a topic's replicas and preferred leaders over the brokers, with few moves. Pure.

import type { BrokerDescription } from "@millrace/client-admin";

export type SpreadBroker = Pick<BrokerDescription, "nodeId" | "nodeUrl" | "rack">;

/** The replicas of one partition, preferred leader first. */
type Replicas = readonly number[];

/** Brokers that share one of these probably fail together. */
const failureDomains: readonly ((broker: SpreadBroker) => string | null)[] = [
  ({ rack }) => rack,
  ({ nodeUrl }) => nodeUrl && new URL(nodeUrl).hostname,
];

/**
 * Returns the new replicas of each partition. Each keeps their number, and loses no rack or address.
 * Replicas on other brokers than the given ones stay.
 */
export function spreadPlan(
  partitions: readonly Replicas[],
  brokers: readonly SpreadBroker[],
): Replicas[] {
  const plan = partitions.map((replicas) => [...replicas]);
  spreadReplicas(plan, brokers);
  spreadLeaders(plan, brokers);
  return plan;
}

function spreadReplicas(plan: readonly number[][], brokers: readonly SpreadBroker[]): void {
  const load = new Load(brokers, plan.flat());
  const byId = new Map(brokers.map((broker) => [broker.nodeId, broker]));
  const slots = plan.flatMap((replicas) => replicas.map((_, index) => ({ replicas, index })));
  load.evenOut(slots, ({ index, replicas }) => {
    const from = replicas[index] as number;
    const fits = (nodeId: number): boolean =>
      !replicas.includes(nodeId) && isAsSafe(replicas.with(index, nodeId), replicas, byId);
    replicas[index] = load.move(from, [...byId.keys()].filter(fits));
  });
}

function spreadLeaders(plan: readonly number[][], brokers: readonly SpreadBroker[]): void {
  const leaders = plan.flatMap((replicas) => replicas.slice(0, 1));
  const load = new Load(brokers, leaders);
  load.evenOut(plan, (replicas) => {
    const leader = load.move(replicas[0] as number, replicas);
    replicas.unshift(...replicas.splice(replicas.indexOf(leader), 1));
  });
}

function isAsSafe(
  after: Replicas,
  before: Replicas,
  byId: ReadonlyMap<number, SpreadBroker>,
): boolean {
  return failureDomains.every((domainOf) => {
    const domainOfNode = (nodeId: number): string | number => {
      const broker = byId.get(nodeId);
      return (broker && domainOf(broker)) ?? nodeId;
    };
    return new Set(after.map(domainOfNode)).size >= new Set(before.map(domainOfNode)).size;
  });
}

/** The number of replicas, or of leaders, on each broker. */
class Load {
  readonly #counts: Map<number, number>;
  #moves = 0;
  /** Only brokers with at least this count give one away. */
  #givingFrom = 0;

  constructor(brokers: readonly SpreadBroker[], holders: readonly number[]) {
    this.#counts = new Map(brokers.map(({ nodeId }) => [nodeId, 0]));
    for (const nodeId of holders.filter((holder) => this.#counts.has(holder))) {
      this.#add(nodeId, 1);
    }
  }

  /** Offers every item for a move, until none moves. Brokers above the mean give first. */
  evenOut<Item>(items: readonly Item[], offer: (item: Item) => void): void {
    const counts = [...this.#counts.values()];
    const mean = counts.reduce((sum, count) => sum + count, 0) / counts.length;
    for (const givingFrom of [Math.floor(mean) + 1, 0]) {
      this.#givingFrom = givingFrom;
      for (let before = -1; before < this.#moves; ) {
        before = this.#moves;
        items.forEach(offer);
      }
    }
  }

  /** Moves one to the candidate with the fewest, if that evens them out. Returns its holder. */
  move(from: number, candidates: readonly number[]): number {
    const countOf = (nodeId: number): number => this.#counts.get(nodeId) ?? Number.NaN;
    const [to] = candidates
      .filter((nodeId) => countOf(nodeId) + 1 < countOf(from))
      .sort((one, other) => countOf(one) - countOf(other));
    if (to === undefined || countOf(from) < this.#givingFrom) {
      return from;
    }
    this.#add(from, -1);
    this.#add(to, 1);
    this.#moves++;
    return to;
  }

  #add(nodeId: number, change: number): void {
    this.#counts.set(nodeId, (this.#counts.get(nodeId) ?? 0) + change);
  }
}
