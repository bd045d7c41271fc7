// The steps that only the ledger judges: a wrong clock, another region, and a topic that stays behind.

import { Millrace } from "millrace";
import type { Site } from "../site.js";
import { effectOf, resultOf } from "./results.js";
import { MAILERS, work } from "./users/mailers.js";
import { OFFERS } from "./users/offers.js";
import type { World } from "./world.js";

/**
 * The short world's error outlasts the checker's timeout, and stays within the window of record ids.
 * The full world's applications wait for delays that began by the wrong clock, so its error is small.
 */
const clockErrorMs = { short: 20 * 60_000, full: 10_000 };
/** A mirror copies the settings of queues every five seconds. */
const FOLLOW_MS = 7_000;
const MAIL = "asia.mail";

/** The clock of one broker of the active cluster, or of all, is wrong for a few seconds. */
export async function wrongClock(world: World): Promise<void> {
  const { checker, clusters, plan, simulation } = world;
  const { random } = simulation;
  const { machines } = clusters.active;
  const one = random.below(2 * machines.length);
  const wrong = one < machines.length ? machines.slice(one, one + 1) : machines;
  const errorMs = clockErrorMs[plan.size] * (random.below(3) === 0 ? -1 : 1);
  const sinceMs = simulation.nowMs;
  for (const machine of wrong) {
    machine.jumpClock(errorMs);
  }
  const readings = (): number[] => wrong.map(({ clock }) => clock.nowMs());
  const fromMs = Math.min(...readings());
  await simulation.sleep(2_000 + random.below(3_000));
  if (errorMs < 0) {
    world.timers?.clockWasBehind({ fromMs, untilMs: Math.max(...readings()), byMs: -errorMs });
  }
  for (const machine of wrong) {
    machine.jumpClock(-errorMs);
  }
  checker.ledger.clockWasWrong(sinceMs);
  world.printShop?.clockWasWrong(sinceMs);
  await simulation.sleep(2_000);
}

/** Another region mirrors a topic, and has a queue of the same name on a topic of its own. */
export async function secondRegion({ checker, clusters, simulation }: World): Promise<void> {
  const { ledger } = checker;
  const { active } = clusters;
  const site = await clusters.startRegion();
  const machine = simulation.node(`${site.name}-mailer`);
  const runtime = machine.runtime();
  const client = new Millrace({ runtime, bootstrap: site.host.urls });
  const send = (value: string): Promise<unknown> =>
    ledger.send({ topic: MAIL, value }, resultOf(client.producer().send({ topic: MAIL, value })));
  await site.admin.createTopic(MAIL, { partitions: 1 });
  ledger.queued(MAIL);
  const stopping = new AbortController();
  const { signal } = stopping;
  const working = checker.watch(work({ client, ledger, topic: MAIL }, { runtime, signal }));
  await send("first");
  await checker.audit(site, [MAIL]);

  // Brokers of an older release refuse the pause.
  const { kind } = await effectOf(active.admin.queues.pause(MAILERS));
  await site.admin.mirrors.create(OFFERS, { from: active.address });
  await simulation.sleep(FOLLOW_MS);
  await send("while the other region pauses");
  await checker.audit(site, [MAIL]);

  await site.admin.queues.pause(MAILERS);
  ledger.queued(MAIL, { isPaused: true });
  await send("while the other region resumes");
  if (kind === "acknowledged") {
    await active.admin.queues.resume(MAILERS);
  }
  await simulation.sleep(FOLLOW_MS);
  ledger.queued(MAIL);
  await site.admin.queues.resume(MAILERS);
  await checker.audit(site, [MAIL]);

  stopping.abort();
  await working;
  ledger.close(MAIL);
  machine.crash();
  site.retire();
}

/** Creates a topic, and writes to it. A disaster may have cut the link to the mirror. */
export async function openShop({ checker, simulation }: World, site: Site): Promise<string> {
  const topic = `shop-${Math.round(simulation.nowMs)}`;
  await effectOf(site.admin.createTopic(topic, { partitions: 1 }));
  const written = resultOf(site.write(topic, ["refund"]).then(() => undefined));
  await checker.ledger.send({ topic, value: "refund" }, written);
  return topic;
}
