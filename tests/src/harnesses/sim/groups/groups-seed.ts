// One seed: members come and go, crash, stall and take their time; requests are late, lost and repeated; the broker crashes,
// stands still and finds its disk full. In the end everything heals, and the members must share the partitions evenly.

import { Prng } from "@millrace/simulation";
import type { SeedOptions, SeedResult } from "../suite.js";
import { events } from "./events.js";
import { heal } from "./healing.js";
import { World } from "./world.js";

const EVENTS = 400;

const deck = events.flatMap((event) => new Array<typeof event>(event.weight).fill(event));

const drawEvent = (random: Prng): (typeof events)[number] =>
  deck[random.below(deck.length)] as (typeof events)[number];

export async function runGroupsSeed({ seed, bug, log }: SeedOptions): Promise<SeedResult> {
  const random = Prng.fromSeed(seed);
  const world = new World(random, bug);
  world.setTopic("a", 1 + random.below(5));
  world.setTopic("b", 1 + random.below(3));
  await world.host.lead();
  let hash = 0;
  const note = (event: string): void => {
    const line = `${world.nowMs.toFixed(0).padStart(8)} ${event}: ${world.summary()}`;
    log?.(line);
    for (let index = 0; index < line.length; index++) {
      hash = Math.imul(hash ^ line.charCodeAt(index), 0x01000193) >>> 0;
    }
  };
  let eventCount = 0;
  for (; eventCount < EVENTS && world.problem === undefined; eventCount++) {
    const { name, event } = drawEvent(random);
    if (await event(world)) {
      world.saw(name);
    }
    note(name);
  }
  if (world.problem === undefined) {
    world.problem = await heal(world, note);
  }
  return {
    seed,
    problem: world.problem,
    counts: world.commitCount >= 20,
    virtualMs: world.nowMs,
    eventCount,
    traceHash: hash.toString(16).padStart(8, "0"),
    faults: world.faults,
    acknowledged: world.commitCount,
    read: world.fetchCount,
  };
}
