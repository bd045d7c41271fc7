// Fails a simulation in which a fetch waits although it has records, so that only the end of its long
// poll would deliver them. Every simulated broker has this check.

import type { Diagnostics, DiagnosticsChannel, ServerRuntime } from "@millrace/runtime";

interface Partition {
  readonly topic: string;
  readonly highWatermark: number;
  readonly log: { readonly logEndOffset: number };
}

/** The message of the channel "millrace:fetch:parked". */
interface ParkedFetch {
  isWaiting(): boolean;
  /** Returns a partition in which records wait for this fetch. */
  findWork(): Partition | undefined;
}

const CHECK_INTERVAL_MS = 400;
/** A timer that is due at the moment of a check may still wake the fetch. */
const CONFIRMATION_MS = 50;

export function watchingWakeUps(
  { clock, diagnostics }: ServerRuntime,
  fail: (error: Error) => void,
): Diagnostics {
  const check = (fetch: ParkedFetch, hadWork: boolean): void => {
    if (!fetch.isWaiting()) {
      return;
    }
    const { highWatermark, log, topic } = fetch.findWork() ?? {};
    // A transaction's marker counts at once, but wakes the readers when it is committed.
    const hasWork = log !== undefined && highWatermark === log.logEndOffset;
    if (hasWork && hadWork) {
      fail(new Error(`a missed wake-up: a fetch waits although ${topic} has records for it`));
    } else {
      clock.setTimer(hasWork ? CONFIRMATION_MS : CHECK_INTERVAL_MS, () => check(fetch, hasWork));
    }
  };
  const parked: DiagnosticsChannel = {
    hasSubscribers: true,
    publish: (fetch) =>
      void clock.setTimer(CHECK_INTERVAL_MS, () => check(fetch as unknown as ParkedFetch, false)),
  };
  return {
    channel: (name) => (name === "millrace:fetch:parked" ? parked : diagnostics.channel(name)),
  };
}
