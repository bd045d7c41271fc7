// Counts the work of a round in each process.
//
// Each counter is read after every round, and the result is a low quantile of the rounds. Other work,
// such as a heartbeat, only ever adds to a round. So the result does not depend on how long the rounds
// take, as long as some of them contain no other work.

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Workload } from "./commands.js";
import type { Rig, Role } from "./rig.js";

/** After the acknowledgement, the followers and the consumer still send their next fetches. */
const SETTLE_MS = 2;

export interface Counter {
  /** Returns the counter's present value in each process of the rig. */
  read(rig: Rig): Promise<number[]>;
  /** The quantile of the rounds that is reported. */
  readonly share: number;
}

/** On an overloaded machine, as few as a tenth of the rounds contain no other work. */
const QUIET_SHARE = 0.05;

export const heapBytes: Counter = { read: (rig) => rig.askAll("heapBytes"), share: QUIET_SHARE };

/** Call `rig.askAll("countPromises")` first. From then on, `await` allocates more. */
export const promises: Counter = { read: (rig) => rig.askAll("promises"), share: QUIET_SHARE };

/** The system calls that read or write a socket, a file or a thread's wake-up signal. Linux only. */
export const readsAndWrites: Counter = {
  read: async (rig) =>
    rig.processes.map(({ pid }) => {
      const calls = readFileSync(`/proc/${pid}/io`, "utf8").matchAll(/^sysc[rw]: (\d+)/gm);
      return Array.from(calls).reduce((sum, match) => sum + Number(match[1]), 0);
    }),
  // While its disk is quick, a follower syncs without a thread, and saves two calls. A lower quantile
  // would report that even when it is rare.
  share: 0.2,
};

export type Figures = Record<Role | "all", number>;

const quantile = (numbers: readonly number[], share: number): number =>
  numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length * share)] ?? Number.NaN;

/** Sums a figure of each process by role. */
export function byRole(rig: Rig, figureOf: (index: number) => number): Figures {
  const figures = { producer: 0, leader: 0, followers: 0, consumer: 0, all: 0 };
  for (const [index, { role }] of rig.processes.entries()) {
    const figure = figureOf(index);
    figures[role] += figure;
    figures.all += figure;
  }
  return figures;
}

/** Returns how much the counter grows in a round, without the cost of measuring. */
export async function countPerRound(
  rig: Rig,
  counter: Counter,
  { rounds, workload }: { readonly rounds: number; readonly workload: Workload },
): Promise<Figures> {
  const overhead = await quietGrowth(rig, counter, "empty", 50);
  const growth = await quietGrowth(rig, counter, workload, rounds);
  return byRole(rig, (index) => (growth[index] ?? 0) - (overhead[index] ?? 0));
}

async function quietGrowth(
  rig: Rig,
  counter: Counter,
  workload: Workload,
  rounds: number,
): Promise<number[]> {
  const samples = rig.processes.map((): number[] => []);
  let before = await counter.read(rig);
  for (let round = 0; round < rounds; round++) {
    await rig.round(workload);
    await sleep(SETTLE_MS);
    const after = await counter.read(rig);
    for (const [index, list] of samples.entries()) {
      list.push((after[index] ?? 0) - (before[index] ?? 0));
    }
    before = after;
  }
  // The heap shrinks in a round with a garbage collection.
  return samples.map((list) =>
    quantile(
      list.filter((growth) => growth >= 0),
      counter.share,
    ),
  );
}
