// The options of `close`, which a producer and a client share.

import { type Duration, numberFrom, type OptionTable, withDefault } from "@millrace/client-core";
import { duration } from "@millrace/client-core/internal";

/** For `close`. */
export interface CloseOptions<Time = number> {
  /**
   * How long `close` waits for unfinished work. Unsent records then fail with `CLOSED`. The default
   * is 30,000 for a client or a producer, and no limit for a queue's worker.
   */
  readonly timeoutMs?: Time | undefined;
}

/** @internal */
export const closeOptions = {
  timeoutMs: withDefault(duration(numberFrom(0, 0x7fffffff)), 30_000),
} satisfies OptionTable<CloseOptions<Duration>>;
