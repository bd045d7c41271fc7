// The options of a reader's `close`.

import type { Duration } from "@millrace/client-core";
import { numberFrom, optional } from "@millrace/client-core";
import { duration, millisecondsOf, warnerOf, warnOfUnknown } from "@millrace/client-core/internal";
import type { Logger } from "@millrace/runtime";

/** The options of `close` for a client, a consumer, a queue's worker or a table. */
export interface ReaderCloseOptions<Time = number> {
  /**
   * The time that running handlers get. Afterwards their signals abort, and their records are
   * delivered again. Default: 30,000 for a client, and no limit for a consumer or a worker.
   */
  readonly timeoutMs?: Time | undefined;
  /**
   * The time that the body of a `for await` loop gets, within `timeoutMs`. Default 3,000. For a
   * table or a consumer without a group, which commit nothing, the default of their own `close` is 0.
   */
  readonly loopTimeoutMs?: Time | undefined;
}

export const loopTimeoutOption = optional(duration(numberFrom(0, 0x7fffffff)));

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function readCloseOptions(
  options: ReaderCloseOptions<Duration>,
  logger: Logger,
): ReaderCloseOptions {
  warnOfUnknown(options, ["timeoutMs", "loopTimeoutMs"], warnerOf(logger));
  return {
    timeoutMs: millisecondsOf(options.timeoutMs, "timeoutMs"),
    loopTimeoutMs: loopTimeoutOption(options.loopTimeoutMs, "loopTimeoutMs"),
  };
}
