// Drawn chains of successors on three brokers, with retries, outside replacements and a crash.

import { SCHEDULED_TOPIC } from "@millrace/protocol";
import * as fc from "fast-check";
import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";
import { hostOf, stateOf } from "../tiering/fixtures.js";

const replacing = (id, delayMs) => ({ id, delayMs, replace: true });

async function crashLeader({ sleep, world }, { atMs, topic }) {
  await sleep(atMs);
  hostOf(world, (await stateOf(world, topic)).leaderId).crash({}, 5_000);
}

const PAGES = 5;
const times = fc.constantFrom(0, 1, 20, 300, 1_000, 3_000);
const page = fc.record({
  failures: fc.nat(2),
  beforeMs: times,
  afterMs: times,
  delayMs: times,
});
const restart = fc.record({ pauseMs: fc.nat(15_000), delayMs: times });
const chain = fc.record({
  pages: fc.array(page, { minLength: PAGES, maxLength: PAGES }),
  restarts: fc.array(restart, { maxLength: 3 }),
});
const plans = fc.record({
  seed: fc.nat(1_000_000),
  chains: fc.array(chain, { minLength: 12, maxLength: 12 }),
  crash: fc.option(
    fc.record({ atMs: fc.nat(30_000), topic: fc.constantFrom("polls", SCHEDULED_TOPIC) }),
    { freq: 2 },
  ),
});
const polls = defineQueue("polls", {
  retry: { attempts: 10, backoffMs: 1_000, backoffMaxMs: 1_000 },
  partitions: 2,
});

/** Resolves to the starts of each chain, as `[version, page]`. Each restart adds a version. */
async function live(scene, { chains, crash }) {
  const { client, sleep } = scene;
  const queue = client.queue(polls);
  const starts = chains.map(() => []);
  const handler = async ({ attempt, data: [version, number], id }) => {
    const { afterMs, beforeMs, delayMs, failures } = chains[id].pages[number];
    starts[id].push([version, number]);
    await sleep(beforeMs);
    await (number < PAGES - 1 && queue.add([version, number + 1], replacing(id, delayMs)));
    await sleep(afterMs);
    if (attempt <= failures) {
      throw new Error("the provider is down");
    }
  };
  void queue.work(handler, { concurrency: 20 });
  await Promise.all(chains.map((_, id) => queue.add([0, 0], replacing(`${id}`, 0))));
  const outside = scene.connect().queue(polls);
  const restarts = chains.map(async (each, id) => {
    for (const [at, { delayMs, pauseMs }] of each.restarts.entries()) {
      await sleep(pauseMs);
      await outside.add([at + 1, 0], replacing(`${id}`, delayMs));
    }
  });
  await Promise.all([...restarts, crash && crashLeader(scene, crash)]);
  for (let seen = -1; seen < starts.flat().length; await sleep(20_000)) {
    seen = starts.flat().length;
  }
  expect(await queue.counts()).toMatchObject({ delayed: 0, retrying: 0, running: 0, waiting: 0 });
  return starts;
}

it("a chain never goes back, and its last version runs all its pages and retries", async () => {
  const property = fc.asyncProperty(plans, (plan) =>
    simulated(
      async (scene) => {
        for (const [id, starts] of (await live(scene, plan)).entries()) {
          const { pages, restarts } = plan.chains[id];
          const inOrder = starts.toSorted((a, b) => a[0] - b[0] || a[1] - b[1]);
          expect(starts, `chain ${id}`).toEqual(inOrder);
          const last = starts.filter(([version]) => version === restarts.length);
          const run = last.map(([, number]) => number);
          const due = pages.flatMap(({ failures }, number) => Array(failures + 1).fill(number));
          // A crash can repeat an attempt, or use one up before its handler starts.
          const counted = (numbers) => (plan.crash ? [...new Set(numbers)] : numbers);
          expect(counted(run), `chain ${id}`).toEqual(counted(due));
        }
      },
      { nodes: 3, seed: plan.seed },
    ),
  );
  await fc.assert(property, { numRuns: 6, seed: 20_270_110, endOnFailure: true });
}, 240_000);
