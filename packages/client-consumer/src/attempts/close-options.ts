import type { Duration } from "@millrace/client-core";
// The options of a reader's `close`.

/** The options of `close` for a client, a consumer, a queue's worker or a table. */
export interface ReaderCloseOptions {
  /**
   * The time that running handlers get. Afterwards their signals abort, and their records are
   * delivered again. It also shortens a `close` that is under way. By default, a client aborts after
   * 30,000 and waits 3,000 more, and a consumer or a worker has no limit.
   */
  readonly timeoutMs?: Duration | undefined;
  /** Aborts the handlers' signals earlier, so that they have the rest of the timeout to react. */
  readonly abortAfterMs?: Duration | undefined;
  /**
   * The time that the body of a `for await` loop gets, within `timeoutMs`. It counts from this call, or
   * from the body's start if that is later. Default 3,000. For a table or a consumer without a group,
   * which commit nothing, the default of their own `close` is 0.
   */
  readonly loopTimeoutMs?: Duration | undefined;
}
