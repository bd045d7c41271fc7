// Kafka's "uniform": loads as even as the subscriptions allow, and then as few moves as possible.

import type { Assignor } from "./assignor.js";
import { balance } from "./balance.js";
import { assignmentOf, type Bundle, type Bundled, bundlesOf } from "./bundles.js";
import type { Kind } from "./exchanges.js";

export const uniform: Assignor = function* (input) {
  const bundled = yield* bundlesOf(input);
  const had = yield* ownersBefore(bundled);
  const kinds = kindsOf(bundled.bundles);
  const counts: Kind[] = [];
  for (const bundles of kinds) {
    counts.push(yield* countsOf(bundles, had));
  }
  const shares = yield* balance(bundled.members.length, counts);
  for (const [index, bundles] of kinds.entries()) {
    const open = new Int32Array(bundled.members.length);
    for (const [at, member] of (bundles[0] as Bundle).members.entries()) {
      open[member] = shares[index]?.[at] as number;
    }
    yield* handOut(bundles, had, open);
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

/**
 * Turns numbers into partitions. `open` holds each member's count. Members keep what they have, up
 * to that number. The rest goes round, so that the partitions of a busy topic do not meet at one
 * member.
 */
function* handOut(
  bundles: readonly Bundle[],
  had: Owners,
  open: Int32Array,
): Generator<void, void, void> {
  for (const bundle of bundles) {
    yield;
    const { owners } = bundle;
    for (const [partition, owner] of (had.get(bundle) as Int32Array).entries()) {
      if (owner >= 0 && (open[owner] as number) > 0) {
        owners[partition] = owner;
        open[owner] = (open[owner] as number) - 1;
      }
    }
  }
  const next = inTurn(open);
  for (const { owners } of bundles) {
    yield;
    for (const [partition, owner] of owners.entries()) {
      if (owner < 0) {
        owners[partition] = next.next().value ?? -1;
      }
    }
  }
}

/** Each member as often as it has something open, in turn. */
function* inTurn(open: Int32Array): Generator<number, undefined, void> {
  let members = [...open.keys()].filter((member) => (open[member] as number) > 0);
  for (let round = 1; members.length > 0; round++) {
    yield* members;
    members = members.filter((member) => (open[member] as number) > round);
  }
  return undefined;
}
