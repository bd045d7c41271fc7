// Kafka's "uniform": loads as even as the subscriptions allow, then as few moves as possible, and
// then each topic as evenly spread as possible, because topics differ in their traffic.

import type { Assignor } from "./assignor.js";
import { balance } from "./balance.js";
import { assignmentOf, type Bundle, type Bundled, bundlesOf } from "./bundles.js";
import type { Kind } from "./exchanges.js";
import { divide, inTurn, spreadTopics } from "./spread.js";

export const uniform: Assignor = function* (input) {
  const bundled = yield* bundlesOf(input);
  const had = yield* ownersBefore(bundled);
  const kinds = kindsOf(bundled.bundles);
  const counts: Kind[] = [];
  for (const bundles of kinds) {
    counts.push(yield* countsOf(bundles, had));
  }
  const shares = yield* balance(bundled.members.length, counts);
  const single: Kind[] = [];
  const estimates: (readonly number[])[] = [];
  for (const [index, bundles] of kinds.entries()) {
    const own: Kind[] = [];
    for (const bundle of bundles) {
      own.push(yield* countsOf([bundle], had));
    }
    for (const [at, estimate] of (yield* divide(own, shares[index] ?? [])).entries()) {
      single.push(own[at] as Kind);
      estimates.push(estimate);
    }
  }
  const spread = yield* spreadTopics(bundled.members.length, single, estimates);
  for (const [index, bundle] of kinds.flat().entries()) {
    yield;
    const open = new Int32Array(bundled.members.length);
    for (const [at, member] of bundle.members.entries()) {
      open[member] = spread[index]?.[at] as number;
    }
    handOut(bundle, had.get(bundle) as Int32Array, open);
  }
  return yield* assignmentOf(bundled);
};

type Owners = ReadonlyMap<Bundle, Int32Array>;

/**
 * By partition number: the member that has it and may keep it, or -1. In a bundle, the largest
 * topic decides.
 */
function* ownersBefore({ members, bundles }: Bundled): Generator<void, Owners, void> {
  const byTopic = new Map(bundles.map((bundle) => [bundle.topics[0]?.topicId, bundle]));
  const owners = new Map(
    bundles.map((bundle) => [bundle, new Int32Array(bundle.owners.length).fill(-1)]),
  );
  for (const [index, { topicIds, partitions: had }] of members.entries()) {
    yield;
    for (const { topicId, partitions } of had) {
      const bundle = byTopic.get(topicId);
      if (bundle?.topics.every((topic) => topicIds.has(topic.topicId)) === true) {
        for (const partition of partitions) {
          // Beyond the end of a typed array nothing is stored: the partition is gone.
          (owners.get(bundle) as Int32Array)[partition] = index;
        }
      }
    }
  }
  return owners;
}

/** Bundles that the same members may get stand together. */
function kindsOf(bundles: readonly Bundle[]): (readonly Bundle[])[] {
  const kinds = new Map<string, Bundle[]>();
  for (const bundle of bundles) {
    const key = bundle.members.join();
    const kind = kinds.get(key);
    if (kind === undefined) {
      kinds.set(key, [bundle]);
    } else {
      kind.push(bundle);
    }
  }
  return [...kinds.values()];
}

function* countsOf(bundles: readonly Bundle[], owners: Owners): Generator<void, Kind, void> {
  const members = bundles[0]?.members ?? [];
  const had = new Int32Array((members.at(-1) ?? -1) + 1);
  let count = 0;
  for (const bundle of bundles) {
    yield;
    count += bundle.owners.length;
    for (const owner of owners.get(bundle) as Int32Array) {
      if (owner >= 0) {
        had[owner] = (had[owner] as number) + 1;
      }
    }
  }
  return { count, members, had: members.map((member) => had[member] as number) };
}

/** Turns numbers into partitions. Members keep what they have, up to their number in `open`. */
function handOut({ owners }: Bundle, had: Int32Array, open: Int32Array): void {
  for (const [partition, owner] of had.entries()) {
    if (owner >= 0 && (open[owner] as number) > 0) {
      owners[partition] = owner;
      open[owner] = (open[owner] as number) - 1;
    }
  }
  const next = inTurn(open).values();
  for (const [partition, owner] of owners.entries()) {
    if (owner < 0) {
      owners[partition] = next.next().value ?? -1;
    }
  }
}
