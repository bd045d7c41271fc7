// Locks live only in the memory of a partition's leader, so a new leader does not know which jobs
// are running. It therefore begins with a claim period, in which it hands out nothing.
//
// The period waits for the members that the group's coordinator lists as claimants. A member is
// heard when it has said that it holds no further job of the partition. The period ends when all are
// heard, or when its time is over, and it never begins again. Members that do not claim, such as
// Kafka's share consumers, are never waited for.

import type { Clock, Timer } from "@millrace/runtime";

/** Workers renew every second, and then need time to find the new leader and to connect. */
export const FIND_LEADER_MS = 2_000;

export class ClaimPeriod {
  readonly #awaited: Set<string>;
  readonly #timer: Timer;
  readonly #onEnd: (unheard: number) => void;

  /** @param onEnd gets the number of the members that were not heard */
  constructor(
    memberIds: readonly string[],
    { clock, durationMs }: { readonly clock: Clock; readonly durationMs: number },
    onEnd: (unheard: number) => void,
  ) {
    this.#awaited = new Set(memberIds);
    this.#onEnd = onEnd;
    this.#timer = clock.setTimer(durationMs, () => onEnd(this.#awaited.size));
  }

  hear(memberId: string): void {
    if (this.#awaited.delete(memberId) && this.#awaited.size === 0) {
      this.#timer.cancel();
      this.#onEnd(0);
    }
  }

  cancel(): void {
    this.#timer.cancel();
  }
}
