// How many partitions of each topic a member gets, once its load is known. `divide` makes a quick
// estimate, and exchanges then make it the best one.

import { Exchanges, type Kind, type Shares } from "./exchanges.js";

/** Shares that the exchanges look at in all. A group with more keeps the estimate. */
const SHARES_MAX = 500_000;

/**
 * Divides the members' shares of a kind among its topics, without a further move.
 * @param topics each as a kind of its own, with the same members
 */
export function* divide(
  topics: readonly Kind[],
  shares: readonly number[],
): Generator<void, Shares, void> {
  const gets = topics.map(({ had }) => [...had]);
  const free = topics.map(({ count, had }) => had.reduce((rest, each) => rest - each, count));
  const open: number[] = [];
  for (const [at, share] of shares.entries()) {
    yield;
    const held = topics.flatMap(({ had }, topic) =>
      Array.from({ length: had[at] as number }, (_, rank) => ({ topic, rank })),
    );
    open.push(Math.max(0, share - held.length));
    // A member gives up what it has most of, and among equals what the others have not given up.
    held.sort((a, b) => a.rank - b.rank || (free[b.topic] as number) - (free[a.topic] as number));
    for (const { topic } of held.slice(share)) {
      add(gets[topic] as number[], at, -1);
      add(free, topic, 1);
    }
  }
  const takers = inTurn(open).values();
  for (const [topic, count] of free.entries()) {
    yield;
    for (const at of takers.take(count)) {
      add(gets[topic] as number[], at, 1);
    }
  }
  return gets;
}

/** Returns the shares that spread the topics best, with loads as even and moves as few as the estimate's. */
export function* spreadTopics(
  memberCount: number,
  topics: readonly Kind[],
  estimate: Shares,
): Generator<void, Shares, void> {
  if (topics.length < 2 || topics.length * memberCount > SHARES_MAX / 10) {
    return estimate;
  }
  const loads = new Array<number>(memberCount).fill(0);
  for (const [topic, { members }] of topics.entries()) {
    yield;
    for (const [at, member] of members.entries()) {
      add(loads, member, estimate[topic]?.[at] as number);
    }
  }
  const goal = { spreadsKinds: true, sharesMax: SHARES_MAX };
  return yield* new Exchanges(topics, estimate, loads, goal).run();
}

/** Returns each index as often as its count says, at even distances. */
export const inTurn = (counts: Iterable<number>): number[] =>
  [...counts]
    .flatMap((count, index) =>
      Array.from({ length: count }, (_, turn) => ({ index, place: (turn + 0.5) / count })),
    )
    .sort((a, b) => a.place - b.place)
    .map(({ index }) => index);

function add(counts: number[], index: number, change: number): void {
  counts[index] = (counts[index] as number) + change;
}
