// The restart policy for the processes of `--nodes` and of `millrace cluster start`.

import { setTimeout as sleep } from "node:timers/promises";

const RESTART_MS = 100;
const RESTART_MAX_MS = 10_000;
/** A process that ran for this long restarts after the shortest delay. */
const SETTLED_MS = 30_000;

/** A process to keep running. `End` describes how one run of it ended. */
export interface KeepRunningOptions<End> {
  /** Ends the restarts. The caller stops the running process. */
  readonly signal: AbortSignal;
  /** Starts the process, and resolves when it has ended. */
  run(): Promise<End>;
  /** Reports an unexpected end before the restart. Throws if a restart would not help. */
  onEnd(end: End, delayMs: number): void;
}

/** Starts a process at once, and restarts it after growing delays until the signal aborts. */
export async function keepRunning<End>(options: KeepRunningOptions<End>): Promise<void> {
  const { signal } = options;
  let delayMs = RESTART_MS;
  while (!signal.aborted) {
    const startedAtMs = performance.now();
    const end = await options.run();
    if (signal.aborted) {
      return;
    }
    const hasSettled = performance.now() - startedAtMs > SETTLED_MS;
    delayMs = hasSettled ? RESTART_MS : Math.min(2 * delayMs, RESTART_MAX_MS);
    options.onEnd(end, delayMs);
    await sleep(delayMs, undefined, { signal }).catch(() => undefined);
  }
}
