// Polls the checks on groups and dead letters. They need a consumer, which is loaded on first use.

import { type Polled, usePolling } from "./polling.js";
import type { Work } from "./work.js";

const INTERVAL_MS = 3_000;
/** A cluster with more topics and groups than `MANY` is checked less often. */
const SLOW_INTERVAL_MS = 10_000;
const MANY = 100;

let everyMs = INTERVAL_MS;

async function load(): Promise<Work> {
  const work = await (await import("./work.js")).readWork();
  everyMs = work.groups.length + work.traffic.topics.length > MANY ? SLOW_INTERVAL_MS : INTERVAL_MS;
  return work;
}

export const useWork = (): Polled<Work> => usePolling(load, everyMs);
