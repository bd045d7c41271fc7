// The plan of a seed of the suite `disks`: which brokers stop and how, the fault of one disk, and
// when each broker returns.

import type { Random } from "@millrace/runtime";

export const faultKinds = [
  "none",
  "flipped bit",
  "zeroed block",
  "short file",
  "missing file",
  "old file",
  "old directory",
] as const;
export type FaultKind = (typeof faultKinds)[number] | "unreadable block";

export type Stop = "kill" | "power cut" | "stop" | "none";

export interface Plan {
  readonly fault: FaultKind;
  /** The index of the broker with the faulty disk. */
  readonly victim: number;
  /** The index of a broker that is killed long before the others, and so falls out of sync. */
  readonly absent: number | undefined;
  /** The time from the old copy to the absent broker's end. Negative: the copy is the later. */
  readonly copyLeadMs: number;
  /** Whether the leaders change after the old copy was taken. */
  readonly movesLeaders: boolean;
  /** The time without writes before the brokers stop. */
  readonly idleMs: number;
  /** By broker. */
  readonly stops: readonly Stop[];
  readonly downMs: readonly number[];
}

export const BROKERS = 3;

export const pick = <Item>(random: Random, items: readonly Item[]): Item =>
  items[random.below(items.length)] as Item;

export function drawPlan(random: Random, seed: number): Plan {
  const drawn = pick<FaultKind>(random, [...faultKinds, "flipped bit", "old directory"]);
  // By the seed, so that the seeds of the planted bugs keep their plans.
  const fault = seed % 7 === 5 ? "unreadable block" : drawn;
  const victim = random.below(BROKERS);
  const other = (victim + 1 + random.below(BROKERS - 1)) % BROKERS;
  const absent = random.below(2) === 0 ? other : undefined;
  const common = pick<Stop>(random, ["kill", "power cut", "power cut", "stop"]);
  const sparesSome = random.below(4) === 0;
  const stops = Array.from({ length: BROKERS }, (_, index) =>
    sparesSome && index !== victim && random.below(2) === 0 ? "none" : common,
  );
  // The faulty log can do most harm if it returns early, with one other broker.
  const late = random.below(4) === 0 ? -1 : BROKERS - victim - other;
  const downMs = stops.map((_, index) =>
    pick(random, index === late ? [1_500, 15_000, 15_000, 40_000] : [0, 0, 100, 1_500, 6_000]),
  );
  return {
    fault,
    victim,
    absent,
    copyLeadMs: pick(random, [-3_000, 2_000, 70_000]),
    movesLeaders: random.below(3) === 0,
    idleMs: pick(random, [0, 0, 1_000, 12_000]),
    stops,
    downMs,
  };
}

/**
 * Whether no running broker may be able to notice the fault: one replica is out of sync, the other
 * sound one is away, and the disk looks as if it had never got its last writes.
 */
export function isUndetectable({ absent, copyLeadMs, fault, stops, victim }: Plan): boolean {
  const isOtherAway = stops.every((stop, index) => stop !== "none" || index === absent);
  const looksSound =
    fault === "old directory"
      ? copyLeadMs < 60_000
      : fault !== "flipped bit" && fault !== "unreadable block";
  return fault !== "none" && absent !== undefined && absent !== victim && isOtherAway && looksSound;
}
