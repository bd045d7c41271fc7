// Watches over the users' code of one reader, across all its runs and loops. It has the reader's
// share of the event loop, counts overdue handlers, and makes the waits of `close`, in this order:
//
//   `close` waits for   at most                               and then
//   ------------------  ------------------------------------  --------------------------------
//   handlers            as `Closing` says                     leaves their records unprocessed
//   or a loop's body    `loopTimeoutMs`, within `timeoutMs`   leaves its record unprocessed
//   the last requests   the rest of `timeoutMs`, or 2 s       warns that records may repeat

import { AbortSource, Closing, GRACE_MS, warnerOf } from "@millrace/client-core";
import type { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime, Timer } from "@millrace/runtime";
import type { OverdueHandlers } from "./overdue-handlers.js";
import { type CutOff, RunningWork } from "./running-work.js";
import { TimeSlicer } from "./time-slicer.js";

/** A stop logs a warning when it has waited this long for running handlers. */
const SLOW_STOP_WARNING_MS = 5_000;
/** A consumer's last requests get this long, also when its handlers have used up the timeout. */
const LAST_REQUESTS_MS = 2_000;

const STILL_WAITING =
  "close() waits for handlers that have not returned; a handler must not await it, and close({ timeoutMs }) waits no longer than that";
const BODY_UNFINISHED =
  "close() waits no longer for the body of a loop, so its record stays unprocessed; leave the loop before you await close(), or raise close({ loopTimeoutMs }); after a poll, call commit() if its records are done, or close({ loopTimeoutMs: 0 }) if not";
const STILL_OVERDUE = "close() does not wait for handlers that still run after their timeoutMs";
const NOT_ANSWERED =
  "close() timed out before the broker confirmed the consumer's last requests; processed records may be delivered again";

/** Called every few seconds while `close` waits for handlers, with the monotonic time of its start. */
export type OnSlowClose = (sinceMs: number) => void;

type Runtime = Pick<ClientRuntime, "clock" | "contexts" | "logger">;

export interface SupervisedReader {
  /** The object that the client closes. */
  readonly reader: object;
  /** Whether it is in a group or a queue, where an unfinished record is delivered again. */
  readonly isMember: boolean;
  readonly onSlowClose?: OnSlowClose | undefined;
}

const byReader = new WeakMap<object, Supervisor>();
let newestRuntime: WeakRef<Runtime> | undefined;

export class Supervisor {
  readonly runtime: Runtime;
  readonly slicer: TimeSlicer;
  /** The first handler that passes its time limit creates it. */
  overdue: OverdueHandlers | undefined;
  readonly closing: Closing;
  readonly work: RunningWork;
  readonly #stopping = new AbortSource();
  readonly #abandoned = new AbortSource();
  readonly #isMember: boolean;
  readonly #onSlowClose: OnSlowClose | undefined;

  constructor(runtime: Runtime, { isMember, onSlowClose, reader }: SupervisedReader) {
    this.runtime = runtime;
    this.slicer = new TimeSlicer(runtime.clock);
    this.closing = new Closing(runtime.clock, "reader", warnerOf(runtime.logger));
    this.work = new RunningWork({ isMember });
    this.#isMember = isMember;
    this.#onSlowClose = onSlowClose;
    byReader.set(reader, this);
    newestRuntime = new WeakRef(runtime);
  }

  static workOf(reader: object): RunningWork {
    return (byReader.get(reader) as Supervisor).work;
  }

  /** Call it before a shutdown closes the reader. One that the program has closed ends as usual. */
  static cutOff(reader: object, shutdown: CutOff): void {
    const { isClosing, work } = byReader.get(reader) as Supervisor;
    work.cutOff = isClosing ? undefined : shutdown;
  }

  /** Returns a reader's runtime. A user's generator hides its reader, so the newest one stands in. */
  static runtimeOf(source: object): Runtime | undefined {
    return byReader.get(source)?.runtime ?? newestRuntime?.deref();
  }

  /** Aborts when `close` tells handlers to stop. */
  get stopping(): AbortSignalLike {
    return this.#stopping.signal;
  }

  /** Aborts when `close` waits no longer for handlers. */
  get abandoned(): AbortSignalLike {
    return this.#abandoned.signal;
  }

  get isClosing(): boolean {
    return this.closing.hasBegun;
  }

  /** Waits until the run has ended, however it does. Then aborts the handlers that are left. */
  async awaitHandlers(run: Promise<void> | undefined, reason: () => MillraceError): Promise<void> {
    const { clock, logger } = this.runtime;
    const sinceMs = clock.monotonicMs();
    const warningTimer = clock.setTimer(SLOW_STOP_WARNING_MS, () => logger.warn({}, STILL_WAITING));
    const remindLater = (): Timer =>
      clock.setTimer(GRACE_MS, () => {
        reminder = remindLater();
        this.#onSlowClose?.(sinceMs);
      });
    let reminder = this.#onSlowClose && remindLater();
    const abort = (): void => this.#stopping.abort(reason());
    await this.closing.waitForHandlers(Promise.allSettled([run]), abort);
    warningTimer.cancel();
    reminder?.cancel();
    abort();
    this.work.close();
    this.#abandoned.abort(reason());
    if (this.overdue?.count) {
      logger.warn({ overdueHandlers: this.overdue.count }, STILL_OVERDUE);
    }
  }

  /**
   * Waits until a loop has asked for its next record. The default is short, because an abandoned
   * loop and a body that awaits `close` look like a slow body. A body's time begins with the client's
   * shutdown or with its own start, whichever is later.
   */
  async awaitLoop(ended: Promise<unknown>): Promise<void> {
    const { loopTimeoutMs = this.#isMember ? GRACE_MS : 0, timeoutMs = loopTimeoutMs } =
      this.closing;
    const usedMs = this.work.bodyUsedMs;
    const maxMs = Math.min(loopTimeoutMs - usedMs, timeoutMs);
    const isGivenUp =
      maxMs > 0
        ? !(await this.closing.wait(ended, { maxMs, keepsAlive: true }))
        : loopTimeoutMs > 0 && usedMs >= loopTimeoutMs;
    if (isGivenUp) {
      // It is no warning, because a program may have taken one record by `next()` on purpose.
      const waitedMs = Math.round(usedMs + Math.max(maxMs, 0));
      this.runtime.logger.info({ waitedMs }, BODY_UNFINISHED);
    }
    this.work.close();
  }

  /** Waits for the last commit and for leaving the group, but not for a broker that is silent. */
  async awaitLastRequests(requests: Promise<unknown>): Promise<void> {
    if (!(await this.closing.wait(requests, { minMs: LAST_REQUESTS_MS }))) {
      this.runtime.logger.warn({}, NOT_ANSWERED);
    }
  }
}
