// A start makes some forty file calls for each log, and serves no client yet. From the page cache a call
// takes a tenth of its trip through the thread pool, so these calls happen in the event loop. Syncs stay in
// the pool, which also takes over if the calls wait for the disk.

import { InlineReads } from "./inline-reads.js";

/** Half of the time. The pool makes several calls at once, so from there on it is quicker. */
const BLOCKED_MS_MAX = 250;

const calls = new InlineReads(() => performance.now(), BLOCKED_MS_MAX);
let startCount = 0;

/** Runs a broker's start. The file calls of this thread may block meanwhile. */
export async function asStartUp<Result>(start: () => Promise<Result>): Promise<Result> {
  startCount += 1;
  try {
    return await start();
  } finally {
    startCount -= 1;
  }
}

/** Returns the gate for file calls in the event loop while a broker starts, and undefined afterwards. */
export const startUpCalls = (): InlineReads | undefined => (startCount > 0 ? calls : undefined);
