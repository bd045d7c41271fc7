import type { Duration } from "@millrace/client-core";
// The options of `close`, which a producer and a client share.

/** For `close`. */
export interface CloseOptions {
  /**
   * How long `close` waits for unfinished work. Unsent records then fail with `CLOSED`. The default
   * is 30,000 for a client or a producer, and no limit for a queue's worker.
   */
  readonly timeoutMs?: Duration | undefined;
}
