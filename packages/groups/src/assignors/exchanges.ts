// Finds cycles of exchanges that make an assignment better: Bellman and Ford's algorithm over
// members, kinds and loads.

/** Partitions that the same members may get. */
export interface Kind {
  readonly count: number;
  readonly members: readonly number[];
  /** By position in `members`: how many each has so far. */
  readonly had: readonly number[];
}

/** By kind, and by position in its `members`: how many each gets. */
export type Shares = readonly (readonly number[])[];

export interface Goal {
  /** Whether each kind's own evenness counts, after that of the loads and after the moves. */
  readonly spreadsKinds: boolean;
  /** The search ends when it has looked at this many shares. */
  readonly sharesMax: number;
}

/** One member's share of one kind. */
interface Share {
  readonly member: number;
  readonly had: number;
  gets: number;
}

/**
 * How a node was reached: from which one, and by giving (1) or taking (-1) one partition of a
 * share, or of a load.
 */
interface Step {
  readonly from: number;
  readonly share: Share | undefined;
  readonly change: 1 | -1;
}

type Cycle = readonly (readonly [node: number, step: Step])[];

export class Exchanges {
  readonly #shares: readonly (readonly Share[])[];
  readonly #loads: number[];
  /** The node that all loads hang on; members come before, kinds behind it. */
  readonly #hub: number;
  /** By node: the least that reaching it costs, as far as known, and the last step there. */
  #costs: number[] = [];
  #steps: (Step | undefined)[] = [];
  #isImproved = false;
  #lookedAt = 0;
  readonly #goal: Goal;
  /** One move outweighs all that a cycle can gain in spreading the kinds. */
  readonly #moveCost: number;

  constructor(kinds: readonly Kind[], gets: Shares, loads: number[], goal: Goal) {
    this.#goal = goal;
    this.#moveCost = kinds.reduce((sum, { count }) => sum + 2 * count + 2, 1);
    this.#loads = loads;
    this.#hub = loads.length;
    this.#shares = kinds.map(({ members, had }, kind) =>
      members.map((member, at) => ({
        member,
        had: had[at] as number,
        gets: gets[kind]?.[at] as number,
      })),
    );
  }

  /** Makes exchanges until none helps, and returns who gets how many. */
  *run(): Generator<void, Shares, void> {
    for (let cycle = yield* this.#find(); cycle !== undefined; cycle = yield* this.#find()) {
      for (const [node, { from, share, change }] of cycle) {
        if (share !== undefined) {
          share.gets += change;
        } else {
          const member = from === this.#hub ? node : from;
          this.#loads[member] = (this.#loads[member] as number) + change;
        }
      }
    }
    return this.#shares.map((shares) => shares.map(({ gets }) => gets));
  }

  *#find(): Generator<void, Cycle | undefined, void> {
    const nodeCount = this.#hub + 1 + this.#shares.length;
    this.#costs = new Array<number>(nodeCount).fill(0);
    this.#steps = new Array<undefined>(nodeCount).fill(undefined);
    this.#isImproved = true;
    let cycle: Cycle | undefined;
    while (cycle === undefined && this.#isImproved && this.#lookedAt < this.#goal.sharesMax) {
      this.#isImproved = false;
      this.#tryLoads();
      for (const [kind, shares] of this.#shares.entries()) {
        yield;
        this.#tryShares(this.#hub + 1 + kind, shares);
      }
      cycle = cycleIn(this.#steps);
    }
    return cycle;
  }

  #tryLoads(): void {
    // Balance comes first: one step of it outweighs every move that a cycle can save.
    const weight = (this.#shares.length + 1) * this.#moveCost;
    for (const [member, load] of this.#loads.entries()) {
      this.#try(member, this.#hub, weight * (2 * load + 1), 1);
      if (load > 0) {
        this.#try(this.#hub, member, -weight * (2 * load - 1), -1);
      }
    }
  }

  #tryShares(kind: number, shares: readonly Share[]): void {
    this.#lookedAt += shares.length;
    for (const share of shares) {
      this.#try(kind, share.member, this.#costOf(share, share.gets + 1), 1, share);
      if (share.gets > 0) {
        this.#try(share.member, kind, -this.#costOf(share, share.gets), -1, share);
      }
    }
  }

  /** Returns the cost of a share's `nth` partition. */
  #costOf({ had }: Share, nth: number): number {
    return (nth > had ? this.#moveCost : 0) + (this.#goal.spreadsKinds ? 2 * nth - 1 : 0);
  }

  #try(from: number, to: number, cost: number, change: 1 | -1, share?: Share): void {
    const total = (this.#costs[from] as number) + cost;
    if (total < (this.#costs[to] as number)) {
      this.#costs[to] = total;
      this.#steps[to] = { from, share, change };
      this.#isImproved = true;
    }
  }
}

/**
 * Steps that lead back to where they began. They only do when their costs add up to less than
 * nothing.
 */
function cycleIn(steps: readonly (Step | undefined)[]): Cycle | undefined {
  const seenFrom = new Array<number>(steps.length).fill(-1);
  for (let start = 0; start < steps.length; start++) {
    let node = start;
    for (let step = steps[node]; step !== undefined && seenFrom[node] === -1; step = steps[node]) {
      seenFrom[node] = start;
      node = step.from;
    }
    if (steps[node] !== undefined && seenFrom[node] === start) {
      return cycleThrough(node, steps);
    }
  }
  return undefined;
}

function cycleThrough(start: number, steps: readonly (Step | undefined)[]): Cycle {
  const cycle: [number, Step][] = [];
  let node = start;
  do {
    const step = steps[node] as Step;
    cycle.push([node, step]);
    node = step.from;
  } while (node !== start);
  return cycle;
}
