// One seed: three replicas of a partition that crash, lose their connections and their disks, hear of changes late and in
// part, and are fenced while they live. In the end everything heals.

import { Prng } from "@millrace/simulation";
import type { SeedOptions, SeedResult } from "../suite.js";
import { events } from "./events.js";
import { heal } from "./healing.js";
import { World } from "./world.js";

const EVENTS = 1_000;

/** Each seed has faults that it sees often, and others never: mixtures that an even share would hardly ever show. */
function drawDeck(random: Prng): typeof events {
  return events.flatMap((event) => {
    const share = event.isFault === true ? random.pick([0, 1, 1, 5]) : 1;
    return new Array<typeof event>(event.weight * share).fill(event);
  });
}

export function runReplicationSeed({ seed, bug, log }: SeedOptions): Promise<SeedResult> {
  const random = Prng.fromSeed(seed);
  const world = new World(random, bug);
  const deck = drawDeck(random);
  let hash = 0;
  const note = (event: string): void => {
    const line = `${String(world.nowMs).padStart(8)} ${event}: ${world.summary()}`;
    log?.(line);
    for (let index = 0; index < line.length; index++) {
      hash = Math.imul(hash ^ line.charCodeAt(index), 0x01000193) >>> 0;
    }
  };
  let { problem } = world;
  let eventCount = 0;
  for (; eventCount < EVENTS && problem === undefined; eventCount++) {
    const { name, event } = deck[random.below(deck.length)] as (typeof events)[number];
    if (event(world)) {
      world.saw(name);
      note(name);
      problem = world.problem;
    }
  }
  problem ??= heal(world);
  note("healed");
  const { committed } = world.observer;
  return Promise.resolve({
    seed,
    problem,
    counts: committed.length >= 20 && world.controller.partition.leaderEpoch >= 3,
    virtualMs: world.nowMs,
    eventCount,
    traceHash: hash.toString(16).padStart(8, "0"),
    faults: world.faults,
    acknowledged: committed.length,
    read: committed.length * world.replicas.length,
  });
}
