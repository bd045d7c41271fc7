// Steps that the tests of schedules and of delayed records with ids share.

import type { Site } from "../../harnesses/sim/site.js";

export const HOUR_MS = 3_600_000;

export const valuesIn = async (site: Site, topic = "orders"): Promise<(string | null)[]> =>
  (await site.records(topic)).map(({ value }) => value);

/** Returns the time at which each run in a topic was due. */
export const runTimesIn = async (site: Site, topic = "orders"): Promise<number[]> =>
  (await site.records(topic)).flatMap(({ runAt }) => runAt ?? []);

export const gapsOf = (times: readonly number[]): number[] =>
  times.slice(1).map((time, index) => time - (times[index] as number));

export function jumpClocks({ machines }: Site, deltaMs: number): void {
  for (const machine of machines) {
    machine.jumpClock(deltaMs);
  }
}

/** Cuts the power of all brokers, and resolves when they serve again. */
export async function powerCut(site: Site, downMs = 100): Promise<void> {
  for (const host of site.host.hosts) {
    host.crash({ powerLoss: true }, downMs);
  }
  await site.until(() => site.host.hosts.every(({ isServing }) => isServing));
}
