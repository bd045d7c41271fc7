// What a round is made of, drawn from its seed: how many partitions, which faults, and what the machines need for them.

import { Prng } from "@millrace/simulation";
import { drawSchedule, type Fault, losesRecords } from "../sim/cluster/faults.js";
import {
  type ChaosKind,
  chaosKinds,
  lastingKinds,
  needsFourMachines,
  needsShim,
  needsSmallDisk,
  REPLACES_ALL,
} from "./faults.js";

export interface Plan {
  readonly seed: number;
  readonly stormMs: number;
  readonly machines: number;
  readonly partitions: number;
  readonly schedule: readonly Fault<ChaosKind>[];
  /** Power may fail, or syncs. */
  readonly isCuttable: boolean;
  readonly hasSmallDisks: boolean;
}

export interface PlanOptions {
  readonly seed: number;
  readonly stormMs: number;
  /** All of these; undefined: some of all there are. */
  readonly kinds: readonly ChaosKind[] | undefined;
  /** A fault that stays for the whole storm. Default: every third round without `kinds` has one. */
  readonly lasting?: ChaosKind | undefined;
}

/** Rounds have the kinds in turn: in so many of them, one after the other, each kind happens. */
const ROUNDS_FOR_ALL = 5;

/** Every third round has one of the lasting faults, each in turn. */
const lastingKindOf = (seed: number): ChaosKind | undefined =>
  seed % 3 === 0 ? lastingKinds[(seed / 3) % lastingKinds.length] : undefined;

export function drawPlan({ kinds, lasting, seed, stormMs }: PlanOptions): Plan {
  const random = Prng.fromSeed(seed).fork("plan");
  const surely =
    kinds ?? chaosKinds.filter((_, index) => index % ROUNDS_FOR_ALL === seed % ROUNDS_FOR_ALL);
  const isLarge = random.chance(0.25) || surely.some((kind) => needsFourMachines.has(kind));
  const nodes = isLarge ? 4 : 3;
  const replacesAll = surely.includes(REPLACES_ALL);
  const fits = (kind: ChaosKind): boolean =>
    (nodes > 3 || !needsFourMachines.has(kind)) &&
    (replacesAll ? !losesRecords.has(kind) : kind !== REPLACES_ALL);
  const schedule = drawSchedule(random, {
    nodes,
    stormMs,
    kinds: kinds ?? chaosKinds.filter(fits),
    surely,
    ...(kinds === undefined ? {} : { share: 1 }),
    lastsMsMax: stormMs / 3,
  });
  const lastingKind = lasting ?? (kinds === undefined ? lastingKindOf(seed) : undefined);
  if (lastingKind !== undefined) {
    const node = 1 + random.below(nodes);
    schedule.unshift({
      kind: lastingKind,
      atMs: 0,
      node,
      other: 1 + (node % nodes),
      forMs: stormMs,
    });
  }
  return {
    seed,
    stormMs,
    machines: nodes,
    partitions: 1 + random.below(6),
    schedule,
    isCuttable: schedule.some(({ kind }) => needsShim.has(kind)),
    hasSmallDisks: schedule.some(({ kind }) => needsSmallDisk.has(kind)),
  };
}
