// One seed of the Raft suite: a cluster with a mixture of faults, then the end of all faults.

import { ModelNode } from "@millrace/models/raft";
import { Prng } from "@millrace/simulation";
import type { SeedOptions, SeedResult } from "../suite.js";
import { events } from "./events.js";
import { heal } from "./healing.js";
import { plant } from "./planted-bugs.js";
import { World } from "./world.js";

const EVENTS = 800;

/** Each seed has faults that it sees often, and others never: mixtures that an even share would hardly ever show. */
function drawDeck(random: Prng): typeof events {
  return events.flatMap((event) => {
    const share = event.isFault === true ? random.pick([0, 0, 1, 1, 5]) : 1;
    return new Array<typeof event>(event.weight * share).fill(event);
  });
}

export async function runRaftSeed({ seed, bug, log }: SeedOptions): Promise<SeedResult> {
  const random = Prng.fromSeed(seed);
  const world = new World(random, bug === undefined ? ModelNode : await plant(bug));
  const deck = drawDeck(random);
  let hash = 0;
  const note = (event: string): void => {
    log?.(`${String(world.nowMs).padStart(8)} ${event}: ${world.summary()}`);
    for (const value of world.marks()) {
      hash = Math.imul(hash ^ value, 0x01000193) >>> 0;
    }
  };
  let eventCount = 0;
  let problem: string | undefined;
  try {
    for (; eventCount < EVENTS && problem === undefined; eventCount++) {
      const { name, event } = deck[random.below(deck.length)] as (typeof events)[number];
      if (event(world)) {
        world.saw(name);
        note(name);
        problem = world.problem;
      }
    }
    problem ??= heal(world);
  } catch (error) {
    // The core refuses what must not be, and so does the log.
    problem = error instanceof Error ? error.message : String(error);
  }
  note("healed");
  const { committedOffset, leaderCount } = world.observer;
  return {
    seed,
    problem,
    counts: committedOffset >= 20 && leaderCount >= 2,
    virtualMs: world.nowMs,
    eventCount,
    traceHash: hash.toString(16).padStart(8, "0"),
    faults: world.faults,
    acknowledged: committedOffset,
    read: committedOffset * world.nodes.length,
  };
}
