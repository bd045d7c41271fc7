// Watches over the users' code of one reader, across all its runs and loops. It has the reader's
// share of the event loop, counts overdue handlers, and makes the waits of `close`, in this order:
//
//   `close` waits for   at most                               and then
//   ------------------  ------------------------------------  --------------------------------
//   handlers            `timeoutMs`                           aborts their signals
//   or a loop's body    `loopTimeoutMs`, within `timeoutMs`   leaves its record unprocessed
//   the last requests   the rest of `timeoutMs`, or 2 s       warns that records may repeat

import { AbortSource } from "@millrace/client-core";
import { settlesWithin } from "@millrace/client-core/internal";
import type { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime, Timer } from "@millrace/runtime";
import type { ReaderCloseOptions } from "./close-options.js";
import { OverdueHandlers } from "./overdue-handlers.js";
import { GRACE_MS } from "./stop-reasons.js";
import { Turns } from "./turns.js";

/** Handlers that take longer to finish are told in the log. */
const PATIENCE_MS = 5_000;
/** A consumer's last requests get this long, also when its handlers have used up the timeout. */
const LAST_REQUESTS_MS = 2_000;

const STILL_WAITING =
  "close() waits for handlers that have not returned; a handler must not await it, and close({ timeoutMs }) waits no longer than that";
const BODY_UNFINISHED =
  "close() waits no longer for the body of a loop, so its record stays unprocessed; leave the loop before you await close(), or raise close({ loopTimeoutMs })";
const STILL_OVERDUE = "close() does not wait for handlers that still run after their timeoutMs";
const NOT_ANSWERED =
  "close() timed out before the broker confirmed the consumer's last requests; processed records may be delivered again";

/** Called every few seconds while `close` waits for handlers, with the monotonic time of its start. */
export type OnSlowClose = (sinceMs: number) => void;

type Runtime = Pick<ClientRuntime, "clock" | "contexts" | "logger">;

export class Supervisor {
  readonly runtime: Runtime;
  readonly turns: Turns;
  readonly overdue: OverdueHandlers;
  readonly #abandoned = new AbortSource();
  readonly #onSlowClose: OnSlowClose | undefined;
  #closing: (ReaderCloseOptions & { readonly sinceMs: number }) | undefined;

  constructor(runtime: Runtime, onSlowClose?: OnSlowClose) {
    this.runtime = runtime;
    this.turns = new Turns(runtime.clock);
    this.overdue = new OverdueHandlers(runtime);
    this.#onSlowClose = onSlowClose;
  }

  /** Aborts when `close` waits no longer for handlers. */
  get abandoned(): AbortSignalLike {
    return this.#abandoned.signal;
  }

  get isClosing(): boolean {
    return this.#closing !== undefined;
  }

  /** The time limit of the `close` that is under way; undefined without one. */
  get closeTimeoutMs(): number | undefined {
    return this.#closing?.timeoutMs;
  }

  beginClose(options: ReaderCloseOptions): void {
    this.#closing ??= { ...options, sinceMs: this.runtime.clock.monotonicMs() };
  }

  /** Waits until the run has ended, however it does. Then aborts the handlers that are left. */
  async awaitHandlers(run: Promise<void> | undefined, reason: () => MillraceError): Promise<void> {
    const { clock, logger } = this.runtime;
    const sinceMs = clock.monotonicMs();
    const patience = clock.setTimer(PATIENCE_MS, () => logger.warn({}, STILL_WAITING));
    const remindLater = (): Timer =>
      clock.setTimer(GRACE_MS, () => {
        reminder = remindLater();
        this.#onSlowClose?.(sinceMs);
      });
    let reminder = this.#onSlowClose && remindLater();
    await settlesWithin(Promise.allSettled([run]), clock, this.#remainingMs);
    patience.cancel();
    reminder?.cancel();
    this.#abandoned.abort(reason());
    if (this.overdue.count > 0) {
      logger.warn({ overdueHandlers: this.overdue.count }, STILL_OVERDUE);
    }
  }

  /**
   * Waits until a loop has asked for its next record. The default is short, because an abandoned
   * loop and a body that awaits `close` look like a slow body.
   * @param isCommitting whether an unfinished record would be delivered again
   */
  async awaitLoop(
    ended: Promise<unknown>,
    { isCommitting }: { readonly isCommitting: boolean },
  ): Promise<void> {
    const { clock, logger } = this.runtime;
    const wantedMs = this.#closing?.loopTimeoutMs ?? (isCommitting ? GRACE_MS : 0);
    const waitMs = Math.min(wantedMs, this.#remainingMs);
    if (waitMs > 0 && !(await settlesWithin(ended, clock, waitMs, { keepsAlive: true }))) {
      // It is no warning, because a program may have taken one record by `next()` on purpose.
      logger.info({ waitedMs: Math.round(waitMs) }, BODY_UNFINISHED);
    }
  }

  /** Waits for the last commit and for leaving the group, but not for a broker that is silent. */
  async awaitLastRequests(requests: Promise<unknown>): Promise<void> {
    const { clock, logger } = this.runtime;
    if (!(await settlesWithin(requests, clock, Math.max(this.#remainingMs, LAST_REQUESTS_MS)))) {
      logger.warn({}, NOT_ANSWERED);
    }
  }

  get #remainingMs(): number {
    const { sinceMs = 0, timeoutMs = Number.POSITIVE_INFINITY } = this.#closing ?? {};
    return Math.max(0, Math.ceil(timeoutMs - (this.runtime.clock.monotonicMs() - sinceMs)));
  }
}
