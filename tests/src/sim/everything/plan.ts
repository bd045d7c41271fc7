// The plan of one seed: the sizes of the clusters, and the operator's steps.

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

export type StepName =
  | (typeof moves)[number]
  | (typeof chores)[number]
  | "upgrade"
  | "refill a broker";

/** Old brokers cannot do these steps, or do them with weaker guarantees. */
const needsUpgrade: ReadonlySet<StepName> = new Set([
  "promote",
  "promote --now --consistent",
  "topics restore",
]);

export interface Plan {
  readonly activeNodes: number;
  readonly standbyNodes: number;
  /** The active cluster begins with the previous release. */
  readonly isOld: boolean;
  readonly tieredTopics: readonly string[];
  readonly steps: readonly StepName[];
}

export function drawPlan({ random, seed }: Simulation): Plan {
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
  const activeNodes = pick([1, 3]);
  const isOld = activeNodes > 1 && random.below(3) === 0;
  // Consecutive seeds begin with different moves, so that a few seeds have them all.
  const steps: StepName[] = [pick(chores), moves[seed % moves.length] as StepName];
  for (let left = random.below(3); left > 0; left--) {
    steps.push(pick(pick<readonly StepName[]>([moves, chores])));
  }
  if (isOld) {
    const latest = [...steps, "promote" as const].findIndex((step) => needsUpgrade.has(step));
    steps.splice(Math.max(0, latest - random.below(2)), 0, "upgrade");
  }
  // Three replicas can only move among four brokers.
  const hasSpare = activeNodes > 1 && !isOld && seed % 3 !== 0;
  if (hasSpare) {
    steps.unshift("refill a broker");
  }
  return {
    activeNodes: hasSpare ? 4 : activeNodes,
    standbyNodes: pick([1, 1, 3]),
    isOld,
    tieredTopics: ["orders", "events", "debits", "jobs", "receipts"].filter(
      () => random.below(2) === 0,
    ),
    steps,
  };
}
