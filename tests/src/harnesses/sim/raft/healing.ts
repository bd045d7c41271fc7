// The end of a seed: nothing fails any more. Then there is a leader within bounded time, and a new entry gets everywhere.

import { replaceOldEntry } from "./old-entry.js";
import { work } from "./work.js";
import type { World } from "./world.js";

/** Far more than an election takes, and than a follower needs to catch up. */
const WITHIN_MS = 10_000;

/** In words, when the nodes do not recover. */
export function heal(world: World): string | undefined {
  world.isHealing = true;
  world.cuts.clear();
  world.pausedUntilMs.clear();
  world.slowUntilMs.clear();
  for (const node of world.stopping) {
    world.crash(node);
  }
  for (const node of world.nodes.filter(({ raft }) => raft === undefined)) {
    node.start(world.nowMs);
  }
  replaceOldEntry(world);
  world.cuts.clear();
  // With a batch or two in each round trip, a long backlog alone would use up the time.
  world.messageSizes = [1, 3, 30];
  const startedAtMs = world.nowMs;
  const value = world.nextValue();
  while (world.nowMs - startedAtMs < WITHIN_MS) {
    work(world);
    for (const { node, snapshot } of world.snapshots) {
      node.fetched(snapshot, world.nowMs);
    }
    world.snapshots = [];
    for (const node of world.nodes) {
      if (!node.log.batches.some((batch) => batch.value === value)) {
        node.propose(value, world.nowMs);
      }
    }
    if (world.problem !== undefined || isEverywhere(world, value)) {
      return world.problem;
    }
  }
  return `nothing fails any more, and after ${WITHIN_MS} ms no new entry is everywhere; ${world.summary()}`;
}

function isEverywhere({ nodes }: World, value: string): boolean {
  return nodes.every(({ log, applied }) =>
    log.batches.some((batch) => batch.value === value && batch.endOffset <= applied.offset),
  );
}
