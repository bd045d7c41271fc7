// The plan of one seed: the sizes of the clusters, and the operator's steps.

import type { Random } from "@millrace/runtime";
import type { Simulation } from "@millrace/simulation";

const moves = ["promote", "restore", "promote --now", "promote --now --consistent"] as const;
const chores = [
  "add a partition",
  "trim",
  "recreate",
  "drill",
  "topics restore",
  "wipe a disk",
] as const;

const surprises = ["a wrong clock", "a wrong clock", "a second region"] as const;

/** The short world has fewer applications, brokers and steps, so that many seeds are affordable. */
export type Size = "full" | "short";

export type StepName =
  | (typeof moves)[number]
  | (typeof chores)[number]
  | (typeof surprises)[number]
  | "upgrade"
  | "refill a broker";

/** Old brokers cannot do these steps, or do them with weaker guarantees. */
const needsUpgrade: ReadonlySet<StepName> = new Set([
  "promote",
  "promote --now --consistent",
  "topics restore",
]);

export interface Plan {
  readonly size: Size;
  /** The ledger's own users take part. */
  readonly hasUsers: boolean;
  readonly activeNodes: number;
  readonly standbyNodes: number;
  /** The active cluster begins with the previous release. */
  readonly isOld: boolean;
  readonly tieredTopics: readonly string[];
  readonly steps: readonly StepName[];
}

/** The search for planted bugs uses the seeds up to this one. They omit the users, to keep it short. */
export const PLANTED_SEEDS_MAX = 40;

const pickFrom = <T>(random: Random, list: readonly T[]): T => list[random.below(list.length)] as T;

/** Consecutive seeds have different moves, so that a few seeds have them all. */
const moveOf = (seed: number): StepName => moves[seed % moves.length] as StepName;

const drawTiered = (random: Random): string[] =>
  ["orders", "events", "debits", "jobs", "receipts"].filter(() => random.below(2) === 0);

function insertUpgrade(random: Random, steps: StepName[]): void {
  const latest = [...steps, "promote" as const].findIndex((step) => needsUpgrade.has(step));
  steps.splice(Math.max(0, latest - random.below(2)), 0, "upgrade");
}

export function drawFullPlan({ random, seed }: Simulation): Plan {
  const pick = <T>(list: readonly T[]): T => pickFrom(random, list);
  const activeNodes = pick([1, 3]);
  const isOld = activeNodes > 1 && random.below(3) === 0;
  const steps: StepName[] = [pick(chores), moveOf(seed)];
  for (let left = random.below(3); left > 0; left--) {
    steps.push(pick(pick<readonly StepName[]>([moves, chores])));
  }
  if (isOld) {
    insertUpgrade(random, steps);
  }
  // Three replicas can only move among four brokers.
  const hasSpare = activeNodes > 1 && !isOld && seed % 3 !== 0;
  if (hasSpare) {
    steps.unshift("refill a broker");
  }
  const standbyNodes = pick([1, 1, 3]);
  const tieredTopics = drawTiered(random);
  const hasUsers = seed > PLANTED_SEEDS_MAX;
  if (hasUsers && random.below(3) === 0) {
    steps.splice(random.below(steps.length + 1), 0, pick(surprises));
  }
  return {
    size: "full",
    hasUsers,
    activeNodes: hasSpare ? 4 : activeNodes,
    standbyNodes,
    isOld,
    tieredTopics,
    steps,
  };
}

/** Draws one move, and for two seeds of three one more step. Most clusters have one broker. */
export function drawShortPlan({ random, seed }: Simulation): Plan {
  const activeNodes = random.below(8) === 0 ? 3 : 1;
  const isOld = activeNodes > 1 && random.below(3) === 0;
  const steps = [moveOf(seed)];
  const others = pickFrom<readonly StepName[]>(random, [[], chores, surprises]);
  if (others.length > 0) {
    steps.splice(random.below(2), 0, pickFrom(random, others));
  }
  if (isOld) {
    insertUpgrade(random, steps);
  }
  const tieredTopics = drawTiered(random);
  return {
    size: "short",
    hasUsers: true,
    activeNodes,
    standbyNodes: 1,
    isOld,
    tieredTopics,
    steps,
  };
}
