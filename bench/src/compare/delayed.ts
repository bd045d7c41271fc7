// The rates at which delayed jobs are added and delivered, while 10,000 others wait. Half of the jobs
// have an id, and those of a turn are due at one moment.

import { setTimeout as sleep } from "node:timers/promises";
import { compareInTurns, type Figures } from "./turns.js";
import { type Connection, type Workload, withCheckouts, withConnection } from "./workload.js";

const JOBS = 10_000;
const CALLERS = 200;
const DAY_MS = 86_400_000;
const POLL_MS = 5;

async function addAll(add: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < JOBS) {
      await add(next++);
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
}

const rateSince = (startMs: number): number => (1_000 * JOBS) / (Date.now() - startMs);

/** Returns the function that measures one turn. */
async function prepare({ client, sdk }: Connection): Promise<() => Promise<Figures>> {
  const queue = client.queue(sdk.defineQueue("reminders", { partitions: 1 }));
  const deliveredCount = async (): Promise<number> =>
    (await client.admin().listOffsets("reminders", "latest"))[0]?.offset ?? 0;
  const fillStartMs = Date.now();
  await addAll((number) => queue.add(number, { id: `far-${number}`, delayMs: DAY_MS }));
  let addMs = Date.now() - fillStartMs;
  return async () => {
    const before = await deliveredCount();
    const startMs = Date.now();
    const deliverAt = startMs + 2 * addMs;
    await addAll((number) =>
      queue.add(number, { deliverAt, ...(number % 2 === 0 && { id: `${before + number}` }) }),
    );
    const adds = rateSince(startMs);
    addMs = Date.now() - startMs;
    await sleep(Math.max(0, deliverAt - Date.now()));
    while ((await deliveredCount()) < before + JOBS) {
      await sleep(POLL_MS);
    }
    return { "adds/s": adds, "deliveries/s": rateSince(deliverAt) };
  };
}

export const delayed: Workload = (title, settings) =>
  withCheckouts(settings, withConnection, async (connections) => {
    const sides = [];
    for (const [name, connection] of connections) {
      sides.push({ name, measure: await prepare(connection) });
    }
    await compareInTurns(title, sides, { turns: settings.turns ?? 9, warmUpTurns: 2 });
  });
