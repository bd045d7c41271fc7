// How many partitions of which kind each member gets, so that loads are even and few partitions
// move. The network of a minimum-cost flow: kinds give to members, members have loads. An
// assignment is the best one exactly when no cycle of exchanges makes it cheaper (Klein's cycle
// canceling; the load's cost is convex).

import { Exchanges, type Kind, type Shares } from "./exchanges.js";

/**
 * Shares looked at in all: some tenths of a second. Only hundreds of members that all want
 * different topics need more. Their assignment is then nearly the best one.
 */
const SHARES_MAX = 5_000_000;

export function* balance(
  memberCount: number,
  kinds: readonly Kind[],
): Generator<void, Shares, void> {
  const loads = new Array<number>(memberCount).fill(0);
  const shares = kinds.map(({ had }) => [...had]);
  for (const { members, had } of kinds) {
    yield;
    for (const [at, member] of members.entries()) {
      loads[member] = (loads[member] as number) + (had[at] as number);
    }
  }
  const narrowFirst = [...kinds.entries()].sort(
    ([, a], [, b]) => a.members.length - b.members.length,
  );
  for (const [index, kind] of [...narrowFirst, ...(kinds.length > 1 ? narrowFirst : [])]) {
    yield;
    spread(kind, shares[index] as number[], loads);
  }
  if (kinds.length > 1) {
    const goal = { spreadsKinds: false, sharesMax: SHARES_MAX };
    return yield* new Exchanges(kinds, shares, loads, goal).run();
  }
  return shares;
}

/**
 * Shares out one kind as evenly as the loads of the other kinds allow: like water in a vessel with
 * an uneven floor.
 */
function spread({ count, members, had }: Kind, shares: number[], loads: number[]): void {
  const floors = members.map((member, at) => (loads[member] as number) - (shares[at] as number));
  const level = waterLevel(floors, count);
  let rest = count;
  for (const [at, floor] of floors.entries()) {
    shares[at] = Math.max(0, level - floor);
    rest -= shares[at] as number;
  }
  const keepsOneMore = (at: number): boolean => (had[at] as number) > (shares[at] as number);
  const next = [...members.keys()].filter((at) => (floors[at] as number) <= level);
  for (const at of [...next.filter(keepsOneMore), ...next.filter((at) => !keepsOneMore(at))].slice(
    0,
    rest,
  )) {
    shares[at] = (shares[at] as number) + 1;
  }
  for (const [at, member] of members.entries()) {
    loads[member] = (floors[at] as number) + (shares[at] as number);
  }
}

/** The highest whole level that `count` can fill. */
function waterLevel(floors: readonly number[], count: number): number {
  const sorted = [...floors].sort((a, b) => a - b);
  let level = sorted[0] ?? 0;
  let rest = count;
  for (let wet = 1; wet <= sorted.length; wet++) {
    const room = ((sorted[wet] ?? Number.POSITIVE_INFINITY) - level) * wet;
    if (room > rest) {
      return level + Math.floor(rest / wet);
    }
    rest -= room;
    level = sorted[wet] as number;
  }
  return level;
}
